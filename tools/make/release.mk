##@ Release

HOST_OS   = $(shell $(GO) env GOHOSTOS)
HOST_ARCH = $(shell $(GO) env GOHOSTARCH)
.PHONY: archive
archive: ## the archive for this machine, with the manual, in ./tmp/archive; needs only Go and make
	rm -rf tmp/archive
	@CGO_ENABLED=0 GOOS=$(HOST_OS) GOARCH=$(HOST_ARCH) tools/progress 'compiling tmp/archive/redfence' \
		$(GO) build -trimpath -ldflags '-s -w $(LDFLAGS)' -o tmp/archive/redfence ./cmd/redfence
	tools/archive tmp/archive/redfence 'tmp/archive/redfence_$(or $(GIT_TAG:v%=%),$(NUMBER))_$(HOST_OS)_$(HOST_ARCH).tar.gz'

# Docker or podman: ENGINE=podman.
ENGINE ?= docker
ARCH   ?= $(shell $(GO) env GOARCH)
.PHONY: image
image: ## a container image of one node: ENGINE=podman, IMAGE=redfence, ARCH=arm64; needs Docker or podman
	rm -rf tmp/image && mkdir -p tmp/image/data && touch tmp/image/redfence.yaml
	cp LICENSE tmp/image && tools/licenses >tmp/image/THIRD_PARTY_LICENSES
	CGO_ENABLED=0 GOOS=linux GOARCH=$(ARCH) $(GO) build -trimpath -ldflags '-s -w $(LDFLAGS)' -o tmp/image/redfence ./cmd/redfence
	BUILDAH_FORMAT=docker $(ENGINE) build --platform linux/$(ARCH) -t '$(or $(IMAGE),redfence)' --build-arg VERSION='$(VERSION)' \
		--build-arg REVISION="$$(git rev-parse HEAD 2>/dev/null || echo unknown)" -f deploy/Dockerfile tmp/image

# The underscore hides the Go files that the manual links to from `go vet ./...`.
.PHONY: pages
pages: archive ## for make release and make deb: the man pages and completions in ./tmp/pages, and the files of the archives in ./tmp/_archive
	rm -rf tmp/pages tmp/_archive
	tools/pages tmp/archive/redfence tmp/pages
	gzip -9nc CHANGELOG.md >tmp/pages/CHANGELOG.md.gz
	tools/archive-files tmp/archive/redfence tmp/_archive

.PHONY: deb
deb: pages ## the Debian package for this machine, in ./tmp/deb; needs Go, make and dpkg-deb
	tools/deb tmp/archive/redfence '$(or $(GIT_TAG:v%=%),$(NUMBER))' $(HOST_ARCH) tmp/deb

.PHONY: release
release: ## archives, Debian packages, images and the chart, in ./tmp/release: ENGINE=podman, PUBLISH=1 for a tag; needs git, GoReleaser, Helm, and Docker or podman
	@$(NEEDS) goreleaser helm
	NUMBER=$(NUMBER) VERSION='$(VERSION)' ENGINE='$(ENGINE)' '$(GORELEASER)' release --clean $(if $(PUBLISH),,$(if $(GIT_TAG),--skip=publish,--snapshot))
	cp tmp/assets/* tmp/release

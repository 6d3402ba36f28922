##@ Release

# Docker or podman: ENGINE=podman.
ENGINE ?= docker
ARCH   ?= $(shell $(GO) env GOARCH)
.PHONY: image
image: ## a container image of one node: ENGINE=podman, IMAGE=redfence, ARCH=arm64
	rm -rf tmp/image && mkdir -p tmp/image/data && touch tmp/image/redfence.yaml
	CGO_ENABLED=0 GOOS=linux GOARCH=$(ARCH) $(GO) build -trimpath -ldflags '-s -w $(LDFLAGS)' -o tmp/image/redfence ./cmd/redfence
	BUILDAH_FORMAT=docker $(ENGINE) build --platform linux/$(ARCH) -t '$(or $(IMAGE),redfence)' --build-arg VERSION='$(VERSION)' \
		--build-arg REVISION="$$(git rev-parse HEAD 2>/dev/null || echo unknown)" -f deploy/Dockerfile tmp/image

.PHONY: pages
pages: build ## the manual pages and completions of packages, in ./tmp/pages
	rm -rf tmp/pages && env -i ./bin/redfence man tmp/pages
	for shell in bash:redfence.bash zsh:_redfence fish:redfence.fish; do \
		env -i ./bin/redfence completion "$${shell%:*}" >"tmp/pages/$${shell#*:}"; done
	gzip -9nc CHANGELOG.md >tmp/pages/CHANGELOG.md.gz
	gzip -9n tmp/pages/*.1

.PHONY: release
release: ## archives, Debian packages, images and the chart, in ./tmp/release: ENGINE=podman, PUBLISH=1 for a tag
	@$(NEEDS) goreleaser helm
	NUMBER=$(NUMBER) VERSION='$(VERSION)' ENGINE='$(ENGINE)' '$(GORELEASER)' release --clean $(if $(PUBLISH),,$(if $(GIT_TAG),--skip=publish,--snapshot))
	cp tmp/assets/* tmp/release

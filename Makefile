# The daily targets, the gates and the linters. The other targets are in tools/make, and `make` lists all.
# Only `make deps` installs system packages. Other targets name the tools that they lack.

SHELL      := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

NUMBER  := $(shell sed -n 's/^const number = "\(.*\)"/\1/p' cmd/redfence/version.go)
GIT_TAG := $(shell git describe --tags --exact-match --match '*[0-9].[0-9]*.[0-9]*' --dirty 2>/dev/null)
VERSION ?= $(or $(GIT_TAG),$(NUMBER)$(addprefix +,$(shell git describe --always --abbrev=8 --exclude '*' --dirty 2>/dev/null)))
LDFLAGS := -X main.version=$(VERSION)
GO      := go
GOTEST  := '$(CURDIR)/tools/require-tests' $(GO) test

# What `make deps` unpacks, the libraries of `make compat`, and earlier releases. All clones share it.
export TEST_CACHE ?= $(HOME)/.cache/redfence-tests
# The servers with the commands that Redis 7.0 lacks.
export REDIS8_SERVER ?= $(TEST_CACHE)/redis-server=8.8.0/bin/redis-server
export VALKEY9_SERVER ?= $(TEST_CACHE)/valkey-server=9.1.0/bin/valkey-server
export HELM ?= $(TEST_CACHE)/kubernetes-helm=4.2.0/bin/helm
export HELM3 ?= $(TEST_CACHE)/kubernetes-helm=3.19.0/bin/helm
export KUBE_APISERVER ?= $(TEST_CACHE)/kubernetes-server=1.34.3/bin/kube-apiserver
export KUBECTL ?= $(TEST_CACHE)/kubernetes-client=1.34.3/bin/kubectl
export GORELEASER ?= $(TEST_CACHE)/goreleaser=2.11.2/bin/goreleaser
export PATH := $(PATH):$(TEST_CACHE)/debian/usr/bin:$(TEST_CACHE)/debian/usr/sbin
NEEDS := tools/deps check

# gotestsum lists skipped tests with their reasons.
GOTESTSUM := '$(CURDIR)/tools/require-tests' $(GO) tool -modfile='$(CURDIR)/tools/go.mod' gotestsum

# $(call tests,packages,flags of go test,gotestsum's format) runs each test once. Many mostly wait, so four of a package run at a time.
tests = $(GOTESTSUM) --format $(or $(3),standard-quiet) -- -count=1 -parallel 4 $(1) $(2)

export REDFENCE_BIN := $(CURDIR)/bin/redfence

# The packages of make test, the slowest first. The other tests of the whole stack have targets of their own.
SLOW := $(addprefix github.com/redfence/redfence/,cmd/redfence server/replica fsm server tests/sim tests/smoke client)
UNIT = $(SLOW) $(filter-out $(SLOW),$(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' ./... | \
	grep -vE '/tests/(process|run|compat|compare|differential|recipes|clients|chart|kubernetes)$$'))
# With their small heaps, these tests would spend much of their CPU time in the garbage collector.
LESS_GC := GOGC=400 GOMEMLIMIT=1GiB
# Go doesn't cache test binaries, and linking them takes a quarter of make test. In one directory, they need packages with distinct names.
KEEP_BINARIES := -ldflags '-s -w' -o tmp/test/

##@ Daily

.PHONY: build
build: ## bin/redfence
	@tools/progress 'compiling bin/redfence' $(GO) build -ldflags '$(LDFLAGS)' -o bin/redfence ./cmd/redfence

# Only make's command line can move the ports. A PORT in the environment is meant for another program.
PORT :=

.PHONY: run
run: build ## one node on 127.0.0.1:6379, data in ./redfence-data: PORT=6400 moves all ports
	exec ./deploy/local-node ./bin/redfence '$(PORT)'

.PHONY: cluster
cluster: build ## three local nodes, and a proxy on 127.0.0.1:6679, until Ctrl-C, data in ./tmp/cluster: PORT=6400 moves all ports, with data in ./tmp/cluster-6400
	exec ./deploy/local-cluster ./bin/redfence ./tmp/cluster '$(PORT)'

.PHONY: test unit
test: unit ## the tests that need only Go and make, about two minutes on two cores after the first build
	@echo "make test passed. make test-long runs what -short skipped; make help lists the tests that need more tools."
unit: build
	@rm tmp/test/complete 2>/dev/null || rm -rf tmp/test # Go would reuse a binary that a kill has truncated
	@$(LESS_GC) tools/progress 'compiling and running the tests, five to ten minutes the first time' \
		$(call tests,$(UNIT),-short -p 4 -vet=off -timeout 15m $(KEEP_BINARIES)) # make lint runs go vet
	@touch tmp/test/complete

.PHONY: check
check: lint test ## before a commit: make lint and make test

.PHONY: generate
generate: ## the pages of docs and the dashboard that come from the code, and the manifest that comes from the chart; needs Helm for that
	$(GOTEST) -count=1 ./cmd/redfence -run Page -rewrite
	$(GOTEST) -count=1 ./tests/compat -run Page -rewrite
	$(GOTEST) -count=1 ./tests/redistests -run Page -rewrite
	cd tests/dashboards && $(GOTEST) -count=1 . -run DashboardFile -rewrite
	@$(NEEDS) helm
	$(GOTEST) -count=1 ./tests/chart -run Generated -rewrite

.PHONY: clean
clean: ## remove what the targets made, with the data of make cluster; ./redfence-data stays
	rm -rf bin tmp client/node/dist client/node/node_modules client/java/target

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } \
		/^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Before a change lands

.PHONY: deps
deps: ## install the system packages of make ci, on Debian, as root or by sudo: FULL=1 for those of make ci-full and make bench
	tools/deps install $(if $(FULL),full)

# The README's `make test` comes first.
GATE := test lint+lint-shell+chart bench-test test-long+lint-clients+differential sim+sim-members+mutants process test-run clients recipes race compat fence \
	vuln-online
FULL_ONLY := clients-full explore fuzz model round-trip server-tls renewals upgrades gray race-sim compat-moving \
	compat-lists compat-oncall vet-darwin dashboards console compare packages
# Only make's command line can select stages, or the seed of an earlier day, not the environment.
STAGES :=
DATE = $(shell date -u +%F)

.PHONY: ci
ci: ## the gate, under 35 minutes on two cores with warm caches, which .ci/run calls: STAGES='sim compat'; needs make deps
	@QUICK=1 KILLS= SEED_DATE= MAKE='$(MAKE)' tools/gate $(or $(STAGES),$(GATE))

.PHONY: ci-full
ci-full: ## the gate without QUICK=1, with every topology and 20 kills, and the long tests, about four hours on two cores: STAGES=, DATE=2027-01-04 for the seed of that day; needs make deps FULL=1
	@QUICK= KILLS=20 SEED_DATE='$(DATE)' MAKE='$(MAKE)' tools/gate $(or $(STAGES),$(subst +, ,$(filter-out clients,$(GATE))) $(FULL_ONLY))

##@ Linters

STATICCHECK := $(GO) tool -modfile='$(CURDIR)/tools/go.mod' staticcheck
.PHONY: lint
lint: ## gofmt, go mod tidy, go vet, staticcheck, and a build with raft's tag; needs git
	@$(NEEDS) git
	@files=$$(git ls-files '*.go'); unformatted=$$(gofmt -l $$files); [ -z "$$unformatted" ] || { echo "gofmt: $$unformatted" >&2; exit 1; }
	$(GO) mod tidy -diff
	$(GO) vet -tags slew ./...
	$(STATICCHECK) -tags slew ./...
	$(GOTEST) -tags hashicorpmetrics -count=1 ./server/internal/raftmetrics # a program that embeds a node may set it

.PHONY: lint-shell
lint-shell: ## shellcheck on all scripts, and actionlint on the workflow; needs shellcheck
	@$(NEEDS) git shellcheck
	shellcheck -x $$(git grep -lE '^#!.*[/ ](ba)?sh$$' -- ':!*.go' ':!*.md' ':!*.txt*')
	$(GO) tool -modfile=tools/go.mod actionlint

.PHONY: lint-clients
lint-clients: tmp/drivers/installed ## ruff, mypy --strict, eslint, tsc --strict and Checkstyle on the packages in client; needs Python, Node, Java and Maven
	$(VENV)/ruff check --no-cache client/python
	$(VENV)/python3 -m mypy --strict --cache-dir tmp/drivers/mypy client/python/src
	cd client/node && npx tsc --strict --noEmit && npx eslint --max-warnings 0
	$(MVN) checkstyle:check

VULNDB := https://vuln.go.dev
.PHONY: vuln
vuln: ## govulncheck: known vulnerabilities in what redfence and the Go client call (asks vuln.go.dev)
	$(GO) tool -modfile=tools/go.mod govulncheck -db $(VULNDB) ./client/... ./cmd/...

.PHONY: vuln-online
vuln-online: ## make vuln, if its database is reachable
	@$(NEEDS) curl
	@if why=$$(curl -fsS -m 20 -o /dev/null $(VULNDB)/index/db.json 2>&1); then $(MAKE) vuln; \
	else echo "NOT RUN: make vuln, since its database is unreachable: $$why"; fi

.PHONY: vet-darwin
vet-darwin: ## go vet for macOS
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...

include $(patsubst %,tools/make/%.mk,core faults compat clients deploy soak bench release)

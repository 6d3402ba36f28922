# Everything that a person or a machine does with this repository. `make` lists it.
# Only `make deps` installs system packages. Other targets name the tools that they lack.

SHELL      := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

NUMBER  := $(shell sed -n 's/^const number = "\(.*\)"/\1/p' cmd/redfence/version.go)
GIT_TAG := $(shell git describe --tags --exact-match --match '*[0-9].[0-9]*.[0-9]*' --dirty 2>/dev/null)
VERSION ?= $(or $(GIT_TAG),$(NUMBER)$(addprefix +,$(shell git describe --always --abbrev=8 --exclude '*' --dirty 2>/dev/null)))
LDFLAGS := -X main.version=$(VERSION)
GO      := go
GOTEST  := $(GO) test

# What `make deps` unpacks, and the libraries of `make compat`. All clones share it.
export TEST_CACHE ?= $(HOME)/.cache/redfence-tests
# The servers with the commands that Redis 7.0 lacks.
export REDIS8_SERVER ?= $(TEST_CACHE)/redis-server=8.8.0/bin/redis-server
export VALKEY9_SERVER ?= $(TEST_CACHE)/valkey-server=9.1.0/bin/valkey-server
export HELM ?= $(TEST_CACHE)/kubernetes-helm=4.2.0/bin/helm
export HELM3 ?= $(TEST_CACHE)/kubernetes-helm=3.19.0/bin/helm
export KUBE_APISERVER ?= $(TEST_CACHE)/kubernetes-server=1.34.3/bin/kube-apiserver
export KUBECTL ?= $(TEST_CACHE)/kubernetes-client=1.34.3/bin/kubectl
export GORELEASER ?= $(TEST_CACHE)/goreleaser=2.11.2/bin/goreleaser
WITH_CACHE := export PATH="$$PATH:$(TEST_CACHE)/debian/usr/bin:$(TEST_CACHE)/debian/usr/sbin";
NEEDS := $(WITH_CACHE) tools/deps check

# gotestsum lists skipped tests with their reasons.
GOTESTSUM := $(GO) tool -modfile='$(CURDIR)/tools/go.mod' gotestsum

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
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/redfence ./cmd/redfence

.PHONY: run
run: build ## one node on 127.0.0.1:6379, data in ./redfence-data
	exec ./bin/redfence serve

.PHONY: cluster
cluster: build ## three local nodes, data in ./tmp/cluster; Ctrl-C stops all
	exec ./deploy/local-cluster ./bin/redfence ./tmp/cluster

.PHONY: test unit
test: unit ## the tests that need only Go and make, about two minutes on two cores after the first build
	@echo "make test passed. make test-long runs what -short skipped; make help lists the tests that need more tools."
unit: build
	@rm tmp/test/complete 2>/dev/null || rm -rf tmp/test # Go would reuse a binary that a kill has truncated
	@$(LESS_GC) $(call tests,$(UNIT),-short -p 4 -vet=off -timeout 15m $(KEEP_BINARIES)) # make lint runs go vet
	@touch tmp/test/complete
	$(GO) test -tags hashicorpmetrics -count=1 ./server/replica/raftmetrics # a program that embeds a node may set this tag of raft

.PHONY: check
check: lint test ## before a commit: make lint and make test

.PHONY: generate
generate: ## the pages of docs and the dashboard that come from the code, and the manifest that comes from the chart; needs Helm for that
	$(GOTEST) -count=1 ./cmd/redfence -run Page -rewrite
	$(GOTEST) -count=1 ./tests/compat -run Page -rewrite
	$(GOTEST) -count=1 ./tests/redistests -run Page -rewrite
	cd tests/dashboards && $(GO) test -count=1 . -run DashboardFile -rewrite
	@$(NEEDS) helm
	$(GOTEST) -count=1 ./tests/chart -run Generated -rewrite

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } \
		/^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Before a change lands

.PHONY: deps
deps: ## install the system packages of make ci, on Debian, as root or by sudo: FULL=1 for those of make ci-full and make bench
	$(WITH_CACHE) tools/deps install $(if $(FULL),full)

# The README's `make test` comes first.
GATE := test lint lint-shell test-long+lint-clients+differential chart process test-run clients recipes race compat-one fence vuln-online

.PHONY: ci
ci: ## the gate, under 25 minutes on two cores with warm caches, which .ci/run calls; needs make deps
	@QUICK=1 MAKE='$(MAKE)' tools/gate $(GATE)
	@echo "make ci passed. make ci-full also runs what QUICK=1 left out of test-long, process, clients, recipes and race."

.PHONY: ci-full
ci-full: ## the gate without QUICK=1, with every topology and 20 kills, and the long tests, about four hours on two cores; needs make deps FULL=1
	@QUICK= KILLS=20 MAKE='$(MAKE)' tools/gate $(patsubst clients,clients-full,$(GATE:compat-one=compat)) sim explore round-trip server-tls renewals gray balancer race-sim \
		clients-released compat-moving vet-darwin bench-test dashboards console compare packages mutants

.PHONY: soak
soak: ## what takes longer: hundreds of kills, thousands of seeds, all packages under the race detector, minutes of fuzzing
	$(MAKE) process KILLS=200
	$(MAKE) nemesis FAULTS=200
	$(MAKE) neighbors
	$(MAKE) stable
	$(GOTEST) -timeout 60m -count=1 -parallel 4 -v ./tests/process -run 'MistakesWithDisks|HarmlessEvents|CutOffRestarts|RestartsOnASlowDisk|RemovedNode|LeftOver' -disks -alarms 12
	$(MAKE) sim RUNS=5000
	$(MAKE) explore DEPTH=5
	$(GO) run ./tests/mutants -search
	$(MAKE) slew
	$(GOTEST) -timeout 30m -count=1 ./server/replica/storage -run TestPowerCuts -cuts 3000
	$(GOTEST) -timeout 30m -count=1 ./server/replica -run FaultsOfEveryKind -soak=10m
	$(GOTEST) -timeout 10m -count=1 ./fsm -run NamesLeaveNothing -names 1000000
	$(MAKE) race race-sim ALL=1
	$(MAKE) fuzz FUZZTIME=5m

.PHONY: flaky
flaky: ## repeat a target beside busy processes, and count the failures: TARGET=test, RUNS=20, BUSY=one per core
	@MAKE='$(MAKE)' tools/flaky '$(or $(TARGET),test)' '$(or $(RUNS),20)' "$(or $(BUSY),$$(getconf _NPROCESSORS_ONLN))"

##@ Linters

STATICCHECK := $(GO) tool -modfile='$(CURDIR)/tools/go.mod' staticcheck
.PHONY: lint
lint: ## gofmt, go mod tidy, go vet, staticcheck, the rules of tests/arch, and apidiff against the releases; needs git
	@$(NEEDS) git
	@files=$$(git ls-files '*.go'); unformatted=$$(gofmt -l $$files); [ -z "$$unformatted" ] || { echo "gofmt: $$unformatted" >&2; exit 1; }
	$(GO) mod tidy -diff
	$(GO) vet -tags slew ./...
	$(STATICCHECK) -tags slew ./...
	$(GOTEST) ./tests/arch
	cd tests/api && $(GO) vet . && $(STATICCHECK) . && $(GO) test -count=1 .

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

##@ State machine and replication

LONG = $(filter $(if $(QUICK),./fsm ./fsm/%,%),$(UNIT:github.com/redfence/redfence%=.%))
.PHONY: test-long
test-long: ## in full, the packages whose tests make test shortens: more seeds, earlier releases, the costliest commands; QUICK=1 for fsm only
	@$(LESS_GC) $(call tests,$$(grep -lF -e 'testing.Short()' -e testenv.Long $(LONG:=/*_test.go) | sed 's|/[^/]*$$||' | uniq),-p 3 -timeout 20m)

.PHONY: sim
sim: ## simulation of the whole stack: SEED=1 for one run, RUNS=200 for many, IN_FLIGHT=64 for that setting in all; needs only Go
	$(call tests,./tests/sim,-timeout 60m -args $(if $(SEED),-seed $(SEED)) $(if $(IN_FLIGHT),-entries-in-flight $(IN_FLIGHT)) -runs $(or $(RUNS),$(if $(SEED),1,200)))

.PHONY: sweep
sweep: ## one fault on disks and links of random speeds, in virtual time: 1,000 seeds from SEED=1, or five for each of RUNS; needs only Go
	$(call tests,./tests/sim,-timeout 60m -run TestSweep -args -seed $(or $(SEED),1) -runs $(or $(RUNS),200))

.PHONY: round-trip
round-trip: ## random commands of the whole table, on a replica that keeps restarting from its snapshot and on one that doesn't: COMMANDS=1000000
	$(LESS_GC) $(GOTEST) -timeout 0 -count=1 -v ./fsm -run TestSnapshotChangesNothing -commands $(or $(COMMANDS),1000000)

.PHONY: explore
explore: ## every sequence of steps in small worlds of the state machine, the further the longer: DEPTH=5
	$(GOTEST) -timeout 24h -count=1 -v ./fsm -run TestSmallWorlds -deep $(if $(DEPTH),-depth $(DEPTH))

# Under the race detector, tests in virtual time run one by one on one CPU (see tests/bubble), and server/replica takes four minutes.
# So it starts first, and QUICK=1 runs only those of its tests in which operations overlap.
RACE = $(filter-out %/server/replica github.com/redfence/redfence/tests/%,$(if $(ALL),$(UNIT),$(shell $(GO) list ./server/... ./client/...)))
.PHONY: race
race: ## what runs in parallel, under the race detector: QUICK=1; needs a C compiler
	@$(NEEDS) cc
	@export CGO_ENABLED=1; $(LESS_GC) $(call tests,$(if $(QUICK),,./server/replica) $(RACE),-race -short -p 3 -timeout 30m)
	$(if $(QUICK),CGO_ENABLED=1 $(LESS_GC) $(call tests,./server/replica,-race -short -run 'During|UnderLoad|FaultsOfEveryKind|RollingUpgrade'))

.PHONY: race-sim
race-sim: ## some seeds of the simulation under the race detector; needs a C compiler
	@$(NEEDS) cc
	export CGO_ENABLED=1; $(call tests,./tests/sim,-race -timeout 20m -args -runs 10)

.PHONY: server-tls
server-tls: ## the tests of package server, with every connection over TLS
	$(call tests,./server,-timeout 5m -args -over-tls)

# A count, not a time: a fuzzer that is stopped by the clock while it starts an
# input reports that as a failure.
FUZZTIME ?= 5000x

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME=5000x inputs, or a time such as 5m
	@for pkg in $(UNIT); do \
		for target in $$($(GOTEST) -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "$$pkg $$target"; \
			$(GOTEST) -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 3x $$pkg; \
		done; \
	done

.PHONY: mutants
mutants: ## break one promise at a time and see that a test notices; needs only Go
	$(GO) run ./tests/mutants

##@ Real nodes under faults

.PHONY: process
process: build ## real nodes under kill, stop and full disk, and upgrades: KILLS=10, QUICK=1 for 4 kills and no long overload; needs git, and root for disk faults and dropped packets
	$(call tests,./tests/process,-timeout 20m $(if $(QUICK),-skip 'GreedyClients|NoisyNeighbors' -kills 4) $(if $(KILLS),-args -kills $(KILLS)))

.PHONY: nemesis
nemesis: build ## native locks, plain ones and Redlock on real nodes that are killed, stopped, cut off and impaired: FAULTS=40, SEED=, IN_FLIGHT=64
	$(GOTEST) -timeout 60m -count=1 -v ./tests/process -run Nemesis $(if $(FAULTS),-faults $(FAULTS)) $(if $(SEED),-seed $(SEED)) $(if $(IN_FLIGHT),-entries-in-flight $(IN_FLIGHT))

.PHONY: gray
gray: build ## the table of partial faults, about five minutes: ONLY=slow-disk,leader,3; needs root on Linux, git, and strace for the slow disk
	$(call tests,./tests/process,-timeout 20m -parallel 5 -v -run 'PartialFaults/$(ONLY)' -args -all-partial-faults,standard-verbose)

.PHONY: stable
stable: build ## no election under four loads, on two cores: TIME=10m each, ONLY=saturation, snapshots, scripts or latency
	$(if $(shell command -v taskset),taskset -c 0-1) $(GOTEST) -timeout 0 -count=1 -v ./tests/process -run 'TestNoElection$$/$(ONLY)' -stable $(or $(TIME),10m)

.PHONY: neighbors
neighbors: build ## 50 users renew short leases beside each noisy neighbor of docs/teams.md, at 2 and 30 ms between the nodes: TIME=1m each
	$(GOTEST) -timeout 60m -count=1 -v ./tests/process -run NoisyNeighbors -neighbors $(or $(TIME),1m)

.PHONY: renewals
renewals: build ## every wrong way to renew certificates, on three nodes under load
	$(call tests,./tests/process,-timeout 10m -run RenewalIsNoOutage -args -all-renewals)

.PHONY: balancer
balancer: build ## three nodes behind the HAProxy configuration of docs/cluster.md; needs haproxy, of make deps FULL=1
	$(call tests,./tests/process,-timeout 10m -run BehindHAProxy -args -haproxy)

.PHONY: slew
slew: build ## leases while this machine's clock is slewed as NTP clients do it (needs root, and sets the clock right again)
	$(GO) test -tags slew -count=1 -v ./tests/slew

##@ Compatibility with Redis and lock libraries

.PHONY: differential
differential: build ## the same commands to Redis and to Redfence: SEED=; needs Redis 7.0, and for newer commands Redis 8 and Valkey 9
	@$(NEEDS) redis
	$(call tests,./tests/differential,-timeout 20m -v -args $(if $(SEED),-seed $(SEED)),standard-verbose)

.PHONY: redis-tests
redis-tests: build ## Redis's own tests, where their source is: SOURCE=directory of Redis 7.0.15, ONLY=zset, RECORD=1
	@test -n "$(SOURCE)" || { echo "set SOURCE to the source directory of Redis 7.0.15" >&2; exit 1; }
	$(GOTEST) -timeout 60m -count=1 -parallel 2 -v ./tests/redistests -source '$(abspath $(SOURCE))' $(if $(ONLY),-only '$(ONLY)') $(if $(RECORD),-record)

.PHONY: compat
compat: build ## real lock libraries in every topology: ONLY=redsync, TOPOLOGY=seats, RECORD=1; needs each library's language
	$(call tests,./tests/compat,-timeout 30m -v -args -topology='$(TOPOLOGY)' $(if $(ONLY),-only '$(ONLY)') $(if $(RECORD),-record),standard-verbose)
	@$(if $(TOPOLOGY),,$(MAKE) compat-failover)

.PHONY: compat-one
compat-one: ## every lock library in one topology
	@$(MAKE) compat TOPOLOGY='follower of three'

.PHONY: compat-failover
compat-failover: build ## Sentinel, Cluster and Go clients through faults of their node: ONLY=Jedis, FAULT=partition, REDIS=1, BIN=another binary, RECORD=1; needs root on Linux, redis-server, Java, Python and Node
	$(if $(BIN),REDFENCE_BIN='$(abspath $(BIN))') $(GOTEST) -timeout 60m -count=1 -v ./tests/compat -run 'TestFailover$$$(if $(RECORD),|TestPage$$)' -failover \
		-only '$(ONLY)' -fault '$(FAULT)' $(if $(REDIS),-redis) $(if $(RECORD),-record)

.PHONY: compat-restarts
compat-restarts: build ## four lock libraries through kills and rolling restarts, on seats and on Redis: RESTARTS=8; needs redis-server, Python and Node
	@$(NEEDS) redis python node
	$(GOTEST) -timeout 30m -count=1 -v ./tests/compat -run TestRestarts -restarts $(or $(RESTARTS),8)

.PHONY: compat-moving
compat-moving: build ## docs/moving.md there and back under three lock libraries, about seven minutes; needs redis-server, Java, Maven and Node
	@$(NEEDS) redis java node
	$(GOTEST) -timeout 30m -count=1 -parallel 2 -v ./tests/compat -run TestMoving -moving

.PHONY: compat-overrun
compat-overrun: build ## the history names the paused holders of four lock libraries after full load and a kill of the leader: TIME=1m; needs Java, Maven, Python and Node
	@$(NEEDS) java python node
	$(GOTEST) -timeout 0 -count=1 -v ./tests/compat -run TestPausedHolders -load $(or $(TIME),1m)

.PHONY: compare
compare: build ## redfence compare --quick, and what its report must say; needs redis-server and libfaketime
	@$(NEEDS) redis faketime
	$(call tests,./tests/compare,-timeout 20m -v,standard-verbose)

##@ Clients, and the code of the manual

# The Python and Node packages that tests use, with ours as users get them: a wheel and a tarball. tests/internal/drivers finds them.
export DRIVERS := $(CURDIR)/tmp/drivers
VENV := tmp/drivers/python/bin

tmp/drivers/tools: tests/internal/drivers/requirements.txt client/node/package-lock.json
	@$(NEEDS) python node
	rm -rf tmp/drivers && python3 -m venv tmp/drivers/python
	$(VENV)/python3 -m pip install -q --disable-pip-version-check -r $<
	cd client/node && npm ci --loglevel=error --no-audit --no-fund --ignore-scripts
	@touch $@

tmp/drivers/installed: tmp/drivers/tools tmp/drivers/jars $(wildcard client/python/*.toml client/python/src/redfence/*.py client/node/*.json client/node/src/*)
	rm -rf tmp/drivers/dist tmp/drivers/node client/node/dist && mkdir tmp/drivers/dist tmp/drivers/node
	$(VENV)/python3 -m pip wheel -q --disable-pip-version-check --no-deps --no-build-isolation -w tmp/drivers/dist ./client/python
	$(VENV)/python3 -m pip install -q --disable-pip-version-check --no-deps --force-reinstall tmp/drivers/dist/*.whl
	cd client/node && npm pack --loglevel=error --pack-destination ../../tmp/drivers/dist
	npm install --loglevel=error --no-audit --no-fund --no-save --prefix tmp/drivers/node ./tmp/drivers/dist/*.tgz \
		ioredis@5.11.1 redlock@5.0.0-beta.2 pg@8.23.1
	@touch $@

# The jar of client/java, that of its tests, and their dependencies. Short runs of Maven are faster without the JVM's second compiler.
export MAVEN_OPTS ?= -XX:TieredStopAtLevel=1
MVN := mvn -B -q -f client/java
tmp/drivers/jars: client/java/pom.xml $(shell find client/java/src -name '*.java') tmp/drivers/tools
	@$(NEEDS) java
	rm -rf $@ client/java/target
	$(MVN) package jar:test-jar dependency:copy-dependencies -DskipTests -Dmaven.compiler.failOnWarning
	rm client/java/target/*-sources.jar # javac would find them on the class path
	cp client/java/target/*.jar client/java/target/dependency && mv client/java/target/dependency $@

.PHONY: clients
clients: build tmp/drivers/installed ## the Go, Python, Node and Java clients through the same faults, and the tests of the packages: QUICK=1 without the load tests; needs Python, Node, Java and Maven
	$(call tests,./tests/clients,-timeout 30m -v $(if $(QUICK),-skip TestLoad) $(CLIENTS_FLAGS),standard-verbose)

.PHONY: clients-full
clients-full: tmp/drivers/installed ## make clients with the slow faults and the full loads, on the pinned and on the oldest supported drivers; needs Python, Node, Java and Maven
	$(MVN) dependency:copy-dependencies -DoutputDirectory='$(DRIVERS)/jars/oldest' -Dlettuce.version=6.3.2.RELEASE -Dshedlock.version=5.16.0
	cp tmp/drivers/jars/redfence-*.jar tmp/drivers/jars/oldest
	$(VENV)/python3 -m pip install -q --disable-pip-version-check --upgrade --target tmp/drivers/oldest redis==5.0.1
	$(MAKE) clients CLIENTS_FLAGS='-timeout 60m -args -slow -full'
	IOREDIS=ioredis-5 $(MAKE) clients CLIENTS_FLAGS='-skip TestLoad -args -slow'
	PYTHONPATH='$(DRIVERS)/oldest' IOREDIS=ioredis-oldest JARS=oldest $(MAKE) clients CLIENTS_FLAGS='-args -slow'

.PHONY: clients-released
clients-released: ## each release's own client tests against today's packages: ONLY=fadba25e/Node; needs git, Python, Node, Java and Maven
	$(MAKE) clients CLIENTS_FLAGS="-run 'TestReleases/$(ONLY)' -args -releases"

# Its tests start dozens of processes at once, so no other stage of the gate runs beside it.
.PHONY: test-run
test-run: build ## redfence run against flock, every kind of job through every end of its lock, and docs/run.md; needs Linux, util-linux, and root for jobs of other users
	$(call tests,./tests/run,-timeout 10m)

.PHONY: fence
fence: build tmp/drivers/installed ## the fences and the code of docs/fencing.md, with holders that are paused; needs PostgreSQL, a C compiler, Python, Node, Java and Maven
	@$(NEEDS) postgresql cc
	export CGO_ENABLED=1; cd tests/fence && $(GO) vet . && $(call tests,.,-parallel 8 -timeout 10m -v,standard-verbose)

.PHONY: recipes
recipes: build tmp/drivers/installed ## the code of README.md and of tutorial.md, recipes.md, python-node.md, java.md, security.md and tls.md in docs: QUICK=1 without the Maven projects of java.md; needs redis-cli, openssl, Python, Node, Java, Maven and a C compiler
	@$(NEEDS) redis openssl java cc
	mvn -B -q -f tests/compat/java/pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory='$(DRIVERS)/java'
	$(call tests,./tests/recipes,-timeout 15m -v $(if $(QUICK),-skip JavaPage) $(if $(KILLS),-args -kills $(KILLS)),standard-verbose)

##@ Console and deployment

# axe-core looks for accessibility barriers in pages.
AXE := 4.14.1
.PHONY: console
console: build ## the web console in a browser, directly and behind a proxy, with pictures of its pages in tmp/console; needs Chromium, npm, and nginx of make deps FULL=1
	@$(NEEDS) chromium node nginx
	@grep -qs '"version": "$(AXE)"' tmp/axe/node_modules/axe-core/package.json || npm install --silent --no-save --prefix tmp/axe axe-core@$(AXE)
	$(WITH_CACHE) cd tests/console && $(GO) vet . && $(call tests,.,-timeout 10m -v,standard-verbose)

.PHONY: screenshot
screenshot: build ## docs/console.png, from the console of redfence demo; needs Chromium
	@$(NEEDS) chromium
	cd tests/console && $(GOTEST) -count=1 -run TestDemo . -rewrite

.PHONY: dashboards
dashboards: build ## deploy/alerts.yaml and deploy/grafana.json on a real cluster; needs Prometheus
	@$(NEEDS) prometheus
	$(WITH_CACHE) cd tests/dashboards && $(GO) vet . && $(call tests,.,-timeout 10m -v,standard-verbose)

.PHONY: chart
chart: ## helm lint, the values that the chart refuses, and its generated files; needs Helm
	@$(NEEDS) helm
	$(GOTEST) -count=1 ./tests/chart

# It has the definitions of PodMonitor and PrometheusRule.
OPERATOR_MODULE := github.com/prometheus-operator/prometheus-operator@v0.93.0
.PHONY: kubernetes
kubernetes: build ## docs/kubernetes.md on a real control plane, with the pods under podman: ONLY=Rollout; needs root on Linux, and make deps FULL=1
	@$(NEEDS) helm helm3 kubernetes kubectl etcd packaging openssl
	HELM='$(HELM3)' $(GOTEST) -count=1 ./tests/chart
	$(WITH_CACHE) export OPERATOR=$$(cd / && $(GO) mod download -json $(OPERATOR_MODULE) | jq -r .Dir); \
		$(GOTEST) -count=1 -parallel 3 -timeout 30m -v ./tests/kubernetes -run '$(ONLY)'

.PHONY: packages
packages: build kubernetes ## a release from a tag: install and start its archive, Debian package, image and chart, and the compose file; needs root on Debian, micromamba, and make deps FULL=1
	tests/packages/run

##@ Benchmarks

# $(call commit,0.4.0) is the commit of a version.
commit = $(shell awk '$$2 == "$(1)" { print $$4 }' docs/format.md)

.PHONY: bench
bench: build ## lock cycles of Redfence, Redis, Redlock and etcd, about 50 minutes: QUICK=1, PART=held, OUT=tmp/bench, OLD=0.4.0 or a commit, RTT=2ms, ROUNDS=5
	@$(NEEDS) redis
	@$(NEEDS) etcd || echo "NOT RUN: the rows of etcd"
	mkdir -p '$(or $(OUT),tmp/bench)'
	$(WITH_CACHE) cd tests/bench && $(GO) vet . && $(GOTEST) -timeout 90m -count=1 -v . \
		-out '$(abspath $(or $(OUT),tmp/bench))' $(if $(QUICK),-quick) $(if $(PART),-part $(PART)) \
		$(if $(RTT),-rtt $(RTT)) $(if $(ROUNDS),-rounds $(ROUNDS)) \
		$(if $(OLD),-old "$$(git rev-parse --short '$(or $(call commit,$(OLD)),$(OLD))')")

# Today's workers of tests/clients with the clients of a commit.
GO_WORKER   := tests/clients/goworker_test.go
JAVA_WORKER := client/java/src/test/java/io/github/redfence/Worker.java
tmp/workers/%/worker: $(GO_WORKER) $(JAVA_WORKER) client/node/test/worker.js | tmp/drivers/installed
	rm -rf $(@D) && mkdir -p $(@D) && git archive $* | tar -x -C $(@D)
	cp client/node/test/worker.js $(@D)/client/node/test
	cd $(@D)/client/node && ln -s '$(CURDIR)/client/node/node_modules' . && npx tsc
	[ ! -d $(@D)/client/java ] || javac -d $(@D)/classes -cp 'tmp/drivers/jars/*' -Xprefer:source \
		-sourcepath $(@D)/client/java/src/main/java:$(@D)/client/java/src/test/java $(JAVA_WORKER)
	{ sed 's/^package .*/package main/' $(GO_WORKER); echo 'func main() { workInGo() }'; } >$@.go
	$(GO) build -C $(@D) -buildvcs=false worker.go

.PHONY: bench-waits
bench-waits: build tmp/drivers/installed tmp/workers/e061b41/worker tmp/workers/fadba25e/worker ## the waits of today's clients beside those of two releases, about seven minutes: ONLY=Node/readers, TIME=3s for each figure; needs git, Python, Node, Java and Maven
	$(GOTEST) -timeout 0 -count=1 -v ./tests/clients -run 'TestBenchWaits/$(ONLY)' -bench-waits $(or $(TIME),3s)

.PHONY: bench-test
bench-test: ## the tests of make bench's load generator and report, without measuring
	cd tests/bench && $(GO) vet . && $(call tests,.,-skip TestLockCycles)

.PHONY: bench-micro
bench-micro: ## what a script, a batch and a read cost
	$(GOTEST) -run '^$$' -bench . -benchmem ./fsm/script ./server/replica

.PHONY: bench-migrate
bench-migrate: build ## time and memory of redfence migrate, from Redis to three nodes and back, about five minutes; needs redis-server
	$(GOTEST) -run '^$$' -bench Migrate -benchtime 1x ./tests/process

.PHONY: bench-guard
bench-guard: ## what a command allocates on its whole way, against the baseline: RECORD=1 writes a new one
	$(GOTEST) -count=1 -v ./tests/guard $(if $(RECORD),-record)

##@ Release and clean-up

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

.PHONY: clean
clean: ## remove what the targets made, with the data of make cluster; ./redfence-data stays
	rm -rf bin tmp client/node/dist client/node/node_modules client/java/target

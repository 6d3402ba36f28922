##@ Benchmarks

# $(call commit,0.4.0) is the commit of a version.
commit = $(shell awk '$$2 == "$(1)" { print $$4 }' docs/format.md)

.PHONY: bench
bench: build ## lock cycles of Redfence, Redis, Redlock and etcd, about 50 minutes: QUICK=1, PART=held, OUT=tmp/bench, OLD=0.4.0 or a commit, RTT=2ms, ROUNDS=5; needs redis-server, and etcd for its rows
	@$(NEEDS) redis
	@$(NEEDS) etcd || echo "NOT RUN: the rows of etcd"
	cd tests/bench && $(GO) run . \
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
bench-waits: build tmp/drivers/installed $(patsubst %,tmp/workers/%/worker,e061b41 fadba25e c6669693 584f7691) ## the waits of today's clients beside those of the releases since 0.3.0, and in overload, about 40 minutes: ONLY=Node/10ms/readers, TIME=3s for each figure; needs git, Python, Node, Java and Maven
	$(GOTEST) -timeout 0 -count=1 -v ./tests/clients -parallel 5 -run 'TestBench/$(ONLY)' -bench-waits $(or $(TIME),3s)

.PHONY: bench-test
bench-test: ## the tests of make bench's load generator and report, without measuring
	cd tests/bench && $(GO) vet . && $(STATICCHECK) . && $(call tests,.)

.PHONY: bench-micro
bench-micro: ## what a script, a batch and a read cost
	$(GOTEST) -run '^$$' -bench . -benchmem ./fsm/script ./server/replica

.PHONY: bench-migrate
bench-migrate: build ## time and memory of redfence migrate, from Redis to three nodes and back, about five minutes; needs redis-server
	$(GOTEST) -run '^$$' -bench Migrate -benchtime 1x ./tests/process

.PHONY: bench-storm
bench-storm: build ## a TLS reconnect storm on three nodes and on Redis, with RSA and ECDSA keys, about a minute; needs redis-server with TLS
	$(GOTEST) -run '^$$' -bench TLSStorm -benchtime 1x ./tests/process

.PHONY: bench-pauses
bench-pauses: build ## the longest pause of a client of the proxy in each fault of its node, about eight minutes: TRIES=20, FAULT=paused, BIN=another binary; needs root on Linux
	$(if $(BIN),REDFENCE_BIN='$(abspath $(BIN))') $(GOTEST) -timeout 0 -count=1 -v ./tests/compat -run TestProxyPauses -tries $(or $(TRIES),20) -fault '$(FAULT)'

.PHONY: bench-guard
bench-guard: ## what a command allocates on its whole way, against the baseline: RECORD=1 writes a new one
	$(GOTEST) -count=1 -v ./tests/guard $(if $(RECORD),-record)

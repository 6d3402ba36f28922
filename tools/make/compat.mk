##@ Compatibility with Redis and lock libraries

.PHONY: differential
differential: build ## the same commands to Redis and to Redfence: SEED=; needs Redis 7.0.15, and for newer commands Redis 8 and Valkey 9
	@$(NEEDS) redis
	$(call tests,./tests/differential,-timeout 20m -v -args $(if $(SEED),-seed $(SEED)),standard-verbose)

.PHONY: redis-tests
redis-tests: build ## Redis's own tests, where their source is: SOURCE=directory of Redis 7.0.15, ONLY=zset, RECORD=1
	@test -n "$(SOURCE)" || { echo "set SOURCE to the source directory of Redis 7.0.15" >&2; exit 1; }
	$(GOTEST) -timeout 60m -count=1 -parallel 2 -v ./tests/redistests -source '$(abspath $(SOURCE))' $(if $(ONLY),-only '$(ONLY)') $(if $(RECORD),-record)

.PHONY: compat
compat: build ## real lock libraries in every topology: QUICK=1 for the shared port and the seats of three nodes, ONLY=redsync, TOPOLOGY=seats, RECORD=1; needs each library's language
	$(call tests,./tests/compat,-timeout 30m -v -args $(if $(QUICK),,-topology=) $(if $(TOPOLOGY),-topology='$(TOPOLOGY)') $(if $(ONLY),-only '$(ONLY)') $(if $(RECORD),-record),standard-verbose)
	@$(if $(QUICK)$(TOPOLOGY),,$(MAKE) compat-proxy compat-failover)

.PHONY: compat-one
compat-one: ## every lock library on a follower's shared port
	@$(MAKE) compat TOPOLOGY='follower of three'

.PHONY: compat-proxy
compat-proxy: build ## lock libraries with default settings through a proxy, while each node fails in each way, about 20 minutes: ONLY=Redisson, FAULT=paused, BIN=another binary, RECORD=1; needs root on Linux, and each library's language
	$(if $(BIN),REDFENCE_BIN='$(abspath $(BIN))') $(GOTEST) -timeout 60m -count=1 -v ./tests/compat -run 'TestProxyFaults$$' -all \
		-only '$(ONLY)' -fault '$(FAULT)' $(if $(RECORD),-record)

.PHONY: compat-failover
compat-failover: build ## Sentinel, Cluster and Go clients through faults of their node: ONLY=Jedis, FAULT=partition, REDIS=1, BIN=another binary, RECORD=1; needs root on Linux, redis-server, Java, Python and Node
	$(if $(BIN),REDFENCE_BIN='$(abspath $(BIN))') $(GOTEST) -timeout 60m -count=1 -v ./tests/compat -run 'TestFailover$$$(if $(RECORD),|TestPage$$)' -failover \
		-only '$(ONLY)' -fault '$(FAULT)' $(if $(REDIS),-redis) $(if $(RECORD),-record)

.PHONY: compat-restarts
compat-restarts: build ## four lock libraries through kills and rolling restarts, on seats and on Redis: RESTARTS=8; needs redis-server, Python and Node
	@$(NEEDS) redis python node
	$(GOTEST) -timeout 30m -count=1 -v ./tests/compat -run TestRestarts -restarts $(or $(RESTARTS),8)

.PHONY: compat-moving
compat-moving: build ## the move by ports of docs/moving.md there and back under three lock libraries, about seven minutes; needs redis-server, Java, Maven and Node
	@$(NEEDS) redis java maven node
	$(GOTEST) -timeout 30m -count=1 -parallel 2 -v ./tests/compat -run TestMoving -moving

.PHONY: compat-oncall
compat-oncall: build ## four libraries on two hosts hang with their locks after a failover; the alert fires, and explain names each process: UNCHANGED=1 waits for the shipped alert; needs root on Linux, Prometheus, Java, Python, Node and PHP
	@$(NEEDS) prometheus
	$(GOTEST) -timeout 20m -count=1 -v ./tests/compat -run TestOnCall -oncall $(if $(UNCHANGED),-unchanged-alert)

.PHONY: compat-lists
compat-lists: build ## the move by lists of docs/moving.md with every Redlock library, and through kills with four, about 12 minutes; needs redis-server and each library's language
	@$(NEEDS) redis java maven python node
	$(GOTEST) -timeout 45m -count=1 -parallel 3 -v ./tests/compat -run TestLists -moving

.PHONY: compat-overrun
compat-overrun: build ## the history names the paused holders of four lock libraries after full load and a kill of the leader: TIME=1m; needs Java, Maven, Python and Node
	@$(NEEDS) java maven python node
	$(GOTEST) -timeout 0 -count=1 -v ./tests/compat -run TestPausedHolders -load $(or $(TIME),1m)

.PHONY: compare
compare: build ## redfence compare --quick, and what its report must say; needs redis-server and libfaketime
	@$(NEEDS) redis faketime
	$(call tests,./tests/compare,-timeout 20m -v,standard-verbose)

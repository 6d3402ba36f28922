##@ Rare failures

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

##@ State machine and replication

# The test files that -short affects, their packages, and their tests outside fsm. make sim and make sim-members run tests/sim in full.
LONG_FILES = $(shell grep -lF -e 'testing.Short()' -e testenv.Long -e 'range repeats' \
	$(patsubst github.com/redfence/redfence/%,./%/*_test.go,$(filter-out %/tests/sim %/tests/sim/members,$(UNIT))))
LONG = $(sort $(dir $(LONG_FILES)))
LONG_TESTS = $(shell grep -ho '^func Test[A-Za-z0-9_]*' $(filter-out ./fsm/%,$(LONG_FILES)) | cut -c6- | paste -sd '|' -)
.PHONY: test-long
test-long: build ## in full, the packages whose tests make test shortens: more seeds, earlier releases, the costliest commands; outside fsm, QUICK=1 runs only the files with shortened tests
	@$(LESS_GC) $(call tests,$(filter $(if $(QUICK),./fsm/%,%),$(LONG)),-p 3 -timeout 20m)
	@$(if $(QUICK),$(LESS_GC) $(call tests,$(filter-out ./fsm/%,$(LONG)),-p 3 -run '^($(LONG_TESTS))$$'))

.PHONY: sim
sim: ## simulation of the whole stack: 200 new seeds, SEED=1 for that run, RUNS=5000 for more, QUICK=1 for 40, IN_FLIGHT=64 for --entries-in-flight of all nodes; needs only Go
	$(LESS_GC) $(call tests,./tests/sim,-timeout 60m -args $(if $(SEED),-seed $(SEED)) $(if $(IN_FLIGHT),-entries-in-flight $(IN_FLIGHT)) -runs $(or $(RUNS),$(if $(SEED),1),$(if $(QUICK),40),200))

.PHONY: sim-members
sim-members: ## simulation of wiped, replaced, added and removed nodes, restores and recoveries under faults: 500 new seeds, SEED=1 for that run, RUNS=2000 for more, QUICK=1 for 40; needs only Go
	$(LESS_GC) $(call tests,./tests/sim/members,-timeout 120m -args $(if $(SEED),-seed $(SEED)) -runs $(or $(RUNS),$(if $(SEED),1),$(if $(QUICK),40),500))

.PHONY: sweep
sweep: ## one fault on disks and links of random speeds, in virtual time: 1,000 new seeds, or five for each of RUNS, SEED=1 for the first; needs only Go
	$(call tests,./tests/sim,-timeout 60m -run TestSweep -args $(if $(SEED),-seed $(SEED)) -runs $(or $(RUNS),200))

.PHONY: round-trip
round-trip: ## random commands of the whole table, on a replica that keeps restarting from its snapshot and on one that doesn't: COMMANDS=1000000
	$(LESS_GC) $(GOTEST) -timeout 0 -count=1 -v ./fsm -run TestSnapshotChangesNothing -commands $(or $(COMMANDS),1000000)

.PHONY: explore
explore: ## every sequence of steps in small worlds of the state machine, the further the longer: DEPTH=5
	$(GOTEST) -timeout 24h -count=1 -v ./fsm -run TestSmallWorlds -deep $(if $(DEPTH),-depth $(DEPTH))

.PHONY: model
model: ## every state of small models of replication, reads and membership, and a counterexample without each guard; needs Spin and a C compiler
	@$(NEEDS) spin cc
	tests/model/check

# Under the race detector, tests in virtual time run one by one on one CPU (see tests/bubble), and server/replica takes four minutes.
# So it starts first, and QUICK=1 runs only those of its tests in which operations overlap.
RACE = $(filter-out %/server/replica github.com/redfence/redfence/tests/%,\
	$(filter $(if $(ALL),%,github.com/redfence/redfence/server% github.com/redfence/redfence/client%),$(UNIT)))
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

# Each fuzz target, with the inputs that take about a minute on two cores. They are counted, not timed: a fuzzer that the clock stops
# while it starts an input reports that as a failure.
FUZZ := fsm/FuzzCommands=275000 fsm/FuzzEntry=1200000 fsm/FuzzSnapshot=600000 fsm/script/FuzzScript=2500000 server/FuzzRESP=110000 \
	server/replica/internal/wire/FuzzHandshake=2500000 server/replica/internal/wire/FuzzMessages=2200000 server/internal/resp/FuzzRequests=1400000 server/proxy/FuzzReader=1500000
FUZZ_ONLY = $(if $(ONLY),/$(ONLY))=

.PHONY: fuzz
fuzz: ## every fuzz target for about a minute: ONLY=FuzzRESP, FUZZTIME=5000x for a count of inputs, or a time such as 5m
	$(if $(findstring $(FUZZ_ONLY),$(FUZZ)),,$(error there is no fuzz target $(ONLY)))
	@for entry in $(FUZZ); do \
		[[ $$entry == *'$(FUZZ_ONLY)'* ]] || continue; \
		target=$${entry%=*}; echo "$$target"; \
		$(GOTEST) -run '^$$' -fuzz "^$${target##*/}\$$" -fuzztime $(or $(FUZZTIME),$${entry#*=}x) -fuzzminimizetime 3x "./$${target%/*}"; \
	done

.PHONY: mutants
mutants: ## break one promise at a time and see that a test notices, and passes without the bug: QUICK=1 for one bug for each promise, ONLY=a name; needs only Go
	$(GO) run ./tests/mutants $(if $(QUICK),-quick) -only "$(ONLY)"

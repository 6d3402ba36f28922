##@ Real nodes under faults

.PHONY: process
process: build ## real nodes under kill, stop and full disk, and upgrades: KILLS=10, QUICK=1 for 4 kills and no long overload; needs git, and root for disk faults and dropped packets
	$(call tests,./tests/process,-timeout 40m $(if $(QUICK),-skip 'GreedyClients|NoisyNeighbors|ProxyMemory|ProxiesUnderNemesis/(plain|redlock)' -kills 4) $(if $(KILLS),-args -kills $(KILLS)))

.PHONY: nemesis
nemesis: build ## native locks, plain ones and Redlock on real nodes that are killed, stopped, cut off and impaired: FAULTS=40, SEED=, IN_FLIGHT=64
	$(GOTEST) -timeout 60m -count=1 -v ./tests/process -run Nemesis $(if $(FAULTS),-faults $(FAULTS)) $(if $(SEED),-seed $(SEED)) $(if $(IN_FLIGHT),-entries-in-flight $(IN_FLIGHT))

.PHONY: gray
gray: build ## the table of partial faults, and both log stores on slow disks, about six minutes: ONLY=slow-disk,leader,3; needs root on Linux, git, and strace for the slow disk
	$(call tests,./tests/process,-timeout 20m -parallel 5 -v -run '(PartialFaults|Housekeeping)/$(ONLY)' -args -all-partial-faults -all-housekeeping,standard-verbose)

.PHONY: stable
stable: build ## no election under four loads, on two cores: TIME=10m each, ONLY=saturation, snapshots, scripts or latency
	$(if $(shell command -v taskset),taskset -c 0-1) $(GOTEST) -timeout 0 -count=1 -v ./tests/process -run 'TestNoElection$$/$(ONLY)' -stable $(or $(TIME),10m)

.PHONY: neighbors
neighbors: build ## 50 users renew short leases beside each noisy neighbor of docs/security.md, at 2 and 30 ms between the nodes: TIME=1m each
	$(GOTEST) -timeout 60m -count=1 -v ./tests/process -run NoisyNeighbors -neighbors $(or $(TIME),1m)

.PHONY: renewals
renewals: build ## every wrong way to renew certificates, on three nodes under load
	$(call tests,./tests/process,-timeout 10m -run RenewalIsNoOutage -args -all-renewals)

.PHONY: upgrades
upgrades: build ## upgrades of clusters that were restored, grew or had a disk replaced, with every history on 0.5.0 to 0.8.0; needs git
	$(call tests,./tests/process,-timeout 20m -run UpgradeAfterMembershipChanges -args -all-upgrades)

.PHONY: slew
slew: build ## leases while this machine's clock is slewed as NTP clients do it (needs root, and sets the clock right again)
	$(GOTEST) -tags slew -count=1 -v ./tests/slew

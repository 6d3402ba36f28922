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
	@$(NEEDS) java maven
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
	$(VENV)/python3 -m pip install -q --disable-pip-version-check --upgrade --target tmp/drivers/oldest-cluster redis==7.0.0
	$(MAKE) clients CLIENTS_FLAGS='-timeout 60m -args -slow -full'
	PYTHONPATH='$(DRIVERS)/oldest-cluster' IOREDIS=ioredis-5 $(MAKE) clients CLIENTS_FLAGS='-skip TestLoad -args -slow'
	PYTHONPATH='$(DRIVERS)/oldest' IOREDIS=ioredis-oldest JARS=oldest $(MAKE) clients CLIENTS_FLAGS='-args -slow -old-redis-py'

.PHONY: disturbances
disturbances: $(if $(OLD),tmp/workers/$(OLD)/worker) ## each client under each disturbance, also with uvloop, eager tasks and platform threads: ONLY=Node/restart, OLD=584f7691 for that commit's clients; needs Python, Node, Java and Maven
	$(MAKE) clients CLIENTS_FLAGS="-run 'TestDisturbances/$(ONLY)' -args -slow -packages=$(OLD)"

# Its tests start dozens of processes at once, so no other stage of the gate runs beside it.
.PHONY: test-run
test-run: build ## redfence run against flock, every kind of job through every end of its lock, and docs/cli.md; needs Linux, util-linux, and root for jobs of other users
	$(call tests,./tests/run,-timeout 10m)

.PHONY: fence
fence: build tmp/drivers/installed ## the fences and the code of docs/fencing.md, with holders that are paused; needs PostgreSQL, a C compiler, Python, Node, Java and Maven
	@$(NEEDS) postgresql cc
	export CGO_ENABLED=1; cd tests/fence && $(GO) vet . && $(call tests,.,-parallel 8 -timeout 10m -v,standard-verbose)

.PHONY: recipes
recipes: build deb tmp/drivers/installed ## the programs and commands of README.md and the manual: QUICK=1 without the Maven projects of java.md; needs root on Debian, redis-cli, openssl, Python, Node, Java, Maven and a C compiler
	@$(NEEDS) redis openssl java maven cc curl iproute2
	mvn -B -q -f tests/compat/java/pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory='$(DRIVERS)/java'
	export REDFENCE_DEB=$$(ls '$(CURDIR)'/tmp/deb/*.deb); $(call tests,./tests/production,-timeout 10m -v,standard-verbose)
	$(call tests,./tests/recipes,-timeout 15m -v $(if $(QUICK),-skip JavaPage) $(if $(KILLS),-args -kills $(KILLS)),standard-verbose)

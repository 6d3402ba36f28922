##@ Console and deployment

# axe-core looks for accessibility barriers in pages.
AXE := 4.14.1
.PHONY: console
console: build ## the web console in a browser, directly and behind a proxy, with pictures of its pages in tmp/console; needs Chromium, npm, and nginx of make deps FULL=1
	@$(NEEDS) chromium node nginx
	@grep -qs '"version": "$(AXE)"' tmp/axe/node_modules/axe-core/package.json || npm install --silent --no-save --prefix tmp/axe axe-core@$(AXE)
	cd tests/console && $(GO) vet . && $(call tests,.,-timeout 10m -v,standard-verbose)

.PHONY: screenshot
screenshot: build ## docs/console.png, from the console of redfence demo; needs Chromium
	@$(NEEDS) chromium
	cd tests/console && $(GOTEST) -count=1 -run TestDemo . -rewrite

.PHONY: dashboards
dashboards: build ## deploy/alerts.yaml and deploy/grafana.json on a real cluster; needs Prometheus
	@$(NEEDS) prometheus
	cd tests/dashboards && $(GO) vet . && $(call tests,.,-timeout 10m -v,standard-verbose)

.PHONY: chart
chart: ## helm lint, the values that the chart refuses, and its generated files; needs Helm
	@$(NEEDS) helm
	$(GOTEST) -count=1 ./tests/chart

# It has the definitions of PodMonitor and PrometheusRule.
OPERATOR_MODULE := github.com/prometheus-operator/prometheus-operator@v0.93.0
.PHONY: kubernetes
kubernetes: build ## docs/kubernetes.md on a real control plane, with the pods under podman: ONLY=Rollout; needs root on Linux, and make deps FULL=1
	@$(NEEDS) helm helm3 kubernetes kubectl etcd packaging openssl redis
	HELM='$(HELM3)' $(GOTEST) -count=1 ./tests/chart
	export OPERATOR=$$(cd / && $(GO) mod download -json $(OPERATOR_MODULE) | jq -r .Dir); \
		$(GOTEST) -count=1 -parallel 3 -timeout 30m -v ./tests/kubernetes -run '$(ONLY)'

.PHONY: packages
packages: build kubernetes ## a release from a tag: install and start its archive, Debian package, image and chart, and the compose file; needs root on Debian, micromamba, and make deps FULL=1
	tests/packages/run

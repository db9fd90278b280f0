# Targets that build and check the Helm chart. Included by package.mk.

CHART     := examples/kubernetes/eider
KUBECHECK := $(PACKAGE)/kubecheck
KUBERNETES = $(shell awk '$$1 == "k8s.io/kubernetes" { print $$2 }' $(KUBECHECK)/go.mod)
# Helm only accepts semantic versions.
CHART_VERSION := $(or $(shell echo '$(NUMBER)' | grep -Ex '[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?'),0.0.0-g$(COMMIT))

.PHONY: chart chart-tools chart-check kubernetes

# `helm package` would embed the current time.
chart: ## build the Helm chart into dist/
	@set -e; mkdir -p $(DIST); tmp=$$(mktemp -d); trap 'rm -rf '$$tmp EXIT; git ls-files -z $(CHART) | xargs -0 cp --parents -t $$tmp; \
	sed -i 's/^version: .*/version: $(CHART_VERSION)/; s/^appVersion: .*/appVersion: "$(NUMBER)"/' $$tmp/$(CHART)/Chart.yaml; \
	$(TAR) -C $$tmp/$(dir $(CHART)) -cf - eider | gzip -9n > $(DIST)/eider-$(NUMBER)-chart.tgz

chart-tools: $(BIN)/helm $(BIN)/kubecheck ## build the tools that check the chart (needs a network and several minutes)

# One module pins all tools, so that shared dependencies are built once.
$(BIN)/helm $(BIN)/kubecheck $(BIN)/kube-apiserver: $(KUBECHECK)/go.mod
$(BIN)/helm: TOOL := helm.sh/helm/v3/cmd/helm
$(BIN)/kube-apiserver: TOOL := k8s.io/kubernetes/cmd/kube-apiserver
$(BIN)/kubecheck: $(wildcard $(KUBECHECK)/*.go)
$(BIN)/kubecheck: TOOL := .
$(BIN)/helm $(BIN)/kubecheck $(BIN)/kube-apiserver:
	@mkdir -p $(BIN)
	cd $(KUBECHECK) && GOFLAGS= CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false \
		-ldflags '-s -w -X k8s.io/component-base/version.gitVersion=$(KUBERNETES)' -o $(abspath $@) $(TOOL)

chart-check: chart-tools ## lint and validate the chart, and run the commands of docs/containers.md
	$(TEST) -v -run 'TestChart|TestManualKubernetes' ./cmd/eidertest/deployment

kubernetes: $(BIN)/helm $(BIN)/kube-apiserver ## install the chart on a real API server (needs etcd, kubectl and 15 CPU minutes to build)
	$(TEST) -v -run TestLongAPIServer ./cmd/eidertest/deployment

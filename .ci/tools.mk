# Installs the tools of checks and tests in bin/. They are not in go.mod. Included by the Makefile.

LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
BENCHSTAT := golang.org/x/perf/cmd/benchstat@latest
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0
EXTERNAL_DNS := v0.24.0

.PHONY: clients vuln

# $(call install,PACKAGE@VERSION) makes the target. The user's cache keeps it for other clones, if that is writable.
TOOLS = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/eider/$(shell $(GO) env GOVERSION GOHOSTOS GOHOSTARCH | paste -sd- -)
define install
@set -e; mkdir -p $(BIN); dir='$(TOOLS)/$(subst /,_,$1)'; \
mkdir -p "$$dir" 2>/dev/null && [ -w "$$dir" ] || dir='$(abspath $(BIN))/tools'; \
[ -x "$$dir/$(@F)" ] || { echo "go install $1"; GOBIN="$$dir" $(GO) install $1; }; \
cp "$$dir/$(@F)" $@.new; mv $@.new $@
endef

# The tools for the web interface. typescript-7 checks its types. The generator of the API's types
# needs the library of TypeScript 5, which therefore has the plain name.
$(BIN)/node_modules: cluster/api/web/package.json
	@mkdir -p $(BIN)
	cp $< $(BIN)/package.json
	npm install --no-audit --no-fund --no-package-lock --include=dev --engine-strict --loglevel=error --prefix $(BIN)
	@touch $@

$(BIN)/golangci-lint:
	$(call install,$(LINT))

$(BIN)/benchstat:
	@mkdir -p $(BIN)
	GOBIN='$(abspath $(BIN))' $(GO) install $(BENCHSTAT)

$(BIN)/govulncheck:
	$(call install,$(GOVULNCHECK))

vuln: $(BIN)/govulncheck ## fail if the binary calls code with a known vulnerability; needs the network, or VULNDB=file:///DIR
	$(BIN)/govulncheck $(if $(VULNDB),-db '$(VULNDB)') ./cmd/eider

# Programs for tests that Debian does not package.
clients: $(BIN)/pebble $(BIN)/external-dns ## build an ACME server and external-dns for their tests (some minutes, 1 GB of modules)

$(BIN)/pebble:
	$(call install,github.com/letsencrypt/pebble/v2/cmd/pebble@v2.10.3)

$(BIN)/external-dns:
	$(call install,sigs.k8s.io/external-dns@$(EXTERNAL_DNS))

# The programs of TestLongKubernetes, from Debian and conda-forge.
$(BIN)/kubernetes:
	bash cmd/eidertest/deployment/testdata/kubernetes/cluster.sh $@ install || { rm -rf $@; exit 1; }

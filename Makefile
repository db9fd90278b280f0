# These targets need only Go and make. They install other tools in bin/, or say what is missing.

GO  ?= go
BIN := bin

# The version in LDFLAGS, and the compiler flags that all builds share through GOFLAGS.
include .ci/settings.mk
# Further targets, which make help-all lists.
include .ci/tests.mk .ci/checks.mk .ci/stages.mk .ci/tools.mk .ci/extended.mk cmd/eider/package/package.mk

.DEFAULT_GOAL := build
.PHONY: build run demo test test-all lint docs clean help

build: go-version ## build bin/eider, a static binary
	@test -e $(BIN)/eider || echo "Building $(BIN)/eider." \
		"The first build downloads and compiles all dependencies, which takes one to five minutes."
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/eider ./cmd/eider

run: build ## start three nodes on loopback, and read ADD and REMOVE lines (Ctrl-C stops them)
	@sh examples/run.sh $(BIN)/eider

demo: build ## show in 30 s what happens when nodes fail
	@sh examples/demo.sh $(BIN)/eider

# make test has DNS, the store, zone files, Raft, input lines and the core end-to-end tests. Compiling tests takes as long as
# running them, so it omits those of the commands, the HTTP API and the administration. The slowest packages start first.
CORE := ./nameserver/transfer/secondary ./nameserver/signing/signer ./cluster/consensus ./store/... ./nameserver/... ./zonefile/... \
	./checkpoint $(addprefix ./cluster/consensus/,datadir peerconn raftlog/... internal/batch internal/replication internal/simulation) \
	./cluster/config ./cluster/admin/console ./cluster/procedures/zoneload ./cmd/eidertest/core

# GO_TEST is go test with a summary at its end. GOGC saves CPU time in tests with small heaps.
# Without -run, most packages of end-to-end tests run nothing.
ifneq ($(origin PKG),command line)
test: build ## the core tests, in two to five minutes; PKG=./dir runs one package instead, with ARGS as flags of go test
	@echo "Running the core tests: two to five minutes on two cores. make test-all runs more."
	@GOGC=400 $(GO_TEST) $(ORDINARY) -short -p 6 -timeout 15m $(CORE)
else
test: go-version
	@$(if $(value ARGS),$(GO) test,$(GO_TEST)) -count=1 -timeout 90m -run . $(PKG) $(value ARGS)
endif

test-all: test test-rest ## all unit and end-to-end tests except the long ones

lint: $(BIN)/golangci-lint pages ## golangci-lint, the tests of layout and style, and the types of the web interface (needs npm)
	$(BIN)/golangci-lint run ./...
	$(TEST) $(call tests,Lint)

docs: ## regenerate the reference of commands, jobs and metrics in docs/ from the program
	$(GO) test -run 'Test(Commands|Jobs)Page' ./cmd/eider -update
	$(GO) test -run TestMetricsPage ./cluster/api/metrics -update

clean: ## remove build results; data directories remain
	rm -rf $(BIN) $(DIST)

help: ## list these targets; make help-all lists all
	@$(call list_targets,Makefile)

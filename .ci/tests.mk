# The tests beyond make test. Included by the Makefile; docs/project/development.md explains them.

.PHONY: test-rest test-periphery test-units test-shortened test-processes test-long test-kubernetes test-browser test-tour test-user
.PHONY: race race-core race-build race-core-build skips

# Random tests have fixed seeds, unless SEED is set. RAPID_SEED=0 selects a random one for the property tests.
export EIDER_TEST_SEED := $(SEED)
export RAPID_SEED ?= $(or $(SEED),1)

# With RESULTS=FILE, the outcome of each test is appended to that file, for make skips.
TESTLOG := $(GO) run ./cmd/internal/testlog '$(or $(RESULTS),/dev/null)'
GO_TEST := $(TESTLOG) run $(GO) test -json
TEST    := $(if $(RESULTS),$(GO_TEST),$(GO) test) -count=1

# ORDINARY omits the tests that have their own targets, and the packages that have passed and are unchanged. With -trimpath, Go
# would also take the result of another clone, with other test data. CLONE prevents that, since -skip is part of the key.
# Go does not notice variables that are read before the first test starts, so these disable the cache.
CLONE     := $(firstword $(shell pwd | cksum))
UNTRACKED := $(SEED)$(EIDER_TEST_BINARY)$(filter-out 1,$(RAPID_SEED))$(filter-out RAPID_SEED,$(filter RAPID_%,$(.VARIABLES)))
ORDINARY  := -skip '^TestLong|^Test(Lint|Measure|Clone$(CLONE))' $(if $(UNTRACKED),-count=1)

# Other directories are the user's, and may contain Go files.
SOURCE := $(addprefix ./,checkpoint cluster cmd docs examples nameserver store zonefile)

# $(call except,PACKAGES,OTHERS) lists the packages that are not among the others.
except = $(filter-out $(shell $(GO) list -find $2),$(shell $(GO) list -find $1))

# $(call tests,Long) runs TestLong..., and links only the packages that have such a test.
packages_with = $(sort $(dir $(shell grep -rlE --include='*_test.go' '$1' $(SOURCE))))
tests         = -run '^Test$1' $(call packages_with,^func Test$1)

# The packages whose tests start processes, and the others. Tests mostly wait, so several packages
# run at a time, and the slowest start first.
E2E       := $(addprefix ./cmd/eidertest/,protocol nodes deployment api dnssec migration zones)
BROWSER   := ./cmd/eidertest/browser
PROCESSES := $(E2E) ./cmd/eidertest/... ./cmd/eider-chaos/... ./cmd/eider-bench/... ./cmd/eider-conformance
SLOWEST   := ./cmd/eider ./nameserver/signing/signer ./nameserver/transfer/secondary ./cluster/api ./nameserver/server
UNITS      = $(call except,$(SLOWEST) $(SOURCE:=/...),$(PROCESSES))

# With make -k, a failure in one of these does not hide those in the others.
test-rest: test-units test-shortened test-processes simulate

test-periphery: go-version ## the unit tests that make test omits: commands, HTTP API and administration, with -short
	@$(GO_TEST) $(ORDINARY) -short -p 4 -timeout 15m $(call except,$(UNITS),$(CORE))

test-units: go-version
	@$(GO_TEST) $(ORDINARY) -p 4 -timeout 20m $(call except,$(UNITS),$(CORE))

# The tests that -short has cut in make test. If a helper calls testing.Short, all tests of these packages are repeated.
# The simulation has its own target.
SHORTENED_DIRS  = $(filter-out %/simulation/,$(filter $(subst .../,%,$(CORE:=/)),$(call packages_with,testing\.Short)))
SHORTENED_TESTS = $(shell awk -F '[ ()]' '/^func / { name = $$2 ~ /^Test/ ? "^" $$2 "$$" : "." } /testing\.Short/ { print name }' \
	$(SHORTENED_DIRS:=*_test.go) | paste -sd '|' -)

test-shortened: go-version
	@$(GO_TEST) $(ORDINARY) -p 4 -timeout 15m -run '$(SHORTENED_TESTS)' $(SHORTENED_DIRS)

test-processes:
	@$(TEST) -timeout 45m -p 2 -parallel 4 -run . -skip '^TestLong' $(call except,$(PROCESSES),$(CORE))

test-long: ## fault injection, wrong clocks, rolling upgrades, damaged data directories
	$(TEST) -timeout 1h -p 2 -parallel 5 -skip '^TestLongKubernetes$$' $(filter-out $(BROWSER)/,$(call tests,Long))

test-kubernetes: $(BIN)/kubernetes ## the Helm chart on a real kubelet; needs root and cgroup v1
	$(TEST) -timeout 1h -run '^TestLongKubernetes$$' ./cmd/eidertest/deployment

test-browser: $(BIN)/node_modules ## the web interface in Chromium
	$(TEST) -timeout 90m -parallel 3 -run '^TestLong' $(BROWSER)

test-tour: $(BIN)/node_modules ## the test of test-browser that visits every page and dialog
	$(TEST) -timeout 30m -run '^TestLongTour$$' $(BROWSER)

test-user: ## make test test-periphery as an ordinary user with unusual settings; needs root
	.ci/other-host

# By default, the race detector delays each exit by a second, and the tests start hundreds of commands.
RACE := CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 suppressions='$(CURDIR)/.ci/known-races.txt' $$GORACE" $(TEST) -race

# The race detector has nothing to find in a package whose code and tests neither start goroutines nor synchronize.
SEQUENTIAL = $(shell $(GO) list -find -f '{{.ImportPath}} {{.Dir}}' ./... | while read -r package dir; do \
	grep -qsE '^\s*go |\.Go\b|\bchan\b|"sync|synctest|\.Parallel\b|/store"' "$$dir"/*.go || echo $$package; done)
RACE_UNITS = $(filter-out $(SEQUENTIAL),$(UNITS))
RACE_E2E   = $(call packages_with,^func TestRaced)

race: ## unit tests and some end-to-end tests with the race detector
race-core: ## the same for the tests of make test

race race-core:
	@$(RACE) -short -p 3 -timeout 90m -skip '^TestLong' $(RACE_UNITS)
	$(RACE) -p 2 -parallel 4 -timeout 10m -run '^TestRaced' $(RACE_E2E)

# These fill the build cache for the targets above.
race-build race-core-build:
	@CGO_ENABLED=1 $(GO) list -race -test -export $(RACE_UNITS) $(RACE_E2E) >/dev/null

race-core race-core-build: UNITS = $(call except,$(CORE),$(PROCESSES))
race-core race-core-build: RACE_E2E = ./cmd/eidertest/core

skips: ## fail if the runs with RESULTS=FILE skipped a test that .ci/skips.txt does not list
	$(TESTLOG) check .ci/skips.txt

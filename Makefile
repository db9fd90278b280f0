# Targets need only Go and make. They install other tools in bin/, or say what is missing.

GO       ?= go
BIN      := bin
SOURCE_VERSION := $(shell sed -n 's/^const sourceVersion = "\(.*\)"/\1/p' cmd/eider/internal/buildinfo/buildinfo.go)
VERSION  := $(or $(shell git describe --tags --exact-match --dirty 2>/dev/null),$(SOURCE_VERSION))
COMMIT   := $(shell git describe --always --dirty --exclude '*' --abbrev=12 2>/dev/null || echo unknown)
# Git's own ISO format differs between its versions, and would change the binary.
DATE     := $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# Tests and packages use the same static binary; only the race detector needs a C compiler.
export CGO_ENABLED := 0

# Random tests have fixed seeds, unless SEED is set. RAPID_SEED=0 selects a random one for the property tests.
export EIDER_TEST_SEED := $(SEED)
export RAPID_SEED ?= $(or $(SEED),1)

# Go needs a writable build cache. If the home directory is read-only, the cache goes to bin/.
ifeq ($(shell d="$$($(GO) env GOCACHE 2>/dev/null)"; [ "$$d" != off ] && mkdir -p "$$d" 2>/dev/null && [ -w "$$d" ] && echo writable),)
export GOCACHE := $(abspath $(BIN))/go-cache
endif

# All builds use these flags, also those that tests start, so that each package is compiled once.
# With -trimpath, other clones and earlier releases share the compiled packages. The linker would drop debug data.
# With fewer garbage collections, the compiler needs a quarter less time.
COMPILE  := -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=400'

# Only make vet runs vet. LDFLAGS has the commit, and Go's own call of git fails in a clone of another user.
export GOFLAGS := $(shell $(GO) env GOFLAGS 2>/dev/null) $(COMPILE) '-ldflags=-s -w' -vet=off -buildvcs=false

# With RESULTS=FILE, the outcome of each test is appended to that file, for make skips.
TESTLOG  := $(GO) run ./cmd/internal/testlog '$(or $(RESULTS),/dev/null)'
COUNTED  := $(TESTLOG) run $(GO) test -json
TEST     := $(if $(RESULTS),$(COUNTED),$(GO) test) -count=1

# CACHED does not repeat packages that have passed and are unchanged. With -trimpath, Go would also take the result of another
# clone, with other test data. The value of -skip prevents that, since it is part of the key.
# Go does not notice variables that are read before the first test starts, so these disable the cache.
CLONE    := $(firstword $(shell pwd | cksum))
UNTRACKED := $(SEED)$(EIDER_TEST_BINARY)$(filter-out 1,$(RAPID_SEED))$(filter-out RAPID_SEED,$(filter RAPID_%,$(.VARIABLES)))
CACHED   := $(COUNTED) -skip '^Test(Lint|Long|Matrix|Measure|Clone$(CLONE))' $(if $(UNTRACKED),-count=1)

# Other directories are the user's, and may contain Go files.
SOURCE   := $(addprefix ./,checkpoint cluster cmd docs examples nameserver store zonefile)

# The packages whose tests start processes, and the others. Tests mostly wait, so several packages
# run at a time, and the slowest start first.
E2E       := $(addprefix ./cmd/eidertest/,nodes protocol deployment api dnssec migration zones)
BROWSER   := ./cmd/eidertest/browser
PROCESSES := $(E2E) ./cmd/eidertest/... ./cmd/eider-chaos/... ./cmd/eider-bench/... ./cmd/eider-conformance ./cmd/internal/modeltest
UNITS      = ./cmd/eider ./nameserver/signer ./nameserver/secondary ./cluster/api ./nameserver \
	$(filter-out $(shell $(GO) list -find $(PROCESSES)),$(shell $(GO) list -find $(SOURCE:=/...)))

# make test has the unit tests of DNS, the store, zone files, Raft and input lines. Compiling tests takes as long as running them,
# so it leaves those of the commands, the HTTP API and the administration to test-periphery.
CORE_UNITS := ./nameserver/secondary ./nameserver/signer ./cluster/internal/consensus ./store/... ./nameserver/... ./zonefile/... \
	./checkpoint $(addprefix ./cluster/,batch config console datadir internal/simulation port raftlog/... replication zoneload)
PERIPHERY   = $(filter-out $(shell $(GO) list -find $(CORE_UNITS)),$(shell $(GO) list -find $(UNITS)))

# The race detector has nothing to find in a package whose code and tests neither start goroutines nor synchronize.
SEQUENTIAL = $(shell $(GO) list -find -f '{{.ImportPath}} {{.Dir}}' ./... | while read -r package dir; do \
	grep -qsE '^\s*go |\.Go\b|\bchan\b|"sync|synctest|\.Parallel\b|/store"' "$$dir"/*.go || echo $$package; done)
RACE_UNITS = $(filter-out $(SEQUENTIAL),$(UNITS))
RACE_TESTS = Raced|CoreRaced

# The prefix of its name selects a test for a target; docs/project/development.md lists the prefixes.
# $(call tests,Core) runs TestCore..., and links only the packages that have such a test.
packages_with = $(sort $(dir $(shell grep -rlE --include='*_test.go' '^func $1' $(SOURCE))))
tests         = -run '^Test($1)' $(call packages_with,Test($1))

.PHONY: build run cluster demo docs clean help help-all go-version test test-all test-rest test-long test-browser race race-build
.PHONY: test-tour race-core race-core-build
.PHONY: test-periphery test-processes test-extended test-user skips quick check fmt vet lint pages apidiff cross
.DEFAULT_GOAL := build

# A Go that can download the required release reports that one.
go-version:
	@need=$$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' go.mod); \
	have=$$(export GOFLAGS=; { $(GO) version || GOTOOLCHAIN=local $(GO) version; } 2>/dev/null | sed -n 's/.* go1\.\([0-9]*\).*/\1/p'); \
	[ "$${have:-0}" -ge "$$need" ] || { \
	  echo "Eider needs Go 1.$$need or later$${have:+, not 1.$$have}; install it from https://go.dev/dl/ and add it to PATH." >&2; exit 1; }

build: go-version ## build bin/eider, a static binary
	@test -e $(BIN)/eider || echo "Building $(BIN)/eider." \
		"The first build downloads and compiles all dependencies, which takes one to five minutes."
	@mkdir -p $(BIN)
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/eider ./cmd/eider

run: build ## start three nodes on loopback, and read ADD and REMOVE lines (Ctrl-C stops them)
	@sh examples/run.sh $(BIN)/eider

cluster: run ## the same as run

demo: build ## show in 30 s what happens when nodes fail
	@sh examples/demo.sh $(BIN)/eider

docs: ## regenerate the reference of commands, jobs and metrics in docs/ from the program
	$(GO) test -run 'Test(Commands|Jobs)Page' ./cmd/eider -update
	$(GO) test -run TestMetricsPage ./cluster/admin/metrics -update

test: build ## the core: unit tests, golden zones and end-to-end tests; two to five minutes
	@echo "Running the core tests: two to five minutes on two cores." \
		"make test-all runs more."
	@$(CACHED) -short -p 6 -timeout 15m $(CORE_UNITS) $(call packages_with,TestCore)

test-all: test test-rest simulate ## make test, the simulation and all other unit and end-to-end tests, also with other name servers

# With make -k, a failure in one of these does not hide those in the others.
test-rest: test-periphery test-processes test-extended

test-periphery: go-version ## the unit tests that make test omits: commands, HTTP API and administration
	@$(CACHED) -short -p 4 -timeout 15m $(PERIPHERY)

test-processes:
	$(TEST) -timeout 30m -p 2 -parallel 4 -run . -skip '^TestLong' $(PROCESSES)

test-extended:
	$(TEST) -timeout 15m -p 4 $(call tests,Matrix|Extended)

test-long: ## fault injection, wrong clocks, mixed releases, damaged data directories
	$(TEST) -timeout 30m -p 2 -parallel 5 $(filter-out $(BROWSER)/,$(call tests,Long))

test-browser: $(BIN)/node_modules ## the web interface in Chromium
	$(TEST) -timeout 90m -parallel 3 -run '^TestLong' $(BROWSER)

test-tour: $(BIN)/node_modules ## the test of test-browser that visits every page and dialog
	$(TEST) -timeout 30m -run '^TestLongTour$$' $(BROWSER)

test-user: ## make test test-periphery with the newest Go, as an ordinary user with unusual settings; needs root
	.ci/other-host

# By default, the race detector delays each exit by a second, and the tests start hundreds of commands.
RACE := CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 suppressions='$(CURDIR)/.ci/known-races.txt' $$GORACE" $(TEST) -race

race: ## unit tests and some end-to-end tests with the race detector
race-core: ## the same for the tests of make test

race race-core:
	@$(RACE) -short -p 3 -timeout 45m -skip '^Test(Unraced|Long)' $(RACE_UNITS)
	$(RACE) -p 2 -parallel 4 -timeout 10m $(call tests,$(RACE_TESTS))

# These fill the build cache for the targets above.
race-build race-core-build:
	@CGO_ENABLED=1 $(GO) list -race -test -export $(RACE_UNITS) $(call packages_with,Test($(RACE_TESTS))) >/dev/null

race-core race-core-build: UNITS = $(shell $(GO) list -find $(CORE_UNITS))
race-core race-core-build: RACE_TESTS = CoreRaced

skips: ## fail if the runs with RESULTS=FILE skipped a test that .ci/skips.txt does not list
	$(TESTLOG) check .ci/skips.txt

# Packages with uncommitted changes, or with changes that are not in main.
CHANGED   = $(shell git diff --name-only --diff-filter=d $$(git merge-base HEAD main 2>/dev/null || echo HEAD) -- '*.go' | \
	xargs -r -n1 dirname | sort -u | sed 's,^,./,')

quick: build ## vet, lint of changed packages, and unit tests
	$(GO) vet ./...
	-@[ -z "$(CHANGED)" ] || $(MAKE) -s $(BIN)/golangci-lint
	@changed="$(CHANGED)"; if [ -n "$$changed" ] && [ -x $(BIN)/golangci-lint ]; then \
	  $(BIN)/golangci-lint run $$changed; fi
	@$(CACHED) -short -timeout 5m $(filter-out %/cmd/eider,$(UNITS))

# The fastest checks run first. SKIP omits targets.
CHECKS := fmt vet cross lint apidiff test-all race fuzz-short test-long test-browser
check: go-version $(filter-out $(SKIP),$(CHECKS)) ## most checks of .ci/run all, one after the other; over an hour

fmt: ## fail if a file is not gofmt-ed
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

vet: ## go vet
	$(GO) vet ./...

lint: $(BIN)/golangci-lint pages ## golangci-lint, pinned; the tests of layout and style; the types of the web interface
	$(BIN)/golangci-lint run ./...
	$(TEST) $(call tests,Lint)

pages: $(BIN)/node_modules $(BIN)/openapi-typescript/node_modules ## check the types and the layout of the web interface's files (needs npm)
	$(GO) run ./cmd/internal/openapi > $(BIN)/openapi.json
	$(BIN)/openapi-typescript/node_modules/.bin/openapi-typescript $(BIN)/openapi.json -o $(BIN)/openapi.d.ts
	$(BIN)/node_modules/.bin/tsc -p cluster/api/web
	$(BIN)/node_modules/.bin/prettier --log-level warn --check 'cluster/api/web/**/*.{js,ts,css}' 'cmd/eider/internal/manual/*.{js,css}'

# The version of a release has no suffix. Only then are new exported names checked, too.
apidiff: $(BIN)/apidiff ## fail if an exported Go identifier of a release was removed or changed
	$(BIN)/apidiff $(if $(findstring -dev,$(SOURCE_VERSION)),,-release) $$(grep -oE '[0-9a-f]{7,}' store/record/releases.go)

cross: ## check the types for systems without a test host; make release links them
	$(GO) run ./cmd/internal/typecheck ./cmd/eider darwin/arm64 freebsd/amd64 windows/amd64

clean: ## remove build results; data directories remain
	rm -rf $(BIN) $(DIST)

DAILY    := build|run|demo|quick|test|test-all|check|test-long|test-browser|race|lint|fuzz-short|docs|help

help: ## list the daily targets; make help-all lists all
	@grep -hE '^($(DAILY)):.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16

help-all: ## all targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 20

include .ci/tools.mk .ci/extended.mk cmd/eider/package/package.mk

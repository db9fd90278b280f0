# Targets need only Go and make. They install other tools in bin/, or say what is missing.

GO       ?= go
BIN      := bin
VERSION  := $(shell git describe --tags --exact-match --dirty 2>/dev/null || \
	sed -n 's/^const sourceVersion = "\(.*\)"/\1/p' cmd/eider/internal/buildinfo/buildinfo.go)
COMMIT   := $(shell git describe --always --dirty --exclude '*' --abbrev=12 2>/dev/null || echo unknown)
DATE     := $(shell git log -1 --format=%cI 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# Tests and packages use the same static binary; only the race detector needs a C compiler.
export CGO_ENABLED := 0

# Property tests use a fixed seed; 0 selects a random one.
export RAPID_SEED ?= 1

# Go needs a writable build cache. If the home directory is read-only, the cache goes to bin/.
ifeq ($(shell d="$$($(GO) env GOCACHE)"; [ "$$d" != off ] && mkdir -p "$$d" 2>/dev/null && [ -w "$$d" ] && echo writable),)
export GOCACHE := $(abspath $(BIN))/go-cache
endif

# make quick and make check run vet, so go test does not repeat it. With RESULTS=FILE, the outcome of
# each test is appended to that file, for make skips.
TESTLOG  := $(GO) run ./cmd/internal/testlog $(RESULTS)
TEST     := $(if $(RESULTS),$(TESTLOG) run $(GO) test -json,$(GO) test) -vet=off

# Pinned tools; they are not in go.mod.
LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
BENCHSTAT := golang.org/x/perf/cmd/benchstat@latest
EXTERNAL_DNS := v0.20.0

FUZZTIME ?= 60s
FUZZ     := $(shell grep -rl --include='*_test.go' '^func Fuzz' . 2>/dev/null | xargs -n1 dirname 2>/dev/null | sort -u)

.PHONY: apidiff quick docs pages test-long test-all test-signed help-all clients secondaries damage conformance
.PHONY: conformance-short build run demo test check fmt vet lint race fuzz fuzz-short chaos chaos-mutants bench
.PHONY: overload bench-go bench-compare cluster cross clean help test-rest test-browser measure skips race-build fuzz-build
.DEFAULT_GOAL := build
DAILY    := build|run|demo|quick|test|test-all|check|test-long|test-browser|race|lint|fuzz-short|docs|help

# Unlike releases, this build omits -trimpath, so that tests can reuse the compiled packages.
build: ## build bin/eider, a static binary
	@test -e $(BIN)/eider || echo "Building $(BIN)/eider." \
		"The first build downloads and compiles all dependencies, which takes one to three minutes."
	@mkdir -p $(BIN)
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/eider ./cmd/eider

run: build ## start three nodes on loopback, and read ADD and REMOVE lines (Ctrl-C stops them)
	@sh examples/run.sh $(BIN)/eider

cluster: run ## the same as run

FOLDERS  ?= 1000
DAMAGESEED ?= 1

damage: ## start nodes with FOLDERS (1000) damaged data directories, chosen by DAMAGESEED
	$(GO) test -run TestLongDamagedDataDirs -v -parallel 6 -timeout 0 ./cmd/eidertest/nodes -folders $(FOLDERS) -folder-clusters 6 \
		-folder-seed $(DAMAGESEED)

SECONDARIES ?= 10m

secondaries: ## test NSD, Knot, BIND and PowerDNS as secondaries for SECONDARIES (10m) while leaders fail
	$(GO) test -run 'TestLongSecondaries$$' -v -timeout 0 ./cmd/eidertest/protocol -secondaries $(SECONDARIES)

demo: build ## show in 30 s what happens when nodes fail
	@sh examples/demo.sh $(BIN)/eider

docs: ## regenerate the command and metric reference in docs/ from the program
	$(GO) test -count 1 -run TestCommandsPage ./cmd/eider -update
	$(GO) test -count 1 -run TestMetricsPage ./cluster/admin/metrics -update

# Packages with uncommitted changes, or with changes that are not in main.
CHANGED   = $(shell git diff --name-only --diff-filter=d $$(git merge-base HEAD main 2>/dev/null || echo HEAD) -- '*.go' | \
	xargs -r -n1 dirname | sort -u | sed 's,^,./,')

quick: build ## vet, lint of changed packages, and unit tests
	$(GO) vet ./...
	@changed="$(CHANGED)"; if [ -n "$$changed" ] && $(MAKE) -s $(BIN)/golangci-lint; then \
	  $(BIN)/golangci-lint run --disable govet $$changed; fi
	$(TEST) -short -timeout 5m $$($(GO) list ./... | grep -vE '$(PROCESSES)|cmd/eider$$')

# Joins words to a regular expression.
alternatives = $(subst $() ,|,$(strip $1))

# The end-to-end tests of make test: start, write at any node, kill, restart, transfer, sign.
CORE     := $(call alternatives,LegacyInterface ChangeAtEveryNode KillTwoOfThree KillAllInTheMiddle WipedAndLaggingNodes \
	HistoryIsLinearizable TransferAfterUpdate SecondaryFollowsPrimary ZoneStaysSigned BackupAndRestore \
	NativeAPI)

# Returns the packages whose tests contain a text.
packages_with = $(shell grep -rlF --include='*_test.go' '$1' . | xargs -n1 dirname | sort -u)

# The directories of end-to-end tests, the slowest first, and those of them with tests that match an expression.
E2E      := $(addprefix ./cmd/eidertest/,nodes protocol deployment api dnssec migration zones)
e2e_with = $(foreach dir,$(E2E),$(if $(shell grep -lE '^func \w*($1)' $(dir)/*_test.go),$(dir)))

# Many unit tests mostly wait, so several packages run at a time, and the slowest start first.
SLOWEST  := ./cmd/eider ./nameserver/signer ./nameserver/secondary ./cluster ./cluster/api ./nameserver
UNITS    = $(SLOWEST) $$($(GO) list ./... | grep -vE '$(PROCESSES)')

test: ## unit tests, golden zones and core end-to-end tests; three to four minutes
	@echo "Running the unit tests and the core end-to-end tests: three to four minutes on two cores, once they are compiled." \
		"make test-all runs more."
	$(TEST) -short -p 6 -timeout 15m $(UNITS)
	$(TEST) -p 6 -timeout 15m -run '^Test($(CORE))$$' $(call e2e_with,$(CORE))

test-all: test test-rest ## make test and all other end-to-end tests, also with other name servers

# The files of the unit tests that make test omits or shortens, and their tests except those of other targets.
SHORTENED = $(shell grep -rlE --include='*_test.go' 'testing\.Short\(\)|startRemoteCluster\(t\)' . | grep -vE '$(PROCESSES)')
FULL      = $(filter-out TestLong% TestMeasure%,$(shell grep -ohE '\bTest[A-Z]\w+' $(SHORTENED)))

test-rest:
	$(TEST) -timeout 30m -p 2 -parallel 4 $(E2E) $$($(GO) list ./... | grep -E '$(PROCESSES)')
	$(TEST) -timeout 15m -run '^TestMatrix|^($(call alternatives,$(FULL)))$$' $(call e2e_with,TestMatrix) $(sort $(dir $(SHORTENED)))

BROWSER  := ./cmd/eidertest/browser

# The slowest packages start first.
test-long: ## fault injection, wrong clocks, mixed releases, damaged data directories
	$(TEST) -timeout 30m -p 2 -parallel 5 -run '^TestLong' ./cmd/eider-chaos $(call e2e_with,TestLong) \
		$(filter-out $(BROWSER),$(call packages_with,eidertest.Long(t)))

test-browser: $(BIN)/node_modules ## the web interface in Chromium
	$(TEST) -timeout 30m -parallel 3 -run '^TestLong' $(BROWSER)

measure: ## the tests that check a time or a size, one at a time; they need an idle host
	$(TEST) -count 1 -v -timeout 1h -p 1 -parallel 1 -run '^TestMeasure' $(call packages_with,eidertest.Measurement(t))

skips: ## fail if the runs with RESULTS=FILE skipped a test that .ci/skips.txt does not list
	$(TESTLOG) check .ci/skips.txt

test-signed: ## the end-to-end tests with every zone signed
	EIDER_TEST_DNSSEC=1 $(TEST) -timeout 30m -p 2 -parallel 4 $(E2E)

# The fastest checks run first. SKIP omits targets.
CHECKS := fmt vet cross lint apidiff test-all race fuzz-short test-long test-browser
check: $(filter-out $(SKIP),$(CHECKS)) ## the checks of CI, one after the other; over an hour

fmt: ## fail if a file is not gofmt-ed
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

vet: ## go vet
	$(GO) vet ./...

lint: $(BIN)/golangci-lint pages ## golangci-lint, pinned; and the types of the web interface
	$(BIN)/golangci-lint run ./...

pages: $(BIN)/node_modules ## check the types and the layout of the web interface's files (needs npm)
	$(BIN)/node_modules/.bin/tsc -p cluster/api/web
	$(BIN)/node_modules/.bin/prettier --log-level warn --check 'cluster/api/web/ui/*.{js,css}'

RELEASES  = $(shell grep '^var releases = ' store/record/feature.go | grep -oE '[0-9a-f]{7,}')

apidiff: $(BIN)/apidiff ## fail if an exported Go identifier of a release was removed or changed
	$(BIN)/apidiff $(RELEASES)

$(BIN)/apidiff: $(wildcard .ci/apidiff/*)
	$(GO) build -C .ci/apidiff -o $(abspath $@) .

# Type checker, formatter and accessibility checker for the web interface.
$(BIN)/node_modules:
	@mkdir -p $(BIN)
	npm install --no-audit --no-fund --silent --prefix $(BIN) typescript@7.1.2 prettier@3.10.3 axe-core@4.14.1

$(BIN)/golangci-lint:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install $(LINT)

# End-to-end tests are several times slower with the race detector. RACED selects those that together
# cover all components of a node.
PROCESSES := cmd/eider-chaos|cmd/eider-conformance$$|cmd/eider-bench|cmd/eidertest|cmd/internal/modeltest
RACED     := $(call alternatives,HistoryIsLinearizable KillAllInTheMiddle TLSKillsAndRotation TestNsupdate KeyAndACLCommands \
	CatalogConsumer SecondaryExpires TransferInOverTLS RemoteOperators RollbackOfManyChanges BackupAndRestore \
	GarbageOnEveryInput LeftBehindNodeDiscardsDivergentState QueriesDuringReloads KerberosContextWorks)

# These unit tests check sizes, sequential algorithms or the source. They take minutes with the race detector.
UNRACED   := $(call alternatives,LargeImport CompletionRunsNoCommand WorldDatabaseFits PlanRestore DiffOfLargeTrees MemoryOfAName \
	IXFRWithLongJournal LargeLoadEqualsSeparateOps NoHiddenAssignments LinesAreShort CommandsInMessages \
	OnlyPackageSuggestFillsCommands ManualListsEveryWarningAndError)

# Fills the build cache for make race.
race-build:
	CGO_ENABLED=1 $(GO) list -race -test -export $(UNITS) $(call e2e_with,$(RACED)) >/dev/null

# By default, the race detector delays each exit by a second, and the tests start hundreds of commands.
race: ## unit tests and some end-to-end tests with the race detector
	CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(TEST) -race -short -p 3 -timeout 20m -skip '^Test($(UNRACED))$$' $(UNITS)
	CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(TEST) -race -p 2 -parallel 4 -timeout 10m -run '$(RACED)' \
		$(call e2e_with,$(RACED))

cross: ## build for systems without a test host
	GOOS=darwin GOARCH=arm64 $(GO) build -o /dev/null ./cmd/eider
	GOOS=freebsd GOARCH=amd64 $(GO) build -o /dev/null ./cmd/eider
	GOOS=windows GOARCH=amd64 $(GO) build -o /dev/null ./cmd/eider

# Fuzz targets that open a store for each input, and their duration.
SLOWFUZZ := FuzzBodies
SLOWTIME ?= $(FUZZTIME)

# Each package is linked once for all of its targets.
fuzz-build:
	@set -e; for dir in $(FUZZ); do $(GO) test -vet=off -ldflags '-s -w' -c -fuzz . -o $(BIN)/fuzz/$$dir.test $$dir; done

fuzz: fuzz-build ## every fuzz target for FUZZTIME (60s)
	@set -e; for dir in $(FUZZ); do \
	  for f in $$(grep -ho '^func Fuzz[A-Za-z0-9_]*' $$dir/*_test.go | sed 's/^func //' | sort -u); do \
	    time=$(FUZZTIME); case " $(SLOWFUZZ) " in *" $$f "*) time=$(SLOWTIME);; esac; \
	    echo "== $$dir $$f"; (cd $$dir && $(abspath $(BIN))/fuzz/$$dir.test -test.run '^$$' -test.fuzz "^$$f$$" \
	      -test.fuzztime $$time -test.fuzzminimizetime 100x -test.fuzzcachedir $(abspath $(BIN))/fuzz/$$dir.corpus); \
	  done; \
	done

# The limit is a count, since Go's fuzzer sometimes fails with "context deadline exceeded" at a time limit.
fuzz-short: ## every fuzz target, 5,000 inputs each; slow ones 200
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x SLOWTIME=200x

CHAOS ?= 3m
MUTANT ?= 60s

# The harness builds the product itself: a node repairs its data only if the instrumented build has the same version.
chaos: ## run clusters under random faults for CHAOS (3m); SEED=n repeats a schedule
	$(GO) run ./cmd/eider-chaos -duration $(CHAOS) -seed $(or $(SEED),0)

chaos-mutants: ## inject known bugs, one at a time; every run must fail
	@set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	$(GO) build -o $$dir/eider-chaos ./cmd/eider-chaos; \
	for m in $$($$dir/eider-chaos -kinds | sed -n 's/^-mutant \([a-z-]*\) .*/\1/p'); do \
	  echo "== $$m"; \
	  $$dir/eider-chaos -dir $$dir/$$m -mutant $$m -nodes 3 -duration $(MUTANT) -seed $(or $(SEED),0) > $$dir/out || \
	    { cat $$dir/out; exit 1; }; \
	  tail -1 $$dir/out; rm -rf $$dir/$$m; \
	done

bench: build ## run all benchmarks, with NSD, Knot, BIND and PowerDNS for comparison; about 45 minutes
	$(GO) run ./cmd/eider-bench -eider $(BIN)/eider

overload: build ## flood three nodes for two minutes while another client sends queries
	$(GO) run ./cmd/eider-bench -eider $(BIN)/eider -only overload

conformance: build ## compare Eider, NSD, Knot and BIND on 300,000 random queries for 3,000 zones (5 to 10 min)
	$(GO) run ./cmd/eider-conformance -eider $(BIN)/eider -v $(CONFORMANCE)

conformance-short: build ## the same with 200 zones and 8,000 queries, under a minute
	$(GO) run ./cmd/eider-conformance -eider $(BIN)/eider -zones 200 -questions 8000 -batch 100 $(CONFORMANCE)

bench-go: ## run the Go benchmarks ten times
	$(GO) test -run '^$$' -bench . -benchmem -count 10 ./store/... ./nameserver/... ./zonefile/... ./cluster/...

ROUNDS    ?= 6
BENCHTIME ?= 200ms
# Zones of a million names take minutes to fill in each round; only make bench-go runs them.
BENCHSKIP ?= /=[12]000000|//=[12]000000

# The versions alternate, so that other load on the host affects both.
bench-compare: $(BIN)/benchstat ## compare the Go benchmarks with BASE=ref, alternating for ROUNDS (6) rounds; about ten minutes
	@test -n "$(BASE)" || { echo "bench-compare: BASE is missing; usage: make bench-compare BASE=ref"; exit 2; }
	@set -e; tmp=$$(mktemp -d); git worktree add -q --detach $$tmp/base $(BASE); \
	trap 'git worktree remove --force '$$tmp'/base; rm -rf '$$tmp EXIT; \
	benched() { grep -rl --include='*_test.go' '^func Benchmark' store nameserver zonefile cluster | xargs -n1 dirname | sort -u; }; \
	make_them() { (cd $$1; for p in $$(benched); do $(GO) test -c -o $$2/$$p/bench ./$$p; done); }; \
	run_them() { (cd $$1; for p in $$(benched); do (cd $$p; $$2/$$p/bench -test.run '^$$' -test.bench . -test.skip '$(BENCHSKIP)' \
		-test.benchmem -test.benchtime $(BENCHTIME)); done) >> $$2.txt; }; \
	make_them $$tmp/base $$tmp/old; make_them . $$tmp/new; \
	for round in $$(seq $(ROUNDS)); do run_them $$tmp/base $$tmp/old; run_them . $$tmp/new; done; \
	$(abspath $(BIN))/benchstat -ignore pkg $$tmp/old.txt $$tmp/new.txt

$(BIN)/benchstat:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install $(BENCHSTAT)

# Programs for tests that Debian does not package.
clients: $(BIN)/pebble $(BIN)/external-dns ## build an ACME server and external-dns for their tests (some minutes, 1 GB of modules)

$(BIN)/pebble:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install github.com/letsencrypt/pebble/v2/cmd/pebble@v2.10.1

$(BIN)/external-dns:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install sigs.k8s.io/external-dns@$(EXTERNAL_DNS)

clean: ## remove build results; data directories remain
	rm -rf $(BIN) $(DIST)

help: ## list the daily targets; make help-all lists all
	@grep -hE '^($(DAILY)):.*## ' Makefile | sed 's/:.*## /\t/' | expand -t 16

help-all: ## all targets
	@grep -hE '^[a-z-]+:.*## ' Makefile cmd/eider/package/*.mk | sed 's/:.*## /\t/' | expand -t 20

include cmd/eider/package/package.mk

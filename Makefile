# Everything here needs Go and make alone; what else a target needs it installs
# itself under bin/ or says so.

GO       ?= go
BIN      := bin
VERSION  := $(shell git describe --tags --exact-match --dirty 2>/dev/null || sed -n 's/^const sourceVersion = "\(.*\)"/\1/p' cmd/eider/version.go)
COMMIT   := $(shell git describe --always --dirty --exclude '*' --abbrev=12 2>/dev/null || echo unknown)
DATE     := $(shell git log -1 --format=%cI 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# One static file, in tests as in packages; only the race detector needs a C compiler.
export CGO_ENABLED := 0

# What tests draw at random is the same each time; 0 draws anew.
export RAPID_SEED ?= 1

# make quick and make check run vet; go test would have a part of it look once more.
TEST     := $(GO) test -vet=off

# Pinned tools; they are not in go.mod.
LINT     := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
BENCHSTAT := golang.org/x/perf/cmd/benchstat@latest
EXTERNAL_DNS := v0.20.0

FUZZTIME ?= 60s
FUZZ     := $(shell grep -rl --include='*_test.go' '^func Fuzz' . 2>/dev/null | xargs -n1 dirname 2>/dev/null | sort -u)

.PHONY: quick docs pages test-long test-all test-signed help-all clients secondaries damage conformance conformance-short build run demo test check fmt vet lint race fuzz fuzz-short chaos chaos-mutants bench overload bench-go bench-compare cluster cross clean help
.DEFAULT_GOAL := build
DAILY    := build|run|demo|quick|test|check|test-long|race|lint|fuzz-short|docs|help

# Of packages compiled as tests have them: -trimpath, which releases have, would compile all of them twice.
build: ## build bin/eider, one static file
	@mkdir -p $(BIN)
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/eider ./cmd/eider

run: build ## start three nodes on loopback and take ADD and REMOVE lines (Ctrl-C ends all)
	@sh examples/run.sh $(BIN)/eider

cluster: run ## the same as run

FOLDERS  ?= 1000
DAMAGESEED ?= 1

damage: ## start FOLDERS (1000) damaged data folders, drawn from DAMAGESEED, against running clusters
	$(GO) test -run TestLongDamagedDataDirs -v -parallel 6 -timeout 0 ./cmd/eidertest -folders $(FOLDERS) -folder-clusters 6 -folder-seed $(DAMAGESEED)

SECONDARIES ?= 10m

secondaries: ## NSD, Knot, BIND and PowerDNS as secondaries for SECONDARIES (10m) while zones change and leaders die
	$(GO) test -run 'TestLongSecondaries$$' -v -timeout 0 ./cmd/eidertest -secondaries $(SECONDARIES)

demo: build ## a story of three nodes that tells itself, in under 30 s
	@sh examples/demo.sh $(BIN)/eider

docs: ## regenerate the command and metric reference in docs/ from the program
	$(GO) test -count 1 -run TestCommandsPage ./cmd/eider -update
	$(GO) test -count 1 -run TestMetricsPage ./cluster/admin/metrics -update

# Of a change: what is not committed, and on a branch all that is not in main.
CHANGED   = $(shell git diff --name-only --diff-filter=d $$(git merge-base HEAD main 2>/dev/null || echo HEAD) -- '*.go' | xargs -r -n1 dirname | sort -u | sed 's,^,./,')

quick: build ## what one runs while writing: vet, the linter on what changed, tests within one process; three minutes
	$(GO) vet ./...
	@changed="$(CHANGED)"; if [ -n "$$changed" ] && $(MAKE) -s $(BIN)/golangci-lint; then $(BIN)/golangci-lint run --disable govet $$changed; fi
	$(TEST) -short -timeout 5m $$($(GO) list ./... | grep -vE '$(PROCESSES)|cmd/eider$$')

test: ## all tests but the long ones, through the real binary too: seven minutes
	$(TEST) -timeout 20m ./...

# Tests named TestLong... flood, measure or last. They want the machine for themselves: one package
# after the other.
LONG     := $(shell grep -rl --include='*_test.go' 'eidertest\.Long(t)' . 2>/dev/null | xargs -n1 dirname 2>/dev/null | sort -u)

test-long: ## the long ones: floods, chaos, damaged folders, other servers; about ten minutes
	$(TEST) -timeout 30m -p 1 -run '^TestLong' $(LONG)

test-all: ## zones of every kind transferred to and from BIND, Knot, NSD and PowerDNS; about two minutes
	$(TEST) -timeout 15m -run '^TestMatrix' ./cmd/eidertest

test-signed: ## the tests through the real binary once more, with every zone signed
	EIDER_TEST_DNSSEC=1 $(TEST) -timeout 30m ./cmd/eidertest

# What CI runs, what fails soonest first. SKIP leaves some out.
check: $(filter-out $(SKIP),fmt vet cross lint test test-all race fuzz-short test-long) ## all that CI runs, what fails soonest first; 25 minutes

fmt: ## fail if a file is not gofmt-ed
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

vet: ## go vet
	$(GO) vet ./...

lint: $(BIN)/golangci-lint pages ## golangci-lint, pinned; and the types of the web interface
	$(BIN)/golangci-lint run ./...

pages: ## check the types of the web interface's modules
	@if $(MAKE) -s $(BIN)/node_modules; then $(BIN)/node_modules/.bin/tsc -p cluster/api/web; else echo "pages: npm or a package is missing; types are not checked"; fi

# What checks the web interface and is no part of it: a type checker, and one for accessibility.
$(BIN)/node_modules:
	@mkdir -p $(BIN)
	npm install --no-audit --no-fund --silent --prefix $(BIN) typescript@7.1.2 axe-core@4.14.1

$(BIN)/golangci-lint:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install $(LINT)

# Tests through the binary take several times as long with the race detector; of them run those that
# between them go all ways through a node.
PROCESSES := cmd/eider-chaos|cmd/eider-conformance$$|cmd/eider-bench|cmd/eidertest
RACED     := HistoryIsLinearizable|KillAllInTheMiddle|TLSKillsAndRotation|TestNsupdate|KeyAndACLCommands|CatalogConsumer|SecondaryExpires|TransferInOverTLS|RemoteOperators|RollbackOfManyChanges|BackupAndRestore|GarbageOnEveryInput|LeftBehindNodeDiscardsDivergentState|QueriesDuringReloads

# A process with the race detector sleeps for a second before it exits, in case that what still
# runs then has a race. The tests start hundreds of commands, each of which would take that second.
race: ## tests with the race detector: all within one process, and some through the binary
	CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(TEST) -race -short -timeout 10m $$($(GO) list ./... | grep -vE '$(PROCESSES)')
	CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(TEST) -race -timeout 10m -run '$(RACED)' ./cmd/eidertest

cross: ## build for the systems there is no test machine for
	GOOS=darwin GOARCH=arm64 $(GO) build -o /dev/null ./cmd/eider
	GOOS=freebsd GOARCH=amd64 $(GO) build -o /dev/null ./cmd/eider
	GOOS=windows GOARCH=amd64 $(GO) build -o /dev/null ./cmd/eider

# Targets that open a store for each input, and what they get.
SLOWFUZZ := FuzzBodies
SLOWTIME ?= $(FUZZTIME)

fuzz: ## every fuzz target for FUZZTIME (60s)
	@set -e; for dir in $(FUZZ); do \
	  for f in $$(grep -ho '^func Fuzz[A-Za-z0-9_]*' $$dir/*_test.go | sed 's/^func //' | sort -u); do \
	    time=$(FUZZTIME); case " $(SLOWFUZZ) " in *" $$f "*) time=$(SLOWTIME);; esac; \
	    echo "== $$dir $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $$time -fuzzminimizetime 100x $$dir; \
	  done; \
	done

# By count: a time that is over in the middle of an input makes Go's fuzzer fail
# now and then, with "context deadline exceeded" and nothing found.
fuzz-short: ## every fuzz target, 5,000 inputs each; slow ones 200
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x SLOWTIME=200x

CHAOS ?= 3m
MUTANT ?= 60s

chaos: build ## real clusters under faults for CHAOS (3m), every change accounted for; SEED=n repeats a schedule
	$(GO) run ./cmd/eider-chaos -eider $(BIN)/eider -duration $(CHAOS) -seed $(or $(SEED),0)

chaos-mutants: ## break the nodes on purpose, one way after another: every run must be red
	@set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	$(GO) build -o $$dir/eider-chaos ./cmd/eider-chaos; \
	for m in $$($$dir/eider-chaos -kinds | sed -n 's/^-mutant \([a-z-]*\) .*/\1/p'); do \
	  echo "== $$m"; \
	  $$dir/eider-chaos -dir $$dir/$$m -mutant $$m -nodes 3 -duration $(MUTANT) -seed $(or $(SEED),0) > $$dir/out || { cat $$dir/out; exit 1; }; \
	  tail -1 $$dir/out; rm -rf $$dir/$$m; \
	done

bench: build ## run all benchmarks, with NSD, Knot, BIND and PowerDNS for comparison; half an hour
	$(GO) run ./cmd/eider-bench -eider $(BIN)/eider

overload: build ## attack three nodes for two minutes while another client asks
	$(GO) run ./cmd/eider-bench -eider $(BIN)/eider -only overload

conformance: build ## ask Eider, NSD, Knot and BIND 300,000 random questions about 3,000 random zones (5 to 10 min)
	$(GO) run ./cmd/eider-conformance -eider $(BIN)/eider -v $(CONFORMANCE)

conformance-short: build ## the same with 200 zones and 8,000 questions, under a minute
	$(GO) run ./cmd/eider-conformance -eider $(BIN)/eider -zones 200 -questions 8000 -batch 100 $(CONFORMANCE)

bench-go: ## the benchmarks of single functions, ten runs
	$(GO) test -run '^$$' -bench . -benchmem -count 10 ./store/... ./nameserver/... ./zonefile/... ./cluster/...

ROUNDS    ?= 6
BENCHTIME ?= 200ms
# Zones of a million names take minutes to fill, each time: make bench-go has them.
BENCHSKIP ?= /=[12]000000|//=[12]000000

# One after the other in turn, so that what else the machine does meets both.
bench-compare: $(BIN)/benchstat ## the same beside those of BASE=ref, in turn, ROUNDS (6) times; some ten minutes
	@test -n "$(BASE)" || { echo "bench-compare: say what to compare with: make bench-compare BASE=ref"; exit 2; }
	@set -e; tmp=$$(mktemp -d); git worktree add -q --detach $$tmp/base $(BASE); \
	trap 'git worktree remove --force '$$tmp'/base; rm -rf '$$tmp EXIT; \
	benched() { grep -rl --include='*_test.go' '^func Benchmark' store nameserver zonefile cluster | xargs -n1 dirname | sort -u; }; \
	make_them() { (cd $$1; for p in $$(benched); do $(GO) test -c -o $$2/$$p/bench ./$$p; done); }; \
	run_them() { (cd $$1; for p in $$(benched); do (cd $$p; $$2/$$p/bench -test.run '^$$' -test.bench . -test.skip '$(BENCHSKIP)' -test.benchmem -test.benchtime $(BENCHTIME)); done) >> $$2.txt; }; \
	make_them $$tmp/base $$tmp/old; make_them . $$tmp/new; \
	for round in $$(seq $(ROUNDS)); do run_them $$tmp/base $$tmp/old; run_them . $$tmp/new; done; \
	$(abspath $(BIN))/benchstat -ignore pkg $$tmp/old.txt $$tmp/new.txt

$(BIN)/benchstat:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install $(BENCHSTAT)

# Programs that tests point at a node and that Debian does not have; lego's module takes
# no `go install`, so it is built as a requirement of an empty one.
clients: $(BIN)/pebble $(BIN)/lego $(BIN)/external-dns ## build ACME and Kubernetes clients for their tests (some minutes, 1 GB of modules)

$(BIN)/pebble:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install github.com/letsencrypt/pebble/v2/cmd/pebble@v2.10.1

$(BIN)/external-dns:
	@mkdir -p $(BIN)
	GOBIN=$(abspath $(BIN)) $(GO) install sigs.k8s.io/external-dns@$(EXTERNAL_DNS)

$(BIN)/lego:
	@mkdir -p $(BIN)
	@set -e; tmp=$$(mktemp -d); printf 'module clients\n\ngo 1.26\n\nrequire github.com/go-acme/lego/v4 v4.26.0\n' > $$tmp/go.mod; \
	(cd $$tmp && GOFLAGS=-mod=mod $(GO) build -o $(abspath $(BIN))/lego github.com/go-acme/lego/v4/cmd/lego); rm -rf $$tmp

clean: ## remove what was built; data folders stay
	rm -rf $(BIN) $(DIST)

help: ## what one runs daily; make help-all lists the rest
	@grep -hE '^($(DAILY)):.*## ' Makefile | sed 's/:.*## /\t/' | expand -t 16

help-all: ## all targets
	@grep -hE '^[a-z-]+:.*## ' Makefile cmd/eider/package/*.mk | sed 's/:.*## /\t/' | expand -t 20

include cmd/eider/package/package.mk

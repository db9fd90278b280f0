# Fuzzing, fault injection, comparisons and benchmarks. Included by the Makefile.

.PHONY: simulate measure test-signed damage secondaries fuzz-build fuzz fuzz-short chaos chaos-kinds chaos-mutants
.PHONY: bench overload conformance conformance-short bench-go bench-compare

simulate: ## simulate clusters in virtual time; SIMULATE=1h tries further seeds, from SEED (1) on
	$(TEST) -timeout 0 ./cluster/consensus/internal/simulation -duration $(or $(SIMULATE),0) -seed $(or $(SEED),1)

measure: ## the tests that check a time or a size, one at a time; they need an idle host
	$(TEST) -v -timeout 1h -p 1 -parallel 1 $(call tests,Measure)

test-signed: ## the end-to-end tests with every zone signed
	EIDER_TEST_DNSSEC=1 $(TEST) -timeout 45m -p 2 -parallel 4 -run . $(E2E) ./cmd/eidertest/core

FOLDERS  ?= 1000
DAMAGESEED ?= 1

damage: ## start nodes with FOLDERS (1000) damaged data directories, chosen by DAMAGESEED
	$(GO) test -run TestLongDamagedDataDirs -v -parallel 6 -timeout 0 ./cmd/eidertest/nodes -folders $(FOLDERS) -folder-clusters 6 \
		-folder-seed $(DAMAGESEED)

SECONDARIES ?= 10m

secondaries: ## test NSD, Knot, BIND and PowerDNS as secondaries for SECONDARIES (10m) while leaders fail
	$(GO) test -run 'TestLongSecondaries$$' -v -timeout 0 ./cmd/eidertest/protocol -secondaries $(SECONDARIES)

FUZZTIME ?= 60s

# The packages with fuzz targets are divided into SHARES shares, and the number of commits selects one.
SHARES   ?= 1
SHARE     = $(shell git rev-list --count HEAD 2>/dev/null || echo 0)
FUZZ      = $(shell printf '%s\n' $(call packages_with,^func Fuzz) | awk 'NR % $(SHARES) == $(SHARE) % $(SHARES)')

# Fuzz targets that open a store for each input, and their duration.
SLOWFUZZ := FuzzBodies
SLOWTIME ?= $(FUZZTIME)

# Each package is linked once for all of its targets.
fuzz-build:
	@set -e; for dir in $(FUZZ); do $(GO) test -c -fuzz . -o $(BIN)/fuzz/$$dir.test $$dir; done

fuzz: fuzz-build ## every fuzz target for FUZZTIME (60s)
	@set -e; passed=0; for dir in $(FUZZ); do \
	  for f in $$(grep -ho '^func Fuzz[A-Za-z0-9_]*' $$dir/*_test.go | sed 's/^func //' | sort -u); do \
	    time=$(FUZZTIME); case " $(SLOWFUZZ) " in *" $$f "*) time=$(SLOWTIME);; esac; \
	    echo "== $$dir $$f"; (cd $$dir && '$(abspath $(BIN))'/fuzz/$$dir.test -test.run '^$$' -test.fuzz "^$$f$$" \
	      -test.fuzztime $$time -test.fuzzminimizetime 100x -test.fuzzcachedir '$(abspath $(BIN))'/fuzz/$$dir.corpus); \
	    passed=$$((passed + 1)); \
	  done; \
	done; echo "$$passed fuzz targets passed"

# The limit is a count, since Go's fuzzer sometimes fails with "context deadline exceeded" at a time limit.
fuzz-short: ## every fuzz target, 5,000 inputs each; SHARES=8 runs an eighth, which rotates with the commit
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x SLOWTIME=200x

CHAOS ?= 3m
MUTANT ?= 60s

# The harness builds the product itself: a node repairs its data only if the instrumented build has the same version.
chaos: ## run clusters under random faults for CHAOS (3m); SEED=n repeats a schedule
	$(GO) run ./cmd/eider-chaos -duration $(CHAOS) -seed $(or $(SEED),0)

chaos-kinds: ## inject each kind of fault once, then roll keys under faults
	$(GO) run ./cmd/eider-chaos -once -light -nodes 3 -seed $(or $(SEED),0)
	$(GO) run ./cmd/eider-chaos -only dnssec -duration 0 -seed $(or $(SEED),0)

chaos-mutants: ## inject known bugs, one at a time; every run must fail
	@set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	$(GO) build -o $$dir/eider-chaos ./cmd/eider-chaos; \
	for m in $$($$dir/eider-chaos -kinds | sed -n 's/^-mutant \([a-z-]*\) .*/\1/p'); do \
	  echo "== $$m"; \
	  $$dir/eider-chaos -dir $$dir/$$m -mutant $$m -nodes 3 -duration $(MUTANT) -seed $(or $(SEED),0) > $$dir/out || \
	    { cat $$dir/out; exit 1; }; \
	  tail -1 $$dir/out; rm -rf $$dir/$$m; \
	done

bench: build ## run all benchmarks, with gdnsd, NSD, Knot, BIND, PowerDNS and etcd for comparison; over an hour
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
	'$(abspath $(BIN))'/benchstat -ignore pkg $$tmp/old.txt $$tmp/new.txt

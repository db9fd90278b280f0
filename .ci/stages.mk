# The stages of CI, and their targets. .ci/run reads this file, and the Makefile includes it for make check.

FIRST_TIER  := source test rest tour race-core
SECOND_TIER := source test rest long kubernetes browser race user fuzz faults mutants arm64

stage-source     := fmt vet cross lint
stage-test       := test
stage-rest       := bin/nfpm bin/pebble test-rest
stage-tour       := test-tour
stage-race-core  := race-core
stage-long       := bin/nfpm bin/pebble test-long
stage-kubernetes := test-kubernetes
stage-browser    := test-browser
stage-race       := race
stage-user       := test-user
stage-fuzz       := fuzz-short
stage-faults     := chaos-kinds
stage-mutants    := chaos-mutants
stage-arm64      := test-arm64

# make check runs on any host: it omits five stages, and the programs that only some tests need.
CHECKS := $(filter-out bin/%,$(foreach stage,$(filter-out kubernetes user faults mutants arm64,$(SECOND_TIER)),$(stage-$(stage))))

# SKIP names targets. test-all stands for two.
SKIPPED := $(SKIP) $(if $(filter test-all,$(SKIP)),test test-rest)

.PHONY: check

check: go-version $(filter-out $(SKIPPED),$(CHECKS)) ## most of .ci/run all, except the targets in SKIP; over an hour

# make print-FIRST_TIER prints that variable.
print-%:
	@echo $($*)

package main

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// request holds the parameters of a stage.
type request struct {
	bin  string
	seed uint64
	time time.Duration
}

// stage is one kind of test.
type stage struct {
	name   string
	shows  string // what a passing run demonstrates
	share  int    // relative share of the total time
	repeat bool   // repeat with the next seed while there is time
	// inCI lists the tests of `.ci/run all` that together replace the stage.
	inCI []ciTest
	// command returns the words of a shell command, already quoted.
	command        func(r request) []string
	statsLine      *regexp.Regexp // matches output lines with statistics
	missingProgram *regexp.Regexp // matches the message about a missing program
}

// signedStep is the typical duration of one step of the signed-zone run.
const signedStep = 45 * time.Second

// surroundingsSeeds is the number of seeds in one run of the test of the surroundings. They mostly
// wait, so they run at the same time.
const surroundingsSeeds = 4

// testResults matches the results of `go test -v`, including the subtest for each released data
// directory.
var testResults = regexp.MustCompile(`^\s*--- (PASS|FAIL|SKIP): ` +
	`Test([^/]*|ReleasedDataDir/.*)$|^\s+\S+_test\.go:\d+: (\d+ rounds, .*|.*not installed.*)$`)

var stages = []stage{
	{
		name: "conformance", share: 3, repeat: true,
		inCI:  []ciTest{{"long", "TestLongConformance"}},
		shows: "responses to random queries for random zones match those of NSD, Knot and BIND, or the RFCs where these differ",
		command: func(r request) []string {
			return []string{
				"go", "run", "./cmd/eider-conformance", "-eider", r.bin, "-zones", "200", "-questions", "8000",
				"-batch", "100", "-seed", decimal(r.seed),
			}
		},
		statsLine:      regexp.MustCompile(`^(seed|match all|not compared).*`),
		missingProgram: regexp.MustCompile(`no server to compare with: .*`),
	},
	{
		name: "chaos", share: 4,
		inCI: []ciTest{{"long", "TestLongChaos"}, {stage: "faults"}},
		shows: "under crashes, partitions, disk and clock faults no acknowledged change is lost or duplicated, " +
			"nodes converge, and running nodes answer",
		command: func(r request) []string {
			return []string{
				"go", "run", "./cmd/eider-chaos", "-eider", r.bin, "-duration", r.time.Round(time.Second).String(),
				"-seed", decimal(r.seed),
			}
		},
		statsLine: regexp.MustCompile(`^(chaos: seed|  faults|  changes|  lost|  probes).*`),
	},
	{
		name: "damage", share: 2, repeat: true,
		inCI:  []ciTest{{"long", "TestLongDamagedDataDirs"}},
		shows: "a node with damaged files recovers automatically and never answers incorrectly",
		command: func(r request) []string {
			return []string{
				"go", "test", "-count", "1", "-v", "-timeout", "0", "-run", "TestLongDamagedDataDirs",
				"./cmd/eidertest/nodes", "-folders", "18", "-folder-seed", decimal(r.seed),
			}
		},
		statsLine: testResults,
	},
	{
		name: "signed", share: 4,
		inCI:  []ciTest{{"long", "TestLongSignedZones"}, {stage: "faults"}},
		shows: "during key rollovers and leader crashes, validating resolvers accept every response and other tools verify the zone",
		command: func(r request) []string {
			return []string{
				"go", "run", "./cmd/eider-chaos", "-only", "dnssec",
				"-steps", decimal(uint64(max(2, r.time/signedStep))), "-seed", decimal(r.seed),
			}
		},
		statsLine:      regexp.MustCompile(`^(signed zones: seed|  steps|  all resolvers|  transfers|  UPDATEs).*`),
		missingProgram: regexp.MustCompile(`\S+ is not installed`),
	},
	{
		name: "surroundings", share: 3, repeat: true,
		inCI:  []ciTest{{"long", "TestLongSurroundings"}},
		shows: "after random steps of an operator, a validating resolver, BIND and Knot DNS have the zones, or health says what to do",
		command: func(r request) []string {
			return []string{
				`EIDER_TEST_BINARY="$(realpath ` + r.bin + `)"`,
				"go", "test", "-count", "1", "-v", "-timeout", "0", "-run", "TestLongSurroundings", "./cmd/eidertest/surroundings",
				"-seed", decimal(r.seed * surroundingsSeeds), "-seeds", decimal(surroundingsSeeds),
			}
		},
		statsLine: regexp.MustCompile(`^\s+\S+_test\.go:\d+: (seed \d+[:,] .*|.*not installed.*|namespaces are unavailable.*)$`),
	},
	{
		name: "compatibility", share: 1,
		inCI: []ciTest{
			{"rest", "TestReleasedDataDir"},
			{"rest", "TestDowngrade"},
			{"rest", "TestKilledReleasesOpenWhole"},
			{"long", "TestLongRollingUpgrade"},
		},
		shows: "data directories of earlier releases open intact, and a cluster can be upgraded and downgraded under load",
		command: func(request) []string {
			return []string{
				"go", "test", "-count", "1", "-v", "-timeout", "0",
				"-run", "'TestReleasedDataDir|TestKilledReleasesOpenWhole|TestDowngrade|TestLongRollingUpgrade'",
				"./cmd/eidertest/nodes", "./cmd/eider-chaos",
			}
		},
		statsLine: testResults,
	},
	{
		name: "arm64", share: 1,
		shows:          "under qemu-user, the arm64 binary responds like NSD, Knot and BIND",
		command:        func(r request) []string { return []string{"make", "test-arm64", "SEED=" + decimal(r.seed)} },
		statsLine:      regexp.MustCompile(`^(seed|match all|not compared).*`),
		missingProgram: regexp.MustCompile(`qemu-aarch64 is not installed|no server to compare with: .*`),
	},
	{
		name: "fuzz", share: 1,
		inCI:      []ciTest{{stage: "fuzz"}},
		shows:     "no fuzz target fails on thousands of new inputs",
		command:   func(request) []string { return []string{"make", "fuzz-short"} },
		statsLine: regexp.MustCompile(`^\d+ fuzz targets passed`),
	},
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func stageNames() (list []string) {
	for _, s := range stages {
		list = append(list, s.name)
	}
	return list
}

func (r request) String() string {
	return fmt.Sprintf("seed %d for %v", r.seed, r.time.Round(time.Second))
}

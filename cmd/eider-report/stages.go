package main

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// request is what a stage is to do.
type request struct {
	bin  string
	seed uint64
	time time.Duration
}

// stage is one kind of test.
type stage struct {
	name  string
	shows string // what a green run of it means
	share int    // of the time, beside the others'
	again bool   // with the next seed, as long as there is time
	// command is what to run, in words that a shell takes as they are.
	command func(r request) []string
	says    *regexp.Regexp // lines of its output that tell how much was done
	lacks   *regexp.Regexp // what it says where it cannot run, for want of a program
}

// signedStep is what a step of a signed zone takes, with the leaders killed in it.
const signedStep = 45 * time.Second

// tested are the outcomes of `go test -v`, of the releases that wrote data folders one by one.
var tested = regexp.MustCompile(`^\s*--- (PASS|FAIL|SKIP): Test([^/]*|ReleasedFolder/.*)$|^\s+\S+_test\.go:\d+: (\d+ folders, .*|.*not installed.*)$`)

var stages = []stage{
	{
		name: "conformance", share: 3, again: true,
		shows: "random questions about random zones are answered as NSD, Knot and BIND answer them, and where those differ, as the RFCs say",
		command: func(r request) []string {
			return []string{"go", "run", "./cmd/eider-conformance", "-eider", r.bin, "-zones", "200", "-questions", "8000", "-batch", "100", "-seed", decimal(r.seed)}
		},
		says:  regexp.MustCompile(`^(seed|alike with all|not compared).*`),
		lacks: regexp.MustCompile(`there is no server to compare with: .*`),
	},
	{
		name: "chaos", share: 4,
		shows: "under kills, partitions, bad disks and clocks no change that was answered OK is lost or done twice, all nodes end alike, and each answers while it runs",
		command: func(r request) []string {
			return []string{"go", "run", "./cmd/eider-chaos", "-eider", r.bin, "-duration", r.time.Round(time.Second).String(), "-seed", decimal(r.seed)}
		},
		says: regexp.MustCompile(`^(chaos: seed|  faults|  changes|  lost|  probes).*`),
	},
	{
		name: "damage", share: 2, again: true,
		shows: "a node whose files were damaged comes back by itself, and gives no wrong answer meanwhile",
		command: func(r request) []string {
			return []string{"go", "test", "-count", "1", "-v", "-timeout", "0", "-run", "TestLongDamagedDataDirs", "./cmd/eidertest", "-folders", "18", "-folder-seed", decimal(r.seed)}
		},
		says: tested,
	},
	{
		name: "signed", share: 4,
		shows: "while keys are replaced and leaders die, resolvers that validate refuse no answer, and other tools find no fault in the zone",
		command: func(r request) []string {
			return []string{"go", "run", "./cmd/eider-chaos", "-only", "dnssec", "-steps", decimal(uint64(max(2, r.time/signedStep))), "-seed", decimal(r.seed)}
		},
		says:  regexp.MustCompile(`^(signed zones: seed|  steps|  all of them|  transfers|  UPDATEs).*`),
		lacks: regexp.MustCompile(`\S+ is not installed`),
	},
	{
		name: "compatibility", share: 1,
		shows: "data folders of earlier releases open whole, and a cluster is upgraded, and goes back, under load",
		command: func(request) []string {
			return []string{"go", "test", "-count", "1", "-v", "-timeout", "0", "-run", "'TestReleasedDataDir|TestDowngrade|TestLongRollingUpgrade'", "./cmd/eidertest", "./cmd/eider-chaos"}
		},
		says: tested,
	},
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func names() (list []string) {
	for _, s := range stages {
		list = append(list, s.name)
	}
	return list
}

func (r request) String() string {
	return fmt.Sprintf("seed %d for %v", r.seed, r.time.Round(time.Second))
}

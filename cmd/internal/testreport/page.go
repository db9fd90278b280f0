package main

import (
	"fmt"
	"slices"
	"strings"
)

// page is the content of a report.
type page struct {
	commit  string
	stages  []string
	records map[string]ciRecord // of the stages that have passed
}

// ciTest is a test in a stage of `.ci/run all`. Without a name, it is the whole stage.
type ciTest struct{ stage, name string }

// guarantees lists what the long and the random tests show.
var guarantees = []struct {
	shows string
	tests []ciTest
}{
	{
		"responses to random queries for random zones match those of NSD, Knot and BIND, or the RFCs where these differ",
		[]ciTest{{"long", "TestLongConformance"}},
	},
	{
		"under crashes, partitions, disk and clock faults no acknowledged change is lost or duplicated, " +
			"nodes converge, and running nodes answer",
		[]ciTest{{"long", "TestLongChaos"}, {stage: "faults"}},
	},
	{
		"a node with damaged files recovers automatically and never answers incorrectly",
		[]ciTest{{"long", "TestLongDamagedDataDirs"}},
	},
	{
		"during key rollovers and leader crashes, validating resolvers accept every response and other tools verify the zone",
		[]ciTest{{"long", "TestLongSignedZones"}, {stage: "faults"}},
	},
	{
		"after random steps of an operator, a validating resolver, BIND and Knot DNS have the zones, or health says what to do",
		[]ciTest{{"long", "TestLongSurroundings"}},
	},
	{
		"data directories of earlier releases open intact, and a cluster can be upgraded and downgraded under load",
		[]ciTest{
			{"rest", "TestReleasedDataDir"},
			{"rest", "TestDowngrade"},
			{"rest", "TestKilledReleasesOpenWhole"},
			{"long", "TestLongRollingUpgrade"},
		},
	},
	{
		"on a real Kubernetes, the chart installs, scales and is restored without losing an acknowledged change",
		[]ciTest{{"kubernetes", "TestLongKubernetes"}},
	},
	{"under qemu-user, the arm64 binary responds like NSD, Knot and BIND", []ciTest{{stage: "arm64"}}},
	{"no fuzz target fails on thousands of new inputs", []ciTest{{stage: "fuzz"}}},
}

func (t ciTest) String() string {
	if t.name == "" {
		return "the stage " + t.stage
	}
	return t.name
}

func (p *page) hasPassed(t ciTest) bool {
	record, ok := p.records[t.stage]
	return ok && (t.name == "" || record.hasPassed(t.name))
}

// missing returns the stages that have not passed, and the tests that the other stages have skipped.
func (p *page) missing() (names []string) {
	for _, stage := range p.stages {
		if whole := (ciTest{stage: stage}); !p.hasPassed(whole) {
			names = append(names, whole.String())
		}
	}

	for _, g := range guarantees {
		for _, t := range g.tests {
			if p.hasPassed(ciTest{stage: t.stage}) && !p.hasPassed(t) {
				names = append(names, t.String())
			}
		}
	}
	return names
}

func (p *page) verdict() string {
	if missing := p.missing(); len(missing) > 0 {
		return "not passed: " + strings.Join(missing, ", ")
	}
	return "all stages have passed"
}

func (p *page) String() string {
	var b strings.Builder
	w := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }

	w("# How this release was tested\n")
	w("**Summary: %s.**\n", p.verdict())
	w("`.ci/run all` has tested its own builds of the commit `%s`.\n", p.commit)

	w("| stage | passed at | duration | Go | passed tests | skipped tests | to repeat it |\n|---|---|---|---|---|---|---|")
	for _, stage := range p.stages {
		if r, ok := p.records[stage]; ok {
			w("| %s | %s | %v | %s | %d | %d | `SEED=%d .ci/run all %[1]s` |",
				stage, r.passedAt, r.took, r.goVersion, r.count("pass"), r.count("skip"), r.seed)
		}
	}

	w("\n## What the tests show\n")
	for _, g := range guarantees {
		if !slices.ContainsFunc(g.tests, func(t ciTest) bool { return !p.hasPassed(t) }) {
			w("- %s %v", g.shows, g.tests)
		}
	}
	return b.String()
}

package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakeTargets stands in for the Makefile. Each target notes its name, and runs the shell command in
// the variable on_TARGET, in which underscores replace hyphens. The builds in the background do nothing.
const fakeTargets = `%:
	@echo $@ >>bin/ran
	@$(on_$(subst -,_,$@))
Makefile race-build race-core-build fuzz-build: ;
`

// passDamageTest makes the stage long report a result.
const passDamageTest = `on_test_long=echo '{"Action":"pass","Test":"TestLongDamagedDataDirs"}' >>bin/results.json`

// checkout is a repository with .ci/run, whose programs and targets do nothing.
type checkout struct{ t *testing.T }

// enterCheckout creates a checkout, and makes it the working directory.
func enterCheckout(t *testing.T) checkout {
	if exec.Command("bash", "-c", `hash git make timeout && [ -n "$SRANDOM" ]`).Run() != nil {
		t.Skip("git, make, timeout or bash 5.1 is not installed")
	}
	ci, err := filepath.Abs("../../../.ci")
	require.NoError(t, err)

	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("PATH", filepath.Join(dir, "bin", "stubs")+":"+os.Getenv("PATH"))
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, inherited := range []string{"SEED", "MAKEFLAGS", "EIDER_TEST_BINARY"} {
		t.Setenv(inherited, "")
	}

	require.NoError(t, os.MkdirAll("bin/stubs", 0o755))
	for _, stub := range []string{"apt-get", "micromamba", "actionlint", "id"} {
		require.NoError(t, os.WriteFile("bin/stubs/"+stub, []byte("#!/bin/sh\necho 0\n"), 0o755))
	}
	require.NoError(t, os.WriteFile("Makefile", []byte(fakeTargets), 0o644))

	c := checkout{t}
	c.shell(fmt.Sprintf("mkdir .ci; cp %q/run %[1]q/stages.mk .ci; echo bin >.gitignore; git init -q", ci))
	c.commit()
	return c
}

func (c checkout) shell(line string) string {
	c.t.Helper()
	out, err := exec.Command("sh", "-ec", line).CombinedOutput()
	require.NoError(c.t, err, "%s: %s", line, out)
	return strings.TrimSpace(string(out))
}

func (c checkout) commit() {
	c.shell("git add .; git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m change")
}

// ciRun is the result of .ci/run.
type ciRun struct {
	hasPassed bool
	seed      string
	targets   []string
}

var printedSeed = regexp.MustCompile(`the seed is (\d+)`)

// run runs .ci/run with additional environment variables.
func (c checkout) run(args string, env ...string) (r ciRun) {
	c.shell(": >bin/ran")
	cmd := exec.Command("bash", append([]string{".ci/run"}, strings.Fields(args)...)...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	c.t.Logf(".ci/run %s: %v\n%s", args, err, out)

	r = ciRun{hasPassed: err == nil, targets: strings.Fields(c.shell("cat bin/ran"))}
	if seed := printedSeed.FindSubmatch(out); seed != nil {
		r.seed = string(seed[1])
	}
	return r
}

// interruptBrowser kills .ci/run, the grandparent of the recipe's shell, in the stage browser.
const interruptBrowser = "on_test_browser=kill $$(cut -d ' ' -f 4 /proc/$$PPID/stat)"

func TestCIContinuesAfterAnInterruption(t *testing.T) {
	c := enterCheckout(t)
	interrupted := c.run("all", passDamageTest, interruptBrowser)
	require.False(t, interrupted.hasPassed)

	continued := c.run("all")

	assert.True(t, continued.hasPassed)
	assert.Equal(t, interrupted.seed, continued.seed)
	assert.Equal(t, "test-browser race test-user fuzz-short chaos-kinds chaos-mutants test-arm64 skips",
		strings.Join(continued.targets, " "))
	assert.Contains(t, c.shell("cat bin/results.json"), "TestLongDamagedDataDirs", "the check of skips needs all results")

	next := c.run("all")
	assert.NotEqual(t, continued.seed, next.seed)
	assert.Contains(t, next.targets, "test-long")
}

func TestStageCountsOnlyForItsCodeAndSeed(t *testing.T) {
	for _, tt := range []struct {
		name     string
		during   string // an environment variable of the first run
		then     func(c checkout)
		seed     uint64
		isReused bool
	}{
		{name: "the same", seed: 7, isReused: true},
		{name: "another seed", seed: 8},
		{name: "another commit", seed: 7, then: checkout.commit},
		{name: "an edited file", seed: 7, then: func(c checkout) { c.shell("echo >>Makefile") }},
		{name: "an untracked file", seed: 7, then: func(c checkout) { c.shell("touch new.go") }},
		{name: "a later failure", seed: 7, then: func(c checkout) { c.run("all fuzz", "on_fuzz_short=false") }},
		{name: "a failure", seed: 7, during: "on_fuzz_short=false"},
		{name: "a reverted edit during the run", seed: 7, during: "on_fuzz_short=echo >>Makefile; git checkout -q Makefile"},
		{name: "another binary", seed: 7, during: "EIDER_TEST_BINARY=/bin/true"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := enterCheckout(t)
			c.run("all fuzz", "SEED=7", cmp.Or(tt.during, "unused="))
			if tt.then != nil {
				tt.then(c)
			}

			p, err := readPage("bin/stages", []string{"fuzz"})
			isInReport := err == nil && len(p.missing()) == 0
			assert.Equal(t, tt.isReused, isInReport && p.records["fuzz"].seed == tt.seed, "by the report")

			again := c.run("all", fmt.Sprint("SEED=", tt.seed))
			assert.Equal(t, tt.isReused, !slices.Contains(again.targets, "fuzz-short"), "by CI")
		})
	}
}

func TestFirstTierRunsAllItsStagesAndRecordsNone(t *testing.T) {
	c := enterCheckout(t)
	c.run("all", "SEED=7")
	c.shell("rm bin/stages/rest.passed")

	r := c.run("", "SEED=7", "on_test=false")

	assert.False(t, r.hasPassed)
	assert.Subset(t, r.targets, []string{"lint", "test", "test-rest", "test-tour", "race-core", "skips"})
	assert.NoFileExists(t, "bin/stages/rest.passed")
}

func TestReportShowsOnlyWhatHasPassed(t *testing.T) {
	c := enterCheckout(t)
	c.run("all long", "SEED=7", passDamageTest)

	p, err := readPage("bin/stages", []string{"long", "fuzz"})

	require.NoError(t, err)
	assert.Contains(t, p.String(), "**Summary: not passed: the stage fuzz, TestLongConformance, ")
	assert.Contains(t, p.String(), "| 1 | 0 | `SEED=7 .ci/run all long` |")
	assert.Contains(t, p.String(), "a node with damaged files recovers")
	assert.NotContains(t, p.String(), "no fuzz target fails")
}

func TestSkippedTestHasNotPassed(t *testing.T) {
	for name, tests := range map[string][]testResult{
		"missing":           {{"pass", "TestAB"}},
		"skipped":           {{"skip", "TestA"}},
		"a skipped subtest": {{"skip", "TestA/knot"}, {"pass", "TestA"}},
	} {
		assert.False(t, ciRecord{tests: tests}.hasPassed("TestA"), name)
	}
}

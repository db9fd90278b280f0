package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestMain(m *testing.M) {
	eidertest.IsolateTests()
	os.Exit(m.Run())
}

// shell returns a stage that runs script with the seed as $1.
func shell(name, script string) stage {
	return stage{
		name: name, share: 1, shows: "it succeeds",
		command:   func(r request) []string { return []string{"sh", "-c", "'" + script + "'", "sh", decimal(r.seed)} },
		statsLine: regexp.MustCompile(`^did `), missingProgram: regexp.MustCompile(`\S+ is not installed`),
	}
}

// The report lists what ran, what failed and how to reproduce it.
func TestPageListsRunsAndFailures(t *testing.T) {
	p := page{options: options{seed: 7, time: time.Minute}, version: "eider v1.2.3, commit abc", sum: "00ff"}
	for _, s := range []stage{
		shell("fine", "echo did 12 things; echo and more"),
		shell("broken", "echo did 3; echo FAIL the reason; for i in $(seq 40); do echo line $i; done; exit 1"),
		shell("missing", "echo nsd is not installed; exit 1"),
	} {
		for _, r := range s.runs(t.Context(), request{seed: 7}) {
			if r.outcome == failedRun {
				require.NoError(t, r.saveLog(t.TempDir()))
			}
			p.runs = append(p.runs, r)
		}
	}
	text := p.String()
	for _, want := range []string{
		"**Summary: 1 of 3 runs failed, 1 could not be run.**",
		"| build | eider v1.2.3, commit abc |", "`make report REPORT=1m0s SEED=7`",
		"| fine | 1 | 0s | 0 | it succeeds |", "| missing | 1 | 0s | not run: nsd is not installed |",
		"## Failed: broken, seed 7\n\n```sh\nsh -c 'echo did 3;", "broken-7.log`", "FAIL the reason\nline 21\n", "line 40\n```",
		"```text\ndid 12 things\n```",
	} {
		assert.Contains(t, text, want)
	}
}

// A repeating stage uses the next seed for each run until its time is up.
func TestRepeatedStageUsesNextSeed(t *testing.T) {
	s := shell("again", "echo did $1")
	s.repeat = true

	list := s.runs(t.Context(), request{seed: 7, time: 200 * time.Millisecond})

	require.GreaterOrEqual(t, len(list), 2)
	assert.Equal(t, "did 7", list[0].stats[0])
	assert.Equal(t, "did 8", list[1].stats[0])
}

// Canceling the report stops the running command.
func TestCancelStopsCommand(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	file := filepath.Join(t.TempDir(), "pid")
	s := shell("long", "echo $$ >"+file+"; sleep 1000; true")
	ended := make(chan []run)
	go func() { ended <- s.runs(ctx, request{time: time.Hour}) }()
	err := eidertest.Until("the command starts", func() bool { b, err := os.ReadFile(file); return err == nil && len(b) > 1 })
	require.NoError(t, err)
	cancel()
	list := <-ended
	assert.Equal(t, failedRun, list[0].outcome)
	pid, err := os.ReadFile(file)
	require.NoError(t, err)
	testenv.Until(t, "the command exits", func() bool {
		words, err := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(pid)), "cmdline"))
		return err != nil || len(words) == 0 // a zombie has an empty cmdline
	})
}

// TestLongReport runs two real stages, which takes a minute or two.
func TestLongReport(t *testing.T) {
	eidertest.Long(t)
	bin, err := eidertest.Build(t.TempDir())
	require.NoError(t, err)
	t.Chdir("../..")

	o := options{
		bin: bin, time: time.Second, seed: 1, page: filepath.Join(t.TempDir(), "dist", "report.md"),
		logs: t.TempDir(), only: "conformance,damage",
	}

	failed, err := o.report()
	require.NoError(t, err)
	assert.Zero(t, failed)

	text, err := os.ReadFile(o.page)
	require.NoError(t, err)
	assert.Regexp(t, "match all: |not run: ", string(text))
	assert.Contains(t, string(text), "rounds, slowest")
}

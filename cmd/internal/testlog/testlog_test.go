package main

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// events returns the output of `go test -json` for lines of the form "ACTION TEST OUTPUT". The test
// "-" stands for the package.
func events(lines ...string) *bytes.Buffer {
	var b bytes.Buffer
	for _, line := range lines {
		action, rest, _ := strings.Cut(line, " ")
		test, output, _ := strings.Cut(rest, " ")
		json.NewEncoder(&b).Encode(event{Action: action, Package: module + "p", Test: strings.TrimPrefix(test, "-"), Output: output + "\n"})
	}
	return &b
}

func TestOnlyFailuresAndPackagesArePrinted(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		events []string
		want   string
	}{
		{"a package that passes", []string{"output A noise", "pass A", "output - PASS", "output - ok p", "pass -"}, "ok p\n"},
		{
			"a test that fails",
			[]string{"output A === RUN A", "output A why", "output B noise", "pass B", "output A --- FAIL: A", "fail A"},
			"--- FAIL: A\nwhy\n",
		},
		{
			"a package that skips all tests",
			[]string{"output A run it otherwise", "output A --- SKIP: A", "skip A", "output - ok p", "pass -"},
			"ok p\n     all tests were skipped: run it otherwise\n",
		},
		{"some skips", []string{"output A why", "output A --- SKIP: A", "skip A", "pass B", "output - ok p", "pass -"}, "ok p\n"},
		{"a timeout", []string{"output A panic: late", "output - FAIL p", "fail -"}, "--- UNFINISHED: A\npanic: late\nFAIL p\n"},
		{"a compiler error", []string{"build-output - p.go:1: undefined"}, "p.go:1: undefined\n"},
	} {
		var out, results strings.Builder
		err := collect(events(tt.events...), &out, &results)
		require.NoError(t, err, tt.rule)
		assert.Equal(t, tt.want, out.String(), tt.rule)
	}
}

func TestSummaryNamesEveryFailure(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		events []string
		want   string
	}{
		{"no failure", []string{"pass A", "skip B", "pass -"}, "1 passed, 0 failed, 1 skipped\n"},
		{"failed tests", []string{"fail B", "fail A", "fail -"}, "failed: p A\nfailed: p B\n0 passed, 2 failed, 0 skipped\n"},
		{"a failure outside the tests", []string{"pass A", "fail -"}, "failed: p\n1 passed, 1 failed, 0 skipped\n"},
		{"a panic", []string{"output A noise", "output B panic: late", "fail -"}, "failed: p B\n0 passed, 1 failed, 0 skipped\n"},
		{"a package without tests", []string{"skip -"}, "0 passed, 0 failed, 0 skipped\n"},
	} {
		var results, out bytes.Buffer
		require.NoError(t, collect(events(tt.events...), io.Discard, &results))
		outcomes, err := readOutcomes(&results)
		require.NoError(t, err)

		printSummary(&out, outcomes)
		assert.Equal(t, tt.want, out.String(), "%s: printed %q", tt.rule, &out)
	}
}

func TestUnlistedSkipsAreReported(t *testing.T) {
	accepted, err := parseSkips("# comment\n\nTestMeasure.*: needs an idle host\n")
	require.NoError(t, err)
	tests := []struct {
		rule     string
		events   []string
		unlisted int
		want     string
	}{
		{
			rule:     "a skip",
			events:   []string{"output A no dig", "output A --- SKIP: A", "skip A"},
			unlisted: 1,
			want:     "p A was skipped: no dig\n",
		},
		{rule: "a skipped subtest", events: []string{"skip A/b", "pass A"}, unlisted: 1, want: "p A/b was skipped"},
		{rule: "a later run", events: []string{"skip A", "pass A"}, unlisted: 0, want: "1 passed, 0 failed, 0 skipped"},
		{rule: "an earlier run", events: []string{"pass A", "skip A"}, unlisted: 0, want: "1 passed, 0 failed, 0 skipped"},
		{rule: "a failure is not forgotten", events: []string{"fail A", "pass A"}, unlisted: 0, want: "0 passed, 1 failed"},
		{rule: "a listed skip", events: []string{"skip TestMeasureX"}, unlisted: 0, want: "skipped p TestMeasureX: needs an idle host"},
		{rule: "the whole name must match", events: []string{"skip TestA/TestMeasureX"}, unlisted: 1, want: "1 skipped"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var results, out bytes.Buffer
			require.NoError(t, collect(events(tt.events...), &out, &results))

			n, err := reportSkips(&results, accepted, &out)

			require.NoError(t, err)
			assert.Equal(t, tt.unlisted, n)
			assert.Contains(t, out.String(), tt.want)
		})
	}
}

func TestSkipsNeedAReasonAndAPattern(t *testing.T) {
	for _, text := range []string{"TestA", "TestA: ", "Test(: why"} {
		_, err := parseSkips("\n" + text)
		require.Error(t, err, "%q", text)
		assert.Regexp(t, "^line 2: ", err.Error(), "%q", text)
	}
}

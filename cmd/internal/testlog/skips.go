package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// acceptedSkip is a line of the list of skips: "TESTS: REASON". TESTS is a regular expression for
// the whole names of tests.
type acceptedSkip struct {
	tests  *regexp.Regexp
	reason string
}

func parseSkips(text string) (list []acceptedSkip, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		pattern, reason, _ := strings.Cut(line, ": ")
		tests, err := regexp.Compile("^(?:" + pattern + ")$")
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("line %d: the reason is missing; write \"TESTS: REASON\"", i+1)
		}
		list = append(list, acceptedSkip{tests, reason})
	}
	return list, nil
}

// reportSkips prints the tests that were skipped in every run, and returns how many of them are not
// accepted.
func reportSkips(results io.Reader, accepted []acceptedSkip, out io.Writer) (unlisted int, err error) {
	outcomes, err := readOutcomes(results)
	if err != nil {
		return 0, err
	}

	for _, e := range outcomes {
		if e.Action != "skip" {
			continue
		}

		if at := slices.IndexFunc(accepted, func(a acceptedSkip) bool { return a.tests.MatchString(e.Test) }); at >= 0 {
			fmt.Fprintf(out, "skipped %s: %s\n", e.name(), accepted[at].reason)
		} else {
			fmt.Fprintf(out, "--- FAIL: %s was skipped: %s\n", e.name(), e.Output)
			unlisted++
		}
	}

	printSummary(out, outcomes)
	return unlisted, nil
}

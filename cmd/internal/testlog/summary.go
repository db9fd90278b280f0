package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// readOutcomes returns one event for each test in the results of collect, ordered by name. A test
// counts as failed if it failed in any run, and as skipped if every run skipped it.
func readOutcomes(results io.Reader) ([]event, error) {
	outcomes := map[string]event{}
	for decoder := json.NewDecoder(results); ; {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the results: %w", err)
		}
		if earlier, ok := outcomes[e.name()]; !ok || earlier.Action == "skip" || e.Action == "fail" {
			outcomes[e.name()] = e
		}
	}

	byName := func(a, b event) int { return strings.Compare(a.name(), b.name()) }
	return slices.SortedFunc(maps.Values(outcomes), byName), nil
}

// printSummary prints the names of the failed tests, and the counts. These include subtests.
func printSummary(out io.Writer, outcomes []event) {
	counts := map[string]int{}
	for _, e := range outcomes {
		counts[e.Action]++
		if e.Action == "fail" {
			fmt.Fprintln(out, "failed:", e.name())
		}
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", counts["pass"], counts["fail"], counts["skip"])
}

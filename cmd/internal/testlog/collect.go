package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

const module = "github.com/eider-dns/eider/"

// event is a line of `go test -json`. Test is empty in events about a whole package.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string  `json:",omitempty"`
	Elapsed float64 `json:",omitempty"` // seconds
}

func (e event) name() string {
	return strings.TrimSpace(strings.TrimPrefix(e.Package, module) + " " + e.Test)
}

// collect reads events. It prints what `go test` prints without -v, and writes the last event of each
// test to results. For a skipped test, the output of that event is the test's last message. A package
// that fails although none of its tests has, as after a compiler error, counts as one failed test. For
// a package that has skipped all its tests, it prints the first reason.
func collect(events io.Reader, out, results io.Writer) error {
	running := map[string]map[string][]string{} // output by package and test
	hasFailedTest := map[string]bool{}          // by package
	hasPassedTest := map[string]bool{}          // by package
	firstSkip := map[string]string{}            // the reason, by package
	decoder := json.NewDecoder(events)
	encoder := json.NewEncoder(results)
	for {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the output of go test -json: %w", err)
		}
		if running[e.Package] == nil {
			running[e.Package] = map[string][]string{}
		}
		tests := running[e.Package]
		switch e.Action {
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			if !strings.HasPrefix(e.Output, "=== ") {
				tests[e.Test] = append(tests[e.Test], e.Output)
			}
		case "pass", "fail", "skip":
			lines := tests[e.Test]
			delete(tests, e.Test)
			switch {
			case e.Test == "":
				printPackage(out, e.Action, lines, tests)
				if e.Action == "pass" && !hasPassedTest[e.Package] && firstSkip[e.Package] != "" {
					fmt.Fprintln(out, "     all tests were skipped:", firstSkip[e.Package])
				}
				if e.Action != "fail" || hasFailedTest[e.Package] {
					continue
				}
				e.Test = panickedTest(tests)
			case e.Action == "fail":
				printFailure(out, lines)
				hasFailedTest[e.Package] = true
			case e.Action == "pass":
				hasPassedTest[e.Package] = true
			case e.Action == "skip" && len(lines) > 1:
				e.Output = strings.TrimSpace(lines[len(lines)-2]) // the last line is "--- SKIP"
				firstSkip[e.Package] = cmp.Or(firstSkip[e.Package], e.Output)
			}
			if err := encoder.Encode(e); err != nil {
				return err
			}
		}
	}
}

// panickedTest returns the name of the unfinished test whose output has a panic, or "". A timeout
// is a panic, too.
func panickedTest(unfinished map[string][]string) string {
	for test, lines := range unfinished {
		if slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "panic: ") }) {
			return test
		}
	}
	return ""
}

// printFailure moves the line "--- FAIL" above the messages of its test.
func printFailure(out io.Writer, lines []string) {
	at := max(0, slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(strings.TrimSpace(l), "--- FAIL") }))
	if at < len(lines) {
		fmt.Fprint(out, lines[at], strings.Join(lines[:at], ""), strings.Join(lines[at+1:], ""))
	}
}

// printPackage prints the outcome of a package. After a panic or a timeout, some tests have no
// outcome, and the stack traces are in their output.
func printPackage(out io.Writer, action string, lines []string, unfinished map[string][]string) {
	switch {
	case action == "pass" && len(lines) > 0:
		fmt.Fprint(out, lines[len(lines)-1])
	case action == "fail":
		for _, test := range slices.Sorted(maps.Keys(unfinished)) {
			fmt.Fprintf(out, "--- UNFINISHED: %s\n%s", test, strings.Join(unfinished[test], ""))
		}
		fmt.Fprint(out, strings.Join(lines, ""))
	}
}

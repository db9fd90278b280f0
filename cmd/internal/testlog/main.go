// Command testlog collects the results of several runs of `go test`, so that CI notices tests that
// none of them has run.
//
//	testlog RESULTS run go test -json ...   runs tests, prints failures and counts, and appends to RESULTS
//	testlog RESULTS check SKIPS             fails if a test was only skipped, and SKIPS does not list it
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

// errTestsFailed needs no message, since the summary names the tests.
var errTestsFailed = errors.New("tests failed")

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) > 2 && args[1] == "run":
		err = run(args[0], args[2:])
	case len(args) == 3 && args[1] == "check":
		err = check(args[0], args[2])
	default:
		fmt.Fprintln(os.Stderr, "usage: testlog RESULTS run go test -json ... | testlog RESULTS check SKIPS")
		os.Exit(2)
	}

	if errors.Is(err, errTestsFailed) {
		os.Exit(1)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testlog:", err)
		os.Exit(1)
	}
}

func run(resultsPath string, command []string) error {
	results, err := os.OpenFile(resultsPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer results.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	var ownResults bytes.Buffer // the file also has those of other runs
	collectErr := collect(events, os.Stdout, io.MultiWriter(results, &ownResults))
	events.Close() // after an error, the command must not block on its output
	commandErr := cmd.Wait()
	if collectErr != nil {
		return collectErr
	}

	outcomes, err := readOutcomes(&ownResults)
	if err != nil {
		return err
	}
	printSummary(os.Stdout, outcomes)

	if slices.ContainsFunc(outcomes, func(e event) bool { return e.Action == "fail" }) {
		return errTestsFailed
	}
	return commandErr
}

func check(resultsPath, skipsPath string) error {
	results, err := os.Open(resultsPath)
	if err != nil {
		return err
	}
	defer results.Close()
	text, err := os.ReadFile(skipsPath)
	if err != nil {
		return err
	}
	accepted, err := parseSkips(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", skipsPath, err)
	}
	unlisted, err := reportSkips(results, accepted, os.Stdout)
	if unlisted > 0 {
		return fmt.Errorf("%d tests were skipped; install what they need, or add them to %s with a reason", unlisted, skipsPath)
	}
	return err
}

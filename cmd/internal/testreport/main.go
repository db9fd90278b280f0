// Command testreport prints a Markdown page about the tests that `.ci/run all` has passed on the current
// commit. It runs no test. The exit status is 1 if a stage or a named test has not passed.
//
// usage: testreport DIRECTORY STAGE...
package main

import (
	"fmt"
	"os"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: testreport DIRECTORY STAGE...")
		os.Exit(2)
	}

	p, err := readPage(os.Args[1], os.Args[2:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(2)
	}

	fmt.Print(p)
	if len(p.missing()) > 0 {
		fmt.Fprintf(os.Stderr, "testreport: %s; run .ci/run all\n", p.verdict())
		os.Exit(1)
	}
}

// Package e2e has the helpers that end-to-end tests of several subjects share. Tests import it with
// a dot, since most of their lines call it. Relative paths start at a directory of such tests.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// Binary is the path of the program under test.
var Binary string

// testsPerCPU is the number of parallel tests per CPU. Most run a cluster of three nodes.
const testsPerCPU = 4

// NamespaceBinaryEnv passes the path of the binary under test to a test that RunInNamespaces
// re-executes.
const NamespaceBinaryEnv = "EIDER_TEST_INSIDE"

// Main builds Binary and runs the tests of a package in a network namespace. If they pass, it runs
// the final checks. Without -run, it only names the command that runs the tests.
func Main(m *testing.M, finalChecks ...func() error) {
	raiseParallelism()
	eidertest.SelectEndToEndTests()
	os.Exit(buildAndRun(m, finalChecks))
}

// CoreMain is like Main for the core tests, which need neither -run nor a namespace.
func CoreMain(m *testing.M, finalChecks ...func() error) {
	raiseParallelism()
	eidertest.IsolateTests()
	_ = os.Unsetenv("GOGC") // make test sets it, and nodes would then not tune their garbage collector
	os.Exit(buildAndRun(m, finalChecks))
}

// raiseParallelism lets more tests run at once than there are CPUs, since they mostly wait for
// timeouts, elections and refreshes. If it is called before the flags are parsed, -parallel overrides it.
func raiseParallelism() {
	_ = flag.Set("test.parallel", strconv.Itoa(testsPerCPU*runtime.GOMAXPROCS(0)))
}

// buildAndRun returns the exit status. It is separate from Main, because os.Exit skips deferred calls.
func buildAndRun(m *testing.M, finalChecks []func() error) int {
	Binary = os.Getenv(NamespaceBinaryEnv)
	if Binary != "" || flag.Lookup("test.run").Value.String() == "^$" {
		return m.Run()
	}

	dir, err := os.MkdirTemp("", "eider-bin")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)

	var flags []string
	if RaceEnabled {
		flags = []string{"-race"}
	}
	if Binary, err = eidertest.Build(dir, flags...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if err := timelimit.Wrap(Binary); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}

	if code := m.Run(); code != 0 {
		return code
	}
	for _, check := range finalChecks {
		if err := check(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return 0
}

// SkipIfSigned skips a test that cannot pass when every zone is signed (eidertest.Signed).
func SkipIfSigned(t *testing.T, why string) {
	t.Helper()
	if eidertest.Signed() {
		t.Skipf("skipped because every zone is signed: %s", why)
	}
}

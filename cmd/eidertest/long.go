package eidertest

import (
	"flag"
	"strings"
)

// test is the subset of testing.TB that Long, Measurement and Matrix use.
type test interface {
	Helper()
	Name() string
	Skipf(format string, args ...any)
}

// Long skips a test unless -run names it. Tests named TestLong... are slow, but pass on a busy host.
// `make test-long` and CI run them.
func Long(t test) {
	t.Helper()
	onlyIfNamed(t, "Long", "make test-long")
}

// Measurement skips a test unless -run names it. Tests named TestMeasure... check a time or a size,
// and need an idle host. `make measure` runs them one at a time; CI does not.
func Measurement(t test) {
	t.Helper()
	onlyIfNamed(t, "Measure", "make measure")
}

// Matrix skips a test unless -run names it. `make test-all` runs the tests named TestMatrix..., which
// combine Eider with other servers.
func Matrix(t test) {
	t.Helper()
	onlyIfNamed(t, "Matrix", "make test-all")
}

func onlyIfNamed(t test, word, target string) {
	t.Helper()
	if run := flag.Lookup("test.run"); run == nil || !strings.Contains(run.Value.String(), word) {
		t.Skipf("run it with %s or go test -run %s", target, t.Name())
	}
}

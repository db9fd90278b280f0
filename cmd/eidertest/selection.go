package eidertest

import (
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
)

// The tests that run by default send nothing beyond loopback, which .ci/other-host verifies. The
// others have zones with addresses of third parties, and start other name servers and earlier
// releases, which contact such addresses. They therefore run only in a network namespace.

// hostNetworkEnv is an environment variable that allows all tests without a network namespace.
const hostNetworkEnv = "EIDER_TEST_HOST_NETWORK"

var (
	// testFunction matches the declaration of a test, and captures its name.
	testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)
	// subtestPattern matches a part of -run that selects subtests.
	subtestPattern = regexp.MustCompile(`/[^|]*`)
	// selectsOptional matches a value of -run that enables Long, Measurement or Matrix.
	selectsOptional = regexp.MustCompile(`Long|Measure|Matrix`)
)

// SelectEndToEndTests replaces Alone in the TestMain of a package with end-to-end tests. Without
// -run, it selects the tests named TestCore...; "-run ." selects all ordinary ones.
func SelectEndToEndTests() {
	Alone()
	flag.Parse()

	if runPattern() == "" {
		_ = flag.Set("test.run", "^TestCore")
		return
	}
	if !selectsOnlyCore(runPattern(), os.DirFS(".")) {
		requireOwnNetwork()
	}
}

// selectsOnlyCore reports whether a value of -run is certain to select no other tests than core
// tests from the source of a package. Package testing does not reveal the names before it runs them.
func selectsOnlyCore(pattern string, source fs.FS) bool {
	selected, err := regexp.Compile(subtestPattern.ReplaceAllString(pattern, ""))
	if err != nil {
		return false
	}

	files, _ := fs.Glob(source, "*_test.go")
	for _, file := range files {
		text, err := fs.ReadFile(source, file)
		if err != nil {
			return false
		}
		for _, match := range testFunction.FindAllStringSubmatch(string(text), -1) {
			if name := match[1]; selected.MatchString(name) && !strings.HasPrefix(name, "TestCore") {
				return false
			}
		}
	}
	return len(files) > 0
}

// IsolateTests replaces Alone in the TestMain of a package that has unit tests, and end-to-end tests
// that call Long, Measurement or Matrix.
func IsolateTests() {
	Alone()
	flag.Parse()

	if selectsOptional.MatchString(runPattern()) {
		requireOwnNetwork()
	}
}

// requireOwnNetwork exits if this process can reach other hosts, and cannot be isolated.
func requireOwnNetwork() {
	if hasOnlyLoopback() || os.Getenv(hostNetworkEnv) != "" {
		return
	}

	if err := aloneWithoutRoot(); err != nil {
		fmt.Fprintf(os.Stderr, "these tests need a network namespace: %v; "+
			"run them as root on Linux, or set %s=1 to let them send packets to other hosts\n", err, hostNetworkEnv)
		os.Exit(1)
	}
}

func hasOnlyLoopback() bool {
	interfaces, err := net.Interfaces()
	return err == nil && !slices.ContainsFunc(interfaces, func(i net.Interface) bool {
		return i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0
	})
}

// runPattern returns the value of -run.
func runPattern() string {
	run := flag.Lookup("test.run")
	if run == nil {
		return ""
	}
	return run.Value.String()
}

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
	if !strings.Contains(runPattern(), word) {
		t.Skipf("run it with %s or go test -run %s", target, t.Name())
	}
}

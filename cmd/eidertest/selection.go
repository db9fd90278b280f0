package eidertest

import (
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// Unit tests and the tests in the directory core send nothing beyond loopback, which .ci/other-host
// verifies. The others have zones with addresses of third parties, and start other name servers and
// earlier releases, which contact such addresses. They therefore run only in a network namespace.

// hostNetworkEnv is an environment variable that allows all tests without a network namespace.
const hostNetworkEnv = "EIDER_TEST_HOST_NETWORK"

var (
	// testFunction matches the declaration of a test, and captures its name.
	testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)
	// subtestPattern matches a part of -run that selects subtests.
	subtestPattern = regexp.MustCompile(`/[^|]*`)
	// selectsOptional matches a value of -run that enables Long or Measurement.
	selectsOptional = regexp.MustCompile(`Long|Measure`)
)

// SelectEndToEndTests replaces Alone in the TestMain of a package whose tests need a network
// namespace. Without -run, it selects no test, and names the command that runs them.
func SelectEndToEndTests() {
	Alone()
	flag.Parse()

	if runPattern() == "" {
		_ = flag.Set("test.run", "^$") // `go test` then reports "[no tests to run]"
		announce("end-to-end tests run only on request: make test PKG=" + packageDir())
		return
	}
	if !selectsNothing(runPattern(), os.DirFS(".")) {
		requireOwnNetwork()
	}
}

// announce prints a line. Without -v, `go test DIR` discards the output of a package that passes, so
// the line then also goes to the terminal.
func announce(line string) {
	fmt.Println(line)

	info, err := os.Stdout.Stat()
	isShown := err == nil && info.Mode()&fs.ModeCharDevice != 0
	if isShown || flag.Lookup("test.v").Value.String() != "false" {
		return
	}
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(terminal, line)
		terminal.Close()
	}
}

// packageDir returns the directory of the package under test, from the root of the source tree.
func packageDir() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "DIR"
	}
	return "." + strings.TrimPrefix(strings.TrimSuffix(info.Path, ".test"), module)
}

// selectsNothing reports whether a value of -run is certain to select no test from the source of a
// package, as in `go test ./... -run TestOfAnotherPackage`. Package testing does not reveal the names
// before it runs them.
func selectsNothing(pattern string, source fs.FS) bool {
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
			if selected.MatchString(match[1]) {
				return false
			}
		}
	}
	return len(files) > 0
}

// IsolateTests replaces Alone in the TestMain of a package that has unit tests, and end-to-end tests
// that call Long or Measurement.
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

// test is the subset of testing.TB that Long and Measurement use.
type test interface {
	Helper()
	Name() string
	Skipf(format string, args ...any)
}

// Long skips a test unless -run names it. Tests named TestLong... are slow, but pass on a busy host.
// `make test-long` and CI run them.
func Long(t test) {
	t.Helper()
	onlyIfNamed(t, "Long")
}

// Measurement skips a test unless -run names it. Tests named TestMeasure... check a time or a size,
// and need an idle host. `make measure` runs them one at a time; CI does not.
func Measurement(t test) {
	t.Helper()
	onlyIfNamed(t, "Measure")
}

func onlyIfNamed(t test, word string) {
	t.Helper()
	if !strings.Contains(runPattern(), word) {
		t.Skipf("it runs only on request: make test PKG=%s ARGS='-run %s'", packageDir(), word)
	}
}

// Package testenv prepares the environment for tests that start programs. Importing it is
// sufficient.
//
// It changes PATH, the contexts and the directory for temporary files of the process and its children, so that
// tests behave identically for every user and system.
package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// sbin contains the directories of daemons and their tools, which are missing in the PATH of
// ordinary users.
var sbin = []string{"/usr/local/sbin", "/usr/sbin", "/sbin"}

// userVariables lead to the user's clusters, credentials and service manager, or change the messages
// of commands.
var userVariables = []string{
	"EIDER_SOCKET", "EIDER_CONTEXT", "EIDER_CA", "EIDER_CERT", "EIDER_CERT_KEY", "EIDER_TOKEN", "EIDER_TOKEN_FILE",
	"NOTIFY_SOCKET", "SUDO_USER", "SUDO_HOME", "SUDO_COMMAND", "KUBERNETES_SERVICE_HOST", "EIDER_POD_CONFIG", "VISUAL",
}

// socketRoom is the maximum length of an admin socket's path below the temporary directory: the
// directories of t.TempDir, with up to 64 characters of the test's name and a number of ten digits,
// the data directory, and the socket.
const socketRoom = len("/") + 64 + 10 + len("/001/data0/admin.sock")

// maxSocketPath is the maximum length of a Unix socket's path that all systems accept.
const maxSocketPath = 103

func init() {
	_ = os.Setenv("PATH", withDaemons(os.Getenv("PATH")))
	_ = os.Setenv("EIDER_ACME_LOOPBACK_ONLY", "1") // nodes refuse the default CA, and any other on the Internet
	// Tests confirm DS records of zones such as example.org, whose real parent zones have other ones.
	_ = os.Setenv("EIDER_DS_SEEN_NO_SYSTEM_RESOLVERS", "1")
	_ = os.Setenv("EIDER_IGNORE_LOW_DISK", "1") // the health of a cluster must not depend on the free space of the host
	// A backup adds a log entry and a checkpoint at a time that a test does not control.
	_ = os.Setenv("EIDER_NO_DEFAULT_BACKUPS", "1")

	// A test binary that runs as the program keeps the environment that its test has set.
	if filepath.Base(os.Args[0]) == "eider" {
		return
	}

	// Commands must never reach the clusters of the user. With a relative path, each test has its own
	// contexts.
	_ = os.Setenv("EIDER_CONTEXTS_FILE", "contexts.json")
	for _, variable := range userVariables {
		_ = os.Unsetenv(variable)
	}

	for _, variable := range []string{"GOTMPDIR", "TMPDIR"} { // t.TempDir prefers the former
		if dir := os.Getenv(variable); len(dir)+socketRoom > maxSocketPath {
			_ = os.Setenv(variable, "/tmp")
		}
	}
}

// Seed returns the default seed of a random test: the value of EIDER_TEST_SEED, which make sets from
// SEED, or else fixed.
func Seed(fixed uint64) uint64 {
	text := os.Getenv("EIDER_TEST_SEED")
	if text == "" {
		return fixed
	}

	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		panic("EIDER_TEST_SEED must be a number, not " + strconv.Quote(text))
	}
	return seed
}

// withDaemons returns a PATH that ends with the directories of daemons.
func withDaemons(path string) string {
	dirs := filepath.SplitList(path)
	for _, dir := range sbin {
		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return strings.Join(dirs, string(os.PathListSeparator))
}

// Patience is the timeout for conditions. It allows for a busy host.
const Patience = 2 * time.Minute

// Until is Poll for a test, which fails after the timeout.
func Until(tb testing.TB, what string, cond func() bool) {
	tb.Helper()
	if err := Poll(what, cond); err != nil {
		tb.Fatal(err)
	}
}

// Poll waits up to Patience for cond to become true. what describes the condition in the error.
func Poll(what string, cond func() bool) error {
	const minPause, maxPause = time.Millisecond, 25 * time.Millisecond
	for start := time.Now(); !cond(); {
		waited := time.Since(start)
		if waited > Patience {
			return fmt.Errorf("timed out after %v waiting for condition: %s", Patience, what)
		}

		// The pause grows, so that polling does not take CPU time from slow operations.
		time.Sleep(min(max(minPause, waited/10), maxPause))
	}
	return nil
}

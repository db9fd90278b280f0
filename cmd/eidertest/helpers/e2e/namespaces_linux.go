package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// UnshareFlags isolates tests that would change the host's network, mounts or processes.
var UnshareFlags = []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "private"}

// RequireNamespaces skips the test if this user cannot create namespaces.
func RequireNamespaces(t *testing.T) {
	t.Helper()
	RequireTools(t, "unshare", "ip")
	if out, err := exec.Command("unshare", append(UnshareFlags, "mount", "-t", "tmpfs", "tmpfs", "/run")...).CombinedOutput(); err != nil {
		t.Skipf("namespaces are unavailable: %v: %s", err, out)
	}
}

// RunInNamespaces re-executes the test in new network, mount and PID namespaces and logs its
// output. It returns true in the child process, where the test continues, and false in the parent,
// where the test must return.
func RunInNamespaces(t *testing.T, env ...string) bool {
	t.Helper()
	if os.Getenv(NamespaceBinaryEnv) != "" {
		return true
	}

	RequireNamespaces(t)
	self, err := os.Executable()
	require.NoError(t, err)

	// The shell is PID 1 in the namespace and reaps orphaned processes.
	cmd := exec.Command("unshare",
		append(UnshareFlags, "sh", "-c", `"$@"; exit $?`, "sh", self, "-test.v", "-test.run", "^"+t.Name()+"$")...)
	cmd.Env = append(append(os.Environ(), NamespaceBinaryEnv+"="+Binary), env...)
	output, err := os.CreateTemp(t.TempDir(), "said")
	require.NoError(t, err)
	defer output.Close()
	cmd.Stdout = output
	cmd.Stderr = output

	require.NoError(t, eidertest.StartBound(cmd))
	err = cmd.Wait()
	text, readErr := os.ReadFile(output.Name())
	require.NoError(t, readErr)

	require.NoError(t, err, "in separate namespaces: %v\n%s", err, text)
	if bytes.Contains(text, []byte("\n--- SKIP: "+t.Name()+" ")) {
		t.Skipf("in separate namespaces:\n%s", text)
	}
	t.Logf("%s", text)
	return false
}

package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// runPrinted follows `eider cluster init`, and runs the commands that it prints.
const runPrinted = " > said\nsed -n '/^next:$/,/^$/s/^  //p' said > next; . ./next"

// inviteFourth adds ns4, from the directory of `eider cluster init`.
const inviteFourth = `line=$(eider cluster invite ns4=192.0.2.4 | tail -n 1); ssh ns4 "$line"`

// installedHosts are the hosts of testdata/machines.sh, as seen from the computer of an operator.
type installedHosts struct {
	t    *testing.T
	dist string // the directory with the packages, in which the operator starts
}

// installCluster installs the cluster of docs/offline-ca.md. Like RunInNamespaces, it re-executes the
// test; it returns nil in the parent process, where the test must return.
func installCluster(t *testing.T) *installedHosts {
	t.Helper()
	h := emptyHosts(t)
	if h != nil {
		h.run(ManualBlocks(t, "install:")[0], strings.TrimSpace(ManualBlocks(t, "offline CA:")[0])+runPrinted)
	}
	return h
}

// installPackage returns the commands that install the package on a list of hosts.
func installPackage(t *testing.T, hosts string) string {
	return strings.Replace(ManualBlocks(t, "install:")[0], "192.0.2.1 192.0.2.2 192.0.2.3", hosts, 1)
}

// emptyHosts is like installCluster, but installs nothing.
func emptyHosts(t *testing.T) *installedHosts {
	t.Helper()
	RequireTools(t, "dpkg", "dig", "setpriv", "nsenter")
	h := &installedHosts{t: t, dist: os.Getenv(packagesEnv)}
	if h.dist == "" {
		h.dist = makePackages(t)
	}
	if !RunInNamespaces(t, packagesEnv+"="+h.dist) {
		return nil
	}
	return h
}

// run runs lines with the working directory and environment of the previous call.
func (h *installedHosts) run(lines ...string) string {
	h.t.Helper()
	script := "set -euo pipefail; . ./env; cd \"$PWD\"; set -x; . /dev/stdin; export -p > " + h.dist + "/env"
	if _, err := os.Stat(filepath.Join(h.dist, "env")); err != nil {
		hostsScript, err := filepath.Abs("testdata/machines.sh")
		require.NoError(h.t, err)
		script = "bash " + hostsScript
		lines = append(lines, "export -p > "+h.dist+"/env")
	}
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir = h.dist
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(strings.Join(lines, "\n"), "amd64", runtime.GOARCH))
	cmd.Env = append(os.Environ(), "PATH="+timelimit.Dir(Binary)+":"+os.Getenv("PATH"),
		"EIDER_CONTEXTS_FILE="+filepath.Join(h.dist, "contexts.json"))
	out, err := cmd.CombinedOutput()
	require.NoError(h.t, err, "the script failed: %v\n%s", err, out)
	return string(out)
}

// node returns the node on the host with this address.
func (h *installedHosts) node(addr string) *eidertest.Node {
	data := filepath.Join("/run/machines", addr, "root/var/lib/eider")
	return &eidertest.Node{ID: addr, Query: addr + ":53", DataDir: data, Socket: filepath.Join(data, "admin.sock")}
}

// editConfig replaces the line that starts the nodes in the operator's configuration.
func (h *installedHosts) editConfig(lines string) {
	h.t.Helper()
	path := filepath.Join(h.dist, "prod", "cluster-config.json")
	text, err := os.ReadFile(path)
	require.NoError(h.t, err)
	require.NoError(h.t, os.WriteFile(path, []byte(strings.Replace(string(text), "\"nodes\": {\n", lines, 1)), 0o644))
}

// waitRecoveryAdvised waits until the last node knows no leader. For a moment after the loss of the
// quorum, it still leads, or names its former leader.
func (h *installedHosts) waitRecoveryAdvised(node string) {
	h.t.Helper()
	h.waitOutput("ssh "+node+" eider cluster recover", "to recover from node "+node)
}

// waitVoters waits until the cluster has n voters.
func (h *installedHosts) waitVoters(n int) {
	h.t.Helper()
	testenv.Until(h.t, "the voters", func() bool {
		return strings.Count(h.run("ssh ns1 eider cluster members --json"), `"voter":true`) == n
	})
}

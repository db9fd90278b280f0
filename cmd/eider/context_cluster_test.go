package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// remoteCluster is a cluster of three nodes with certificates, and a laptop that has only contexts.
type remoteCluster struct {
	*eidertest.Cluster
	t         *testing.T
	addresses []string // operator_loc of each node
	laptop    string   // working directory of the commands
}

// startRemoteCluster starts the nodes. The current context, "all", has their addresses in order, and
// the certificate of the operator alice.
func startRemoteCluster(t *testing.T) *remoteCluster {
	if testing.Short() {
		t.Skip("it starts a cluster")
	}

	bin, err := wrappedProgram()
	require.NoError(t, err)
	c, err := eidertest.New(bin, t.TempDir(), 3,
		map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}, "secret_file": "secret.key"})
	require.NoError(t, err)

	r := &remoteCluster{Cluster: c, t: t, laptop: t.TempDir()}
	ports, err := eidertest.FreePorts(len(c.Nodes))
	require.NoError(t, err)
	for i, node := range c.Nodes {
		r.addresses = append(r.addresses, fmt.Sprintf("127.0.0.1:%d", ports[i]))
		require.NoError(t, node.Own(map[string]any{"operator_loc": r.addresses[i]}))
	}

	for _, line := range []string{"key init-secret", "certificate init", "certificate operator alice", "certificate operator bob"} {
		out, err := c.Run(strings.Fields(line)...)
		require.NoError(t, err, "%s: %s", line, out)
	}

	t.Cleanup(c.StopAll)
	require.NoError(t, c.StartAll())
	r.addContext("all", "alice", r.addresses...)
	r.run("eider context use all")
	r.waitForAll()
	return r
}

func (r *remoteCluster) addContext(name, operator string, addresses ...string) {
	r.t.Helper()
	r.run(fmt.Sprintf("eider context add --force %s %s --ca $TLS/ca.pem --cert $TLS/operator-%s.pem",
		name, strings.Join(addresses, " "), operator))
}

func (r *remoteCluster) waitForAll() {
	r.t.Helper()
	r.run("eider cluster wait --all")
	testenv.Until(r.t, "the feature level is set", func() bool {
		return strings.Count(r.run("eider cluster status --json"), `"cluster_level":`) == len(r.Nodes)
	})
}

// command returns a shell command on the laptop.
func (r *remoteCluster) command(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = r.laptop
	cmd.Env = append(os.Environ(), "TLS="+filepath.Join(r.Dir, "tls"), option.SocketVariable+"=",
		contexts.FileVariable+"="+filepath.Join(r.laptop, "contexts.json"), "PATH="+timelimit.Dir(r.Bin)+":"+os.Getenv("PATH"))
	return cmd
}

// try runs a shell command, and returns its output and its error messages.
func (r *remoteCluster) try(line string) (string, error) {
	out, err := r.command(line).CombinedOutput()
	return string(out), err
}

// run runs a shell command that must succeed, and returns its standard output.
func (r *remoteCluster) run(line string) string {
	r.t.Helper()
	var stderr bytes.Buffer
	cmd := r.command(line)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(r.t, err, "%s failed: %v\n%s%s", line, err, out, &stderr)
	return strings.TrimSpace(string(out))
}

// fails runs a shell command that must fail with a message.
func (r *remoteCluster) fails(line, message string) {
	r.t.Helper()
	out, err := r.try(line)
	require.Error(r.t, err, out)
	assert.Contains(r.t, out, message, line)
}

// leader returns the position of the leader.
func (r *remoteCluster) leader() int {
	id := r.run("eider cluster wait --leader >&2 && eider cluster status --leader")
	return slices.IndexFunc(r.Nodes, func(n *eidertest.Node) bool { return n.ID == id })
}

func TestChangesNameTheImplicitContext(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	for line, want := range map[string]int{
		"eider cluster wait":                     1,
		"eider zone create a.test":               1,
		"eider zone create b.test --context all": 0,
		"eider zone list":                        0,
		"eider config reload -n 1":               1,
	} {
		out, err := r.try(line)
		require.NoError(t, err, out)
		assert.Equal(t, want, strings.Count(out, "eider: using context all\n"), line)
	}
	r.checkSilentAddressIsTriedLast()
}

func (r *remoteCluster) checkSilentAddressIsTriedLast() {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(r.t, err)
	defer silent.Close()
	r.addContext("all", "alice", silent.Addr().String(), r.addresses[0])
	want := r.addresses[0] + "," + silent.Addr().String()
	assert.Contains(r.t, r.run("eider zone list && eider context list"), want)
}

// Users set the variable for curl, too.
func TestTokenVariableDoesNotBreakOtherCredentials(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	for _, line := range []string{
		"cd " + r.Dir + " && eider cluster wait",
		"eider zone list --socket " + r.Nodes[0].Socket,
		"EIDER_CA=$TLS/ca.pem eider zone list --socket " + r.Nodes[0].Socket,
		"EIDER_CA=$TLS/ca.pem EIDER_CERT=$TLS/operator-bob.pem eider zone list --socket " + r.addresses[0],
	} {
		out, err := r.try("export EIDER_TOKEN=invalid; " + line)
		require.NoError(t, err, out)
		assert.Equal(t, 1, strings.Count(out, "$EIDER_TOKEN is ignored"), line)
	}
}

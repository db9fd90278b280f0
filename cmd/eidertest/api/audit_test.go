package api_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The audit log records the actor, action and outcome of every membership operation, including
// refused ones.
func TestMembershipOperationsAreAudited(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	text, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(text, &conf))
	for id, keys := range conf["nodes"].(map[string]any) {
		keys.(map[string]any)["audit_file"] = filepath.Join(c.Dir, "audit-"+id)
	}

	text, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, text, 0o644))

	require.NoError(t, c.StartAll())
	leader := c.Nodes[LeaderIndex(t, c)]
	testenv.Until(t, "three nodes are voters", func() bool { return VoterIDs(leader) == "0 1 2" })
	target := c.Nodes[(LeaderIndex(t, c)+1)%3]
	other := c.Nodes[(LeaderIndex(t, c)+2)%3]

	operations := []struct {
		what, outcome string
		args          []string
	}{
		{what: "member join 9", outcome: "OK", args: []string{"cluster", "admit", "9", "--non-voter"}},
		{what: "member remove 9", outcome: "OK", args: []string{"cluster", "remove", "9"}},
		{what: "member remove 7", outcome: "FAILED", args: []string{"cluster", "remove", "7"}},
		{what: "member demote " + other.ID, outcome: "OK", args: []string{"cluster", "demote", other.ID}},
		{what: "member promote " + other.ID, outcome: "OK", args: []string{"cluster", "promote", other.ID}},
		{what: "member cleanup", outcome: "OK", args: []string{"cluster", "cleanup", "24h"}},
		{what: "recover anyway=false", outcome: "FAILED", args: []string{"cluster", "recover", "--yes"}},
		{what: "leadership transfer " + other.ID, outcome: "OK", args: []string{"cluster", "transfer-leader", other.ID}},
		{what: "member leave", outcome: "OK", args: []string{"cluster", "leave"}},
	}

	for _, op := range operations {
		out, err := c.Run(append(op.args, SocketOption(target))...)
		require.Equal(t, op.outcome == "OK", err == nil, "eider %s: %s: %+v", strings.Join(op.args, " "), out, err)
	}

	file := filepath.Join(c.Dir, "audit-"+target.ID)
	testenv.Until(t, "the last operation is in the audit log", func() bool {
		b, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(b), `"what":"member leave"`)
	})

	b, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, op := range operations {
		found := false
		for line := range strings.Lines(string(b)) {
			var entry struct {
				Who     string `json:"who"`
				What    string `json:"what"`
				Outcome string `json:"outcome"`
			}

			require.NoError(t, json.Unmarshal([]byte(line), &entry))
			found = found ||
				(strings.HasPrefix(entry.What, op.what) && entry.Outcome == op.outcome && entry.Who != "" &&
					!strings.HasPrefix(entry.Who, "node "))
		}
		assert.True(t, found, "no entry %q with outcome %s and an actor in\n%s", op.what, op.outcome, b)
	}
}

// An audit file that is a pipe without a reader blocks neither the start of a node nor, after
// SIGHUP, its shutdown.
func TestAuditPipeWithoutReader(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	c := NewCluster(t, 0, nil)
	node, err := c.Add("0", map[string]any{"audit_file": pipe})
	require.NoError(t, err)
	require.NoError(t, node.Start())
	require.True(t, node.Wait(eidertest.Patience), "the node runs without a reader")
	require.Contains(t, node.Log(), "no process reads the pipe")
	reader, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	require.NoError(t, node.Start())
	LeaderIndex(t, c)
	require.NoError(t, reader.Close())
	testenv.Until(t, "the node detects that the pipe has no reader", func() bool {
		node.Signal(syscall.SIGHUP) // a child process of another test may briefly inherit the reader
		return strings.Contains(node.Log(), "failed to reopen the audit file")
	})
	_, err = node.Stop()
	assert.NoError(t, err)
}

// The line of a signed update has the address of the client as well as the key.
func TestUpdatesAreAuditedWithTheirAddress(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	file := filepath.Join(c.Dir, "audit")
	require.NoError(t, c.Nodes[0].Own(map[string]any{"audit_file": file}))
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "zone", "create", "zone.test")
	Run(t, c, "key", "add", "dhcp", "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "dhcp", "--allow", "update")
	KeyClient{T: t, Node: c.Nodes[0], Key: "dhcp"}.Update(nil, dns.RcodeSuccess, "", "+pc A 192.0.2.1")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Contains(t, string(text), `"who":"key dhcp.","from":"127.`, "audit log")
}

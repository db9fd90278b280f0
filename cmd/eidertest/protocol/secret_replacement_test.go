package protocol_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestSecretIsReplacedDuringUpdatesAndFailover(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "each node has its own secret file")
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	original := filepath.Join(c.Dir, "secret.key")
	Run(t, c, "key", "init-secret")

	fileOf := func(node *eidertest.Node) string { return filepath.Join(c.Dir, "host"+node.ID, "secret.key") }
	startAll := func() {
		for _, node := range c.Nodes {
			// They share the configuration, and read this key only once.
			require.NoError(t, node.Top(map[string]any{"secret_file": fileOf(node)}))
			require.NoError(t, node.Start())
			testenv.Until(t, "the node runs", func() bool { return node.Get("/v1/status", new(NodeStatus)) == nil })
		}
		Run(t, c, "cluster", "wait", "--all")
	}

	distribute := func(file string, nodes ...*eidertest.Node) {
		for _, node := range nodes {
			RunEider(t, c, "key", "new-secret", "--from", file, "-d", filepath.Dir(fileOf(node)))
		}
	}
	wantRefused := func(line, reason string) {
		t.Helper()
		WaitOutput(t, reason, func() string { // on a busy host, a slow node may be the reason at first
			out, err := c.Run(append(strings.Fields(line), "-c", c.Config)...)
			require.Error(t, err, "%s succeeded, want a refusal: %s", line, out)
			return out
		})
	}

	// The old secret protects a keytab, TSIG keys and signing keys.
	for _, node := range c.Nodes {
		require.NoError(t, access.InitFrom(fileOf(node), original))
	}
	startAll()
	importServices(t, c, dnsService)
	RunLines(t, c, "zone create zone.test dnssec=on notify=off", "zone create deleted.test dnssec=on notify=off",
		"key add ddns --secret "+UpdateSecret, "acl add --zone zone.test --key ddns --allow update", "acl add --allow update "+machineRule,
		"key add rolled", "cluster wait --all", "backup older", "zone delete --force deleted.test")
	_, dnskey := TrustAnchor(t, c, "zone.test")
	machine := negotiateAs(t, c.Nodes[0], pc1)

	at := LeaderIndex(t, c)
	leader := c.Nodes[at]
	others := []*eidertest.Node{c.Nodes[(at+1)%3], c.Nodes[(at+2)%3]}
	probe, err := others[0].Probe(50, "zone.test.", dns.TypeSOA, func(r *dns.Msg) bool { return len(r.Answer) > 0 })
	require.NoError(t, err)
	stopUpdates := UpdateContinuously(t, others)

	// The switch needs the new secret on every node, and survives the leader.
	RunEider(t, c, "key", "new-secret", "-d", c.Dir)
	next := access.SecretFiles(original)[1]
	oldID := access.NewSecret(original).Fingerprint()
	newID := access.NewSecret(next).Fingerprint()
	distribute(next, others...)
	wantRefused("key switch-secret -n "+others[0].ID, "is missing on node "+leader.ID)
	distribute(next, leader)
	admin := client.New(leader.Socket)
	defer admin.Close()

	testenv.Until(t, "the switch", func() bool {
		_, err := admin.SwitchSecret(t.Context(), newID)
		return err == nil
	})
	leader.Kill() // usually before it has re-encrypted anything
	WaitOutput(t, "secret_not_retired", func() string { out, _ := c.Run("cluster", "health", "-c", c.Config); return out })
	RunLines(t, c, "key switch-secret -n "+others[0].ID, "key retire-secret -n "+others[1].ID)
	names := stopUpdates()
	require.NoError(t, probe.Stop())
	t.Logf("%d updates and %d queries", len(names), probe.Sent)

	// Everything works without the old secret.
	for _, node := range c.Nodes {
		node.Kill()
		require.NoError(t, os.Remove(fileOf(node)))
	}
	startAll()
	for _, name := range names {
		testenv.Until(t, name+" exists", func() bool { return len(leader.Data(name, dns.TypeA)) == 1 })
	}
	wantKerberosUpdate(t, machine, leader, "add pc1 A 192.0.2.1", "NOERROR")
	negotiateAs(t, leader, pc2)
	RunLines(t, c, "zone undelete deleted.test", "record add new.deleted.test A 192.0.2.1", "dnssec check zone.test",
		"backup newer", "zone delete --force zone.test")
	RunEider(t, c, "backup", "verify", "--deep", "--secret-file", next, "newer")
	out := Run(t, c, "changes", "--all")
	assert.Contains(t, out, "current="+newID, "the history")
	assert.NotContains(t, out, "(new secret)")

	for file, id := range map[string]string{"older": oldID, "newer": newID} {
		assert.Contains(t, RunEider(t, c, "backup", "verify", file), "need the secret "+id+"\n", "the %s backup", file)
	}

	// Only the keys of the older backup still need it.
	assert.NotContains(t, Run(t, c, "restore", "--zone", "zone.test", "--as", "copy.test", "older"), oldID, "a copy has no keys")
	wantRefused("restore --exact --yes older", "need the secret "+oldID)
	distribute(original, c.Nodes...)
	RunLines(t, c, "key rotate rolled")
	out = Run(t, c, "restore", "--exact", "--dry-run", "older")
	assert.NotContains(t, out, "keys: ddns", "only the key rolled differs from the backup")
	assert.Contains(t, out, "~ keys: rolled")
	assert.Contains(t, Run(t, c, "restore", "--exact", "--yes", "older"), "eider key rotate", "no warning about the old keys")

	WaitOutput(t, oldID+"\tretired\tvalues=0", func() string { return Run(t, c, "key", "list-secrets") })
	_, restored := TrustAnchor(t, c, "zone.test")
	assert.Equal(t, dnskey, restored)

	KeyClient{T: t, Node: leader, Key: "ddns"}.Update(nil, dns.RcodeSuccess, "", "+last A 192.0.2.1")
}

func TestOldSecretOfKeyNeverRemainsSilently(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates the secret file")
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.Nodes[0].Start())
	RunLines(t, c, "cluster wait --all", "key add ddns --secret "+UpdateSecret, "key add other", "backup older")
	out, err := c.Run("key", "rotate", "ddns", "--secret", UpdateSecret, "-c", c.Config)
	require.Error(t, err, "a rotation to the same secret")
	assert.Contains(t, out, "already has this secret", "a rotation to the same secret")
	for _, tt := range []struct {
		line  string
		warns bool
	}{{"key remove other", false}, {"key rotate ddns", true}} {
		RunLines(t, c, tt.line)
		out := Run(t, c, "restore", "--exact", "--yes", "older")
		assert.Equal(t, tt.warns, strings.Contains(out, "eider key rotate"), "the restore after %s", tt.line)
	}
}

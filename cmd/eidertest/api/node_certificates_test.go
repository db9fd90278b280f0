package api_test

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func wantInOutput(t *testing.T, out, want string) {
	t.Helper()
	assert.Contains(t, out, want, "missing %q in:\n%s", want, out)
}

func waitCertificatesInUse(t *testing.T, c *eidertest.Cluster, n int) {
	t.Helper()
	testenv.Until(t, "the certificates are recorded", func() bool {
		out, _ := c.Run("certificate", "list", "-c", c.Config)
		return strings.Count(out, "in-use") == n
	})
}

// With auto_join, only the revocation keeps a removed node with an empty disk out.
func TestRevokedNodeCertificate(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}, "auto_join": true})
	ports, err := eidertest.FreePorts(len(c.Nodes))
	require.NoError(t, err)
	for i, n := range c.Nodes {
		require.NoError(t, n.Own(map[string]any{"operator_loc": fmt.Sprintf("127.0.0.1:%d", ports[i])}))
	}

	remote := func(node int, args ...string) string {
		args = append(args, "--socket", fmt.Sprintf("127.0.0.1:%d", ports[node]),
			"--ca", filepath.Join(c.Dir, "tls/ca.pem"), "--cert", filepath.Join(c.Dir, "tls/operator-alice.pem"))
		out, _ := RunProgram(t, []string{"EIDER_CONTEXTS_FILE=" + filepath.Join(c.Dir, "laptop.json")}, "", Binary, args...)
		return out
	}

	RunLines(t, c, "certificate init", "certificate operator alice")
	require.NoError(t, c.StartAll())
	waitCertificatesInUse(t, c, 3)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "admin", "admin")}
	stolen := c.Nodes[2]
	const path = "/eider/v1/node-certificates"

	for body, want := range map[string]int{
		`{"node":"2"}`: http.StatusConflict, `{"node":"7"}`: http.StatusNotFound, `{"node":"2","serial":"0"}`: http.StatusNotFound,
		`{}`: http.StatusBadRequest, `{"certificate":"AAAA"}`: http.StatusBadRequest,
	} {
		status, text, _ := admin.DoWithRetry("POST", path+"/revoke", body)
		assert.Equal(t, want, status, "%s: %s", body, text)
	}

	wantInOutput(t, Run(t, c, "certificate", "revoke", "2"), "--node-id")

	// The certificate can be revoked after the removal of its node.
	_, _ = stolen.Stop()
	wantInOutput(t, Run(t, c, "cluster", "remove", "2"), "eider certificate revoke")
	wantInOutput(t, Run(t, c, "certificate", "revoke", "--node-id", "2", "--dry-run"), "DRY-RUN node=2 revoked=")
	assert.NotContains(t, Run(t, c, "certificate", "list"), " revoked ", "the dry run has revoked a certificate")

	wantInOutput(t, Run(t, c, "certificate", "revoke", "--node-id", "2"), "OK node=2 revoked=")
	_, text, _ := admin.DoWithRetry("GET", path, "")
	var list []client.NodeCertificate
	require.NoError(t, json.Unmarshal([]byte(text), &list), text)
	require.Len(t, list, 3)
	require.True(t, list[2].IsRevoked(), text)

	_, text, _ = admin.DoWithRetry("POST", path+"/revoke", fmt.Sprintf(`{"node":"2","serial":%q}`, strings.ToUpper(list[2].Serial)))
	wantInOutput(t, text, list[2].Serial)
	wantInOutput(t, Run(t, c, "changes", "--all"), "node 2 serial "+list[2].Serial)
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "backup", "revoked.backup")

	require.NoError(t, stolen.Start()) // it still counts itself as a member
	require.True(t, stolen.Wait(eidertest.Patience), "the removed node keeps running")

	wantInOutput(t, stolen.Log(), "removed from the cluster")
	WaitOutput(t, " revoked ", func() string { return remote(0, "certificate", "list") })

	// With an empty disk, the node cannot join again.
	_, _ = stolen.Stop()
	require.NoError(t, os.RemoveAll(stolen.DataDir))
	require.NoError(t, stolen.Start())
	WaitOutput(t, "which is revoked", func() string { out, _ := c.Run("cluster", "health", "--socket", stolen.Socket); return out })
	WaitOutput(t, list[2].Serial+" is revoked", func() string { return remote(2, "zone", "list") })
	assert.NotContains(t, Run(t, c, "cluster", "members"), stolen.Raft, "the revoked node has connected")

	c.StopAll() // a new cluster with the same files
	for _, n := range c.Nodes {
		require.NoError(t, os.RemoveAll(n.DataDir))
	}
	require.NoError(t, c.StartAll())
	waitCertificatesInUse(t, c, 3)
	wantInOutput(t, Run(t, c, "restore", "revoked.backup"), "so it stays valid")
	Run(t, c, "certificate", "node", "2", "--force")
	testenv.Until(t, "the renewal is recorded", func() bool { return strings.Contains(Run(t, c, "certificate", "list"), "unused") })
	Run(t, c, "restore", "revoked.backup", "--yes")
	wantInOutput(t, Run(t, c, "certificate", "list"), "revoked")
	Run(t, c, "cluster", "wait", "--all")

	Run(t, c, "cluster", "remove", "--force", "2")
	assert.NotContains(t, remote(2, "certificate", "revoke", "--node-id", "2"), "is a member", "at the removed node")
}

func TestCommandsNameExpiringCertificates(t *testing.T) {
	t.Parallel()
	script := RequireProgram(t, "script", "Debian: bsdutils")
	c := NewCluster(t, 1, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}})
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	addr := fmt.Sprintf("127.0.0.1:%d", ports[0])
	require.NoError(t, c.Nodes[0].Own(map[string]any{"operator_loc": addr}))
	Run(t, c, "certificate", "init")
	file := func(name string) string { return filepath.Join(c.Dir, "tls", name) }
	ca, err := pki.LoadCA(file("ca.pem"), file("ca.key"))
	require.NoError(t, err)
	const day = 24 * time.Hour

	for role, life := range map[pki.Role]time.Duration{pki.RoleNode: 365 * day, pki.RoleOperator: 90 * day} {
		cert, key, err := ca.Issue(pki.Name{Cluster: "eider", Role: role, ID: "0"}, nil, time.Now().Add(-336*day), life)
		require.NoError(t, err)
		require.NoError(t, pki.WritePair(file(string(role)+"-0.pem"), file(string(role)+"-0.key"), []*x509.Certificate{cert}, key, true))
	}

	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)

	t.Run("only a terminal gets the warning about a node", func(t *testing.T) {
		out, err := RunProgram(t, nil, "", script, "-qec", Binary+" zone list --socket "+c.Nodes[0].Socket, "/dev/null")
		require.NoError(t, err)
		wantInOutput(t, out, "warning: node 0: its certificate expires")
		assert.NotContains(t, Run(t, c, "zone", "list"), "expires", "without a terminal")
	})

	t.Run("an expired operator certificate is named", func(t *testing.T) {
		out, _ := c.Run("zone", "list", "--socket", addr, "--ca", file("ca.pem"), "--cert", file("operator-0.pem"))
		wantInOutput(t, out, "operator-0.pem expired")
	})
}

package browser_test

import (
	"crypto/x509"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongExpiringCertificateIsAnnounced(t *testing.T) {
	eidertest.Long(t)
	b := startBrowser(t)
	c, err := eidertest.New(eider, t.TempDir(), 1, map[string]any{"secret_file": "secret.key", "tls": map[string]any{"ca_file": "ca.pem"}})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)
	runEider(t, c, "key", "init-secret")
	runEider(t, c, "certificate", "init")
	file := func(name string) string { return filepath.Join(c.Dir, name) }
	ca, err := pki.LoadCA(file("ca.pem"), file("ca.key"))
	require.NoError(t, err)
	name := pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"}
	cert, key, err := ca.Issue(name, nil, time.Now().AddDate(0, 0, -336), 365*24*time.Hour)
	require.NoError(t, err)
	require.NoError(t, pki.WritePair(file("node-0.pem"), file("node-0.key"), []*x509.Certificate{cert}, key, true))
	require.NoError(t, c.StartAll("-s"))
	runEider(t, c, "cluster", "wait")
	out := runEider(t, c, "token", "add", "alice", "--role", "admin")
	p := openSignedIn(t, b, c.Nodes[0], regexp.MustCompile(`eider_\S+`).FindString(out))
	p.waitForText("its certificate expires")
	p.navigate("#/access")
	p.wait(`[...document.querySelectorAll('p.notice')].some((n) => /needs renewal.*expires.*changes stop/.test(n.textContent))`)
}

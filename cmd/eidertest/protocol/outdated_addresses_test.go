package protocol_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// If the new addresses of an ALIAS are refused, the status of the cluster says so on every node until
// an update succeeds. Other names are updated in the meantime.
func TestRefusedAddressesAreReported(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	secret := filepath.Join(c.Dir, "secret.key")
	valid, err := os.ReadFile(secret)
	require.NoError(t, err)
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	Run(t, c, "zone", "create", "signed.test")
	Run(t, c, "zone", "set", "signed.test", "dnssec=on")
	Run(t, c, "zone", "create", "plain.test")
	Run(t, c, "record", "add", "target.plain.test", "60", "A", "192.0.2.1")
	Run(t, c, "record", "add", "www.signed.test", "60", "ALIAS", "target.plain.test")
	Run(t, c, "record", "add", "www.plain.test", "60", "ALIAS", "target.plain.test")
	WaitData(t, c.Nodes[2], "www.signed.test.", dns.TypeA, "192.0.2.1")

	restart := func(key []byte) {
		t.Helper()
		for _, n := range c.Nodes {
			_, err := n.Stop()
			require.NoError(t, err)
		}
		require.NoError(t, os.WriteFile(secret, key, 0o600))
		require.NoError(t, c.StartAll())
		WaitLeaderKnown(t, c)
	}
	invalid := strings.Repeat("ab", 32) + "\n"
	restart([]byte(invalid))
	Run(t, c, "record", "set", "target.plain.test", "60", "A", "192.0.2.2")
	WaitData(t, c.Nodes[2], "www.plain.test.", dns.TypeA, "192.0.2.2")
	for _, n := range c.Nodes {
		testenv.Until(t, "the status names the ALIAS", func() bool {
			out, _ := c.Run("cluster", "status", "-n", n.ID)
			return strings.Contains(out, "www.signed.test. keeps its previous addresses") && strings.Contains(out, "copy the secret_file")
		})
	}

	restart(valid)
	WaitData(t, c.Nodes[2], "www.signed.test.", dns.TypeA, "192.0.2.2")
	testenv.Until(t, "the status is clean again", func() bool {
		out, _ := c.Run("cluster", "status")
		return !strings.Contains(out, "previous addresses")
	})
}

package dnssec_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// writeLargeZone writes a zone file whose signatures do not fit into one change.
func writeLargeZone(t *testing.T, hosts int) (path string) {
	t.Helper()
	var zone strings.Builder
	zone.WriteString("$ORIGIN example.org.\n$TTL 300\n@ SOA ns1 admin 1 3600 600 86400 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range hosts {
		fmt.Fprintf(&zone, "host%d A 192.0.2.%d\n", i, i%250)
	}
	return WriteFile(t, filepath.Join(t.TempDir(), "large.zone"), zone.String())
}

// A load that is too large to sign in one change waits until it is signed, even across a leader
// change. The zone is consistent throughout.
func TestLargeLoadOfSignedZone(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 3, "on")
	path := writeLargeZone(t, 4500)
	node := FollowerOf(t, c)
	leader := c.Nodes[LeaderIndex(t, c)]
	signatureCount := func() float64 { n, _ := leader.Figure("eider_dnssec_signatures_total"); return n }
	before := signatureCount()
	loaded := make(chan string, 1)

	go func() {
		out, err := c.Run("zone", "load", "example.org="+path, "-n", node.ID, "-c", c.Config)
		loaded <- fmt.Sprint(out, err)
	}()

	testenv.Until(t, "the load is being signed", func() bool { return signatureCount() > before+1000 || len(loaded) > 0 })
	leader.Kill()
	out := <-loaded
	assert.Contains(t, out, "OK index=")
	assert.Contains(t, out, "example.org. is being signed")

	WantLine(t, node, "ADD: more.example.org A 192.0.2.1", "OK")
	for _, n := range c.Nodes { // only with Eider: third-party tools take seconds for this many signatures
		if n == leader {
			continue
		}
		out, err := c.Run("dnssec", "check", "example.org", "-n", n.ID, "-c", c.Config)
		require.NoError(t, err, "node %s: %s", n.ID, out)
		assert.Regexp(t, "^OK ", out, "node %s", n.ID)
	}
}

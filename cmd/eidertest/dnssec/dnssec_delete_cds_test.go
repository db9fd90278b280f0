package dnssec_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// While CDS records request a DS record, the parent zone may already contain it. Deleting the zone
// then requires --force, or confirmation that there is no DS record.
func TestDeleteWhileCDSRequestsDS(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,propagation=1s")
	file := filepath.Join(t.TempDir(), "asks.test.zone") // resolvers forget the unsigned zone within a second
	require.NoError(t, os.WriteFile(file, []byte("@ 1 SOA ns h 1 2 3 4 1\n@ 1 NS ns\nns 1 A 192.0.2.1\n"), 0o600))
	Run(t, c, "zone", "load", "asks.test="+file)
	Run(t, c, "zone", "set", "asks.test", "dnssec=on,propagation=1s")
	testenv.Until(t, "zone delete requires --force", func() bool {
		out, err := c.Run("zone", "delete", "--dry-run", "asks.test", "-c", c.Config)
		return err != nil && strings.Contains(out, "CDS") && strings.Contains(out, "--force")
	})
	out, err := c.Run("zone", "delete", "asks.test", "-c", c.Config)
	require.Error(t, err, "without --force")
	assert.Contains(t, out, "dnssec=off", "without --force")
	Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "asks.test", "none")
	testenv.Until(t, "the zone is deleted after that TTL", func() bool {
		_, err := c.Run("zone", "delete", "asks.test", "-c", c.Config)
		return err == nil
	})
}

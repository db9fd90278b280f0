package dnssec_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The dump of a signed zone with a POOL can be loaded into another cluster.
func TestSignedDumpWithPoolLoadsElsewhere(t *testing.T) {
	t.Parallel()
	from := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, from, "key", "init-secret")
	Run(t, from, "record", "set", "www.zone.test", "60", "POOL", "192.0.2.1", "192.0.2.2")
	Run(t, from, "zone", "set", "zone.test", "dnssec=on")
	path := filepath.Join(t.TempDir(), "zone")
	require.NoError(t, os.WriteFile(path, []byte(Run(t, from, "zone", "dump", "zone.test")), 0o600))

	to := StartCluster(t, 1, nil)
	Run(t, to, "zone", "delete", "zone.test", "--force")
	out := Run(t, to, "zone", "load", path)
	assert.Contains(t, out, "is now unsigned", "there is no warning that the zone is no longer signed")
	WaitData(t, to.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.1", "192.0.2.2")
	assert.Contains(t, Run(t, to, "zone", "dump", "zone.test"), "POOL", "the POOL is missing")
}

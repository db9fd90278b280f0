package dnssec_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
	if out := Run(t, to, "zone", "load", path); !strings.Contains(out, "is now unsigned") {
		t.Errorf("there is no warning that the zone is no longer signed:\n%s", out)
	}
	WaitData(t, to.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.1", "192.0.2.2")
	if out := Run(t, to, "zone", "dump", "zone.test"); !strings.Contains(out, "POOL") {
		t.Errorf("the POOL is missing:\n%s", out)
	}
}

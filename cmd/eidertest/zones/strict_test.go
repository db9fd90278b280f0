package zones_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// With --strict, an invalid zone file stops the node even without a quorum. Otherwise it could run
// for days and exit when its peers arrive.
func TestStrictWithoutQuorum(t *testing.T) {
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 3, nil) // the other nodes never start
	require.NoError(t, err)
	t.Cleanup(func() { c.Nodes[0].Kill() })
	bad := filepath.Join(c.Dir, "bad.zone")
	require.NoError(t, os.WriteFile(bad, []byte("$ORIGIN bad.test.\n@ 300 SOA ns hm 1 2 3 4 5\n@ 300 NS ns\nns 300 A 192.0.2\n"), 0o600))
	node := c.Nodes[0]
	_ = node.Start("--strict", "-z", bad) // it may have exited already
	testenv.Until(t, "the node exits", func() bool { return !node.Running() })
	assert.Contains(t, node.Log(), "bad.zone:4:")
}

// A zone file may be a pipe, which can be read only once, although --strict validates it before
// loading.
func TestZoneFileFromPipe(t *testing.T) {
	t.Parallel()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("bash is not installed")
	}
	c := NewCluster(t, 1, nil)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	node := c.Nodes[0]
	node.Bin = filepath.Join(c.Dir, "from-a-command")
	require.NoError(t, os.WriteFile(node.Bin, fmt.Appendf(nil, "#!%s\nexec %s \"$@\" -z zone.test=<(cat %s)\n", bash, Binary, ZoneFile(c)),
		0o755))
	require.NoError(t, node.Start("--strict"))
	testenv.Until(t, "the zone is loaded or the node exits", func() bool {
		return len(node.Data("www.zone.test.", dns.TypeA)) > 0 || !node.Running()
	})
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

package zones_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A restore shortens no lease, and its grace period outlasts a restart.
func TestRestoreEndsNoLease(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	leaseOf := func(name string) time.Duration {
		var rec struct{ Expires time.Time }
		require.NoError(t, json.Unmarshal([]byte(Run(t, c, "record", "list", "--json", "--type", "A", name+".zone.test")), &rec))
		return max(time.Until(rec.Expires), 0).Round(time.Hour)
	}
	for _, name := range []string{"renewed", "permanent", "removed"} {
		RunLines(t, c, "record add --expires 2h "+name+".zone.test A 192.0.2.1")
	}
	RunLines(t, c, "backup saved", "record add --expires 9h renewed.zone.test A 192.0.2.1",
		"record add permanent.zone.test A 192.0.2.1", "record remove removed.zone.test A", "restore saved")
	for name, want := range map[string]time.Duration{"renewed": 9 * time.Hour, "permanent": 2 * time.Hour, "removed": 2 * time.Hour} {
		got := leaseOf(name)
		assert.Equal(t, want, got, "%s has a lease of %v, want %v", name, got, want)
	}

	AddLeased(t, node, "1s", "short.zone.test 60 A 192.0.2.2")
	_, err := node.Stop()
	require.NoError(t, err)
	before := len(node.Log())
	require.NoError(t, node.Start())
	testenv.Until(t, "the grace period continues", func() bool {
		return strings.Contains(node.Log()[before:], "suspended the end of leases")
	})
	WaitData(t, node, "short.zone.test.", dns.TypeA, "192.0.2.2")
}

// A repeated restore does not take the records that the interrupted one has added for permanent ones.
func TestInterruptedRestoreKeepsUnownedLeases(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	RunLines(t, c, "zone create deleted.test", "zone create changed.test")
	zones := []string{"deleted.test", "changed.test", "zone.test"} // the last is signed
	for _, zone := range zones {
		RunLines(t, c, "record add --expires 2h lab."+zone+" A 192.0.2.1")
	}
	RunLines(t, c, "backup saved", "zone delete deleted.test", "record remove lab.changed.test A", "record remove lab.zone.test A")
	restoreInSteps(t, c, func() {}, "saved")
	for _, zone := range zones {
		out := Run(t, c, "record", "list", "--type", "A", "lab."+zone)
		assert.Contains(t, out, "expires=", "the record has no lease")
	}
}

// An equal address that a POOL generates is not a record that has become permanent.
func TestLeaseReturnsInPlaceOfAPool(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "record add --expires 2h lab.zone.test 60 A 192.0.2.1", "backup saved")
	WriteFile(t, filepath.Join(c.Dir, "dump"), Run(t, c, "zone", "dump", "zone.test"))
	for _, command := range []string{"restore saved", "zone load --with-owners --force zone.test=dump"} {
		RunLines(t, c, "record set lab.zone.test 60 POOL 192.0.2.1", command)
		out := Run(t, c, "record", "list", "lab.zone.test")
		assert.Contains(t, out, "expires=", "after %s, the record has no lease", command)
	}
}

// The leases of a zone may exceed one change.
func TestInterruptedRestoreKeepsManyLeases(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	const count = 100
	saveLargeLeasedRecords(t, c, count)

	restoreInSteps(t, c, func() {}, "saved")

	assert.Equal(t, count, strings.Count(Run(t, c, "record", "list"), "expires="))
}

// saveLargeLeasedRecords writes the backup "saved" with leased records in zone.test, and deletes the zone.
func saveLargeLeasedRecords(t *testing.T, c *eidertest.Cluster, count int) {
	t.Helper()
	var lines strings.Builder
	for i := range count { // large records exceed the change sooner
		fmt.Fprintf(&lines, "h%d.zone.test 60 TXT%s\n", i, strings.Repeat(" "+strings.Repeat("x", 250), 12))
	}
	WriteFile(t, filepath.Join(c.Dir, "records"), lines.String())
	RunLines(t, c, "record add --owner dhcp --expires 2h --split --file records", "backup saved", "zone delete --force zone.test")
}

package zones_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A single zone is restored with a higher serial, or under another name. The rest of the cluster is
// unchanged.
func TestRestoreOneZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	for _, zone := range []string{"other.test", "gone.test"} {
		RunEider(t, c, "zone", "create", "-c", c.Config, zone)
		WantLine(t, node, "ADD: old."+zone+" A 192.0.2.1", "OK")
	}

	RunEider(t, c, "zone", "set", "-c", c.Config, "zone.test", "notify=off")
	RunEider(t, c, "zone", "delete", "-c", c.Config, "gone.test")
	file := filepath.Join(t.TempDir(), "eider.backup")
	assert.Contains(t, RunEider(t, c, "backup", "-c", c.Config, file), " deleted=1")

	WantLine(t, node, "ADD: new.other.test A 192.0.2.2", "OK")
	WantLine(t, node, "REMOVE: www.zone.test", "OK")
	RunEider(t, c, "zone", "set", "-c", c.Config, "zone.test", "notify=")
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", "zone.test", "--prefix", "198.51.100.0/24", "--allow", "update")
	otherSerial := ZoneSerial(t, node, "other.test.")
	serialBefore := ZoneSerial(t, node, "zone.test.")

	t.Run("an unknown zone is refused with similar names", func(t *testing.T) {
		tests := []struct{ zone, want string }{
			{zone: "zones.test", want: "similar names: zone.test."},
			{zone: "sub.other.test", want: "similar names: other.test."},
			{zone: "nothing-like-it.example", want: "no similar name among its 2 zones"},
		}

		for _, tt := range tests {
			out, err := c.Run("restore", "-c", c.Config, "--zone", tt.zone, file)
			require.Error(t, err, "restoring %s: %s", tt.zone, out)
			assert.Contains(t, out, "the backup has no zone "+tt.zone, "restoring %s", tt.zone)
			assert.Contains(t, out, tt.want, "restoring %s", tt.zone)
		}
	})

	t.Run("conflicting options are refused", func(t *testing.T) {
		for _, bad := range [][]string{
			{"--zone", "zone.test", "--exact"}, {"--as", "x.test"}, {"--zone", "zone.test", "--as", "other.test"},
		} {
			out, err := c.Run(append(append([]string{"restore", "-c", c.Config}, bad...), file)...)
			assert.Error(t, err, "restore %v: %s", bad, out)
		}
	})

	t.Run("only the named zones are restored", func(t *testing.T) {
		RunEider(t, c, "restore", "-c", c.Config, "--with-settings", "--zone", "zone.test", "--zone", "gone.test", file)
		RunEider(t, c, "restore", "-c", c.Config, "--zone", "zone.test", "--as", "copy.example", file)

		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		WaitData(t, node, "old.gone.test.", dns.TypeA, "192.0.2.1")
		WaitData(t, node, "www.copy.example.", dns.TypeA, "192.0.2.80")
		WaitData(t, node, "copy.example.", dns.TypeNS, "ns1.copy.example.")
		WaitData(t, node, "new.other.test.", dns.TypeA, "192.0.2.2")
		assert.Greater(t, ZoneSerial(t, node, "zone.test."), serialBefore)
		assert.Equal(t, otherSerial, ZoneSerial(t, node, "other.test."))
		assert.Contains(t, RunEider(t, c, "zone", "show", "-c", c.Config, "zone.test"), "notify     off", "restored settings")
		assert.Contains(t, RunEider(t, c, "acl", "list", "-c", c.Config), "198.51.100.0/24", "access rules added after the backup")
	})

	t.Run("a full restore keeps later keys and rules", func(t *testing.T) {
		Run(t, c, "key", "init-secret")
		RunEider(t, c, "key", "add", "-c", c.Config, "later")
		secret := RunEider(t, c, "key", "export", "-c", c.Config, "later")
		RunEider(t, c, "zone", "create", "-c", c.Config, "closed.test")
		RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", "closed.test", "--key", "later", "--allow", "query")
		rules := RunEider(t, c, "acl", "list", "-c", c.Config)

		RunEider(t, c, "restore", "-c", c.Config, file)

		assert.Equal(t, rules, RunEider(t, c, "acl", "list", "-c", c.Config), "rules after the restore")
		assert.Equal(t, secret, RunEider(t, c, "key", "export", "-c", c.Config, "later"), "key added after the backup")

		r, err := node.Ask("udp", "closed.test.", dns.TypeSOA)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeRefused, r.Rcode, "restricted zone after the restore")
	})
}

// limits.deleted_for sets how long deleted zones are retained, even in an idle cluster.
func TestDeletedZoneRetention(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"deleted_for": "3s"}})
	node := c.Nodes[0]
	testenv.Until(t, "undelete is available", func() bool {
		out, err := c.Run("zone", "undelete", "-c", c.Config, "none.test")
		return err != nil && strings.Contains(out, "cannot restore zone none.test.: no deleted version")
	})
	RunEider(t, c, "zone", "delete", "-c", c.Config, "zone.test")
	metric := func(name string) float64 {
		n, err := node.Figure(name)
		if err != nil {
			return -1
		}
		return n
	}
	testenv.Until(t, "the deleted zone expires", func() bool {
		return metric("eider_deleted_zones") == 0 && metric("eider_kept_bytes") == 0
	})
	out, err := c.Run("zone", "undelete", "-c", c.Config, "zone.test")
	require.Error(t, err, "undelete succeeded after the retention period")
	assert.Contains(t, out, "cannot restore zone zone.test.: no deleted version", "undelete succeeded after the retention period")
}

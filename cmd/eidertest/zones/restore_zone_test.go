package zones_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
	if out := RunEider(t, c, "backup", "-c", c.Config, file); !strings.Contains(out, " deleted=1") {
		t.Errorf("backup printed %s", out)
	}
	WantLine(t, node, "ADD: new.other.test A 192.0.2.2", "OK")
	WantLine(t, node, "REMOVE: www.zone.test", "OK")
	RunEider(t, c, "zone", "set", "-c", c.Config, "zone.test", "notify=")
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", "zone.test", "--prefix", "198.51.100.0/24", "--allow", "update")
	other := ZoneSerial(t, node, "other.test.")
	before := ZoneSerial(t, node, "zone.test.")

	for _, tt := range []struct{ zone, want string }{
		{"zones.test", "similar names: zone.test."},
		{"sub.other.test", "similar names: other.test."},
		{"nothing-like-it.example", "no similar name among its 2 zones"},
	} {
		out, err := c.Run("restore", "-c", c.Config, "--zone", tt.zone, file)
		if err == nil || !strings.Contains(out, "the backup has no zone "+tt.zone) || !strings.Contains(out, tt.want) {
			t.Errorf("restoring %s printed %s, want a failure for the missing zone with %q", tt.zone, out, tt.want)
		}
	}
	for _, bad := range [][]string{{"--zone", "zone.test", "--exact"}, {"--as", "x.test"}, {"--zone", "zone.test", "--as", "other.test"}} {
		if out, err := c.Run(append(append([]string{"restore", "-c", c.Config}, bad...), file)...); err == nil {
			t.Errorf("restore %v succeeded, want a refusal: %s", bad, out)
		}
	}
	RunEider(t, c, "restore", "-c", c.Config, "--zone", "zone.test", "--zone", "gone.test", file)
	RunEider(t, c, "restore", "-c", c.Config, "--zone", "zone.test", "--as", "copy.example", file)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WaitData(t, node, "old.gone.test.", dns.TypeA, "192.0.2.1")
	WaitData(t, node, "www.copy.example.", dns.TypeA, "192.0.2.80")
	WaitData(t, node, "copy.example.", dns.TypeNS, "ns1.copy.example.")
	WaitData(t, node, "new.other.test.", dns.TypeA, "192.0.2.2")
	if now := ZoneSerial(t, node, "zone.test."); now <= before {
		t.Errorf("serial was %d before the restore and is %d", before, now)
	}
	if now := ZoneSerial(t, node, "other.test."); now != other {
		t.Errorf("the serial of another zone changed from %d to %d", other, now)
	}
	if out := RunEider(t, c, "zone", "show", "-c", c.Config, "zone.test"); !strings.Contains(out, "notify     off") {
		t.Errorf("restored settings: %s", out)
	}
	if out := RunEider(t, c, "acl", "list", "-c", c.Config); !strings.Contains(out, "198.51.100.0/24") {
		t.Errorf("access rules added after the backup: %s", out)
	}

	// A full restore keeps objects that were added after the backup, or reports their removal.
	Run(t, c, "key", "init-secret")
	RunEider(t, c, "key", "add", "-c", c.Config, "later")
	secret := RunEider(t, c, "key", "export", "-c", c.Config, "later")
	RunEider(t, c, "zone", "create", "-c", c.Config, "closed.test")
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", "closed.test", "--key", "later", "--allow", "query")
	out := RunEider(t, c, "restore", "-c", c.Config, file)
	if !strings.Contains(out, "eider acl add --zone zone.test. --prefix 198.51.100.0/24 --allow update") {
		t.Errorf("the removal of an access rule was not reported: %s", out)
	}
	out = RunEider(t, c, "acl", "list", "-c", c.Config)
	if !strings.Contains(out, "--zone closed.test. --key later. --allow query") || strings.Contains(out, "zone.test") {
		t.Errorf("rules after the restore: %s", out)
	}
	if out := RunEider(t, c, "key", "export", "-c", c.Config, "later"); out != secret {
		t.Errorf("key added after the backup: %s", out)
	}
	if r, err := node.Ask("udp", "closed.test.", dns.TypeSOA); err != nil || r.Rcode != dns.RcodeRefused {
		t.Errorf("restricted zone after the restore: %v, %v", r, err)
	}
}

// limits.deleted_for sets how long deleted zones are retained, even in an idle cluster.
func TestDeletedZoneRetention(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"deleted_for": "3s"}})
	node := c.Nodes[0]
	Must(t, eidertest.Until("undelete is available", func() bool {
		out, err := c.Run("zone", "undelete", "-c", c.Config, "none.test")
		return err != nil && strings.Contains(out, "cannot restore zone none.test.: no deleted version")
	}))
	RunEider(t, c, "zone", "delete", "-c", c.Config, "zone.test")
	metric := func(name string) float64 {
		n, err := node.Figure(name)
		if err != nil {
			return -1
		}
		return n
	}
	Must(t, eidertest.Until("the deleted zone expires", func() bool {
		return metric("eider_deleted_zones") == 0 && metric("eider_kept_bytes") == 0
	}))
	out, err := c.Run("zone", "undelete", "-c", c.Config, "zone.test")
	if err == nil || !strings.Contains(out, "cannot restore zone zone.test.: no deleted version") {
		t.Errorf("undelete succeeded after the retention period: %s", out)
	}
}

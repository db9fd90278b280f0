package eidertest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// zoneSerial returns the serial that a node serves for a zone.
func zoneSerial(t *testing.T, n *eidertest.Node, apex string) (serial uint32) {
	t.Helper()
	must(t, eidertest.Until("the node serves the SOA record", func() bool {
		r, err := n.Ask("udp", apex, dns.TypeSOA)
		if err != nil || len(r.Answer) != 1 {
			return false
		}
		serial = r.Answer[0].(*dns.SOA).Serial
		return true
	}))
	return serial
}

// One node of three creates a backup without a quorum. The backup can be restored into a new
// cluster and into the original one, where serials keep increasing. A damaged backup is rejected
// entirely.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	source := c.Nodes[(leaderIndex(t, c)+1)%3]
	wantLine(t, source, "ADD: kept.zone.test TXT kept", "OK")
	runEider(t, c, "zone", "create", "-c", c.Config, "two.test")
	runEider(t, c, "zone", "set", "-c", c.Config, "two.test", "serial=unixtime")
	runEider(t, c, "acl", "add", "-c", c.Config, "--zone", "zone.test", "--prefix", "198.51.100.0/24", "--allow", "update")
	for _, node := range c.Nodes {
		waitData(t, node, "kept.zone.test.", dns.TypeTXT, `"kept"`)
	}
	runEider(t, c, "cluster", "wait", "-c", c.Config, "--all")
	for _, node := range c.Nodes {
		if node != source {
			node.Kill()
		}
	}
	file := filepath.Join(t.TempDir(), "eider.backup")
	runEider(t, c, "backup", "--socket", source.Socket, file)
	if out := runEider(t, c, "backup", "verify", file); !strings.Contains(out, "zones=2") {
		t.Errorf("backup verify printed %s", out)
	}
	saved := zoneSerial(t, source, "zone.test.")

	data, err := os.ReadFile(file)
	must(t, err)
	data[len(data)/2] ^= 1
	bad := file + ".bad"
	must(t, os.WriteFile(bad, data, 0o600))
	for _, args := range [][]string{{"backup", "verify", bad}, {"restore", "--socket", source.Socket, bad}} {
		if out, err := c.Run(args...); err == nil || !strings.Contains(out, "damaged or incomplete backup") {
			t.Errorf("%v of a damaged backup: %v %s", args, err, out)
		}
	}

	for _, node := range c.Nodes {
		if node != source {
			must(t, node.Start())
		}
	}
	leaderIndex(t, c)
	for _, line := range []string{"REMOVE: kept.zone.test TXT", "REMOVE: www.zone.test A", "ADD: later.zone.test A 192.0.2.5"} {
		must(t, eidertest.Until("a change is accepted", func() bool {
			got, err := source.Line(line)
			return err == nil &&
				(strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED") || strings.HasPrefix(got, "NOT-FOUND"))
		}))
	}
	runEider(t, c, "zone", "create", "-c", c.Config, "extra.test")
	before := zoneSerial(t, source, "zone.test.")
	fresh := newCluster(t, 3, nil)
	must(t, fresh.StartAll())
	leaderIndex(t, fresh)
	for _, to := range []*eidertest.Cluster{c, fresh} {
		runEider(t, to, "restore", "-c", to.Config, "--exact", file)
		runEider(t, to, "cluster", "wait", "-c", to.Config, "--all")
		for _, node := range to.Nodes {
			waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			waitData(t, node, "kept.zone.test.", dns.TypeTXT, `"kept"`)
			waitData(t, node, "later.zone.test.", dns.TypeA)
			must(t, eidertest.Until("the zone that is not in the backup is deleted", func() bool {
				r, err := node.Ask("udp", "extra.test.", dns.TypeSOA)
				return err == nil && r.Rcode == dns.RcodeRefused
			}))
		}
		if out := runEider(t, to, "acl", "list", "-c", to.Config); !strings.Contains(out, "198.51.100.0/24") {
			t.Errorf("rules after the restore: %s", out)
		}
		if out := runEider(t, to, "zone", "show", "-c", to.Config, "two.test"); !strings.Contains(out, "unixtime") {
			t.Errorf("settings after the restore: %s", out)
		}
	}
	if now := zoneSerial(t, source, "zone.test."); now <= before {
		t.Errorf("serial is %d before and %d after the restore; want an increase", before, now)
	}
	if now := zoneSerial(t, fresh.Nodes[0], "zone.test."); now <= saved+1000 {
		t.Errorf("backup has serial %d, new cluster has %d, which secondaries may know with different content", saved, now)
	}
}

// A node creates complete backups on schedule and keeps the configured number of them.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	partial := filepath.Join(dir, ".eider-0-20260101T000000Z.backup-1234") // left behind by a crash
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(partial, []byte("half"), 0o600))
	c := startCluster(t, 1, map[string]any{"backup": map[string]any{"dir": dir, "every": "1s", "keep": 2}})
	seen := map[string]bool{}
	must(t, eidertest.Until("three backups were created and two are kept", func() bool {
		names, err := filepath.Glob(filepath.Join(dir, "eider-0-*.backup"))
		for _, name := range names {
			seen[name] = true
		}
		return err == nil && len(seen) >= 3 && len(names) <= 2
	}))
	_, err := c.Nodes[0].Stop()
	must(t, err)
	names, err := filepath.Glob(filepath.Join(dir, "*"))
	must(t, err)
	if slices.Contains(names, partial) {
		t.Error("the partial backup was not removed")
	}
	for _, name := range names {
		runEider(t, c, "backup", "verify", name)
	}
	if len(names) == 0 || !slices.IsSorted(names) {
		t.Errorf("remaining backups: %s", fmt.Sprint(names))
	}
	must(t, c.Nodes[0].Start())
	leaderIndex(t, c)
}

// A backup with a timestamp in the future neither blocks new backups nor counts toward the limit.
func TestBackupWithFutureTimestamp(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	future := filepath.Join(dir, "eider-0-29990101T000000Z.backup")
	must(t, os.WriteFile(future, nil, 0o600))
	c := startCluster(t, 1, map[string]any{"backup": map[string]any{"dir": dir, "every": "1s", "keep": 1}})
	seen := map[string]bool{}
	must(t, eidertest.Until("new backups are created and one is kept", func() bool {
		names, err := filepath.Glob(filepath.Join(dir, "eider-0-2*.backup"))
		for _, name := range names {
			seen[name] = true
		}
		return err == nil && len(seen) > 2 && len(names) == 2 && slices.Contains(names, future)
	}))
	waitLog(t, c.Nodes[0], "time in the future")
	if n := strings.Count(c.Nodes[0].Log(), "time in the future"); n != 1 {
		t.Errorf("the warning was logged %d times, want once", n)
	}
	last, err := c.Nodes[0].Figure("eider_backup_last_success_timestamp_seconds")
	if err != nil || last > float64(time.Now().Unix()) {
		t.Errorf("time of the last backup: %v, %v", last, err)
	}
}

// Producer and consumer catalogs are restored with their member zones and all settings. Restoring
// again changes nothing.
func TestRestoreOfCatalogs(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	for _, args := range [][]string{
		{"create", "catalog.test", "--ns", "invalid", "catalog=producer"},
		{"create", "member.test", "member=catalog.test,blue", "serial=unixtime"},
		{"create", "followed.test", "primaries=127.0.0.1@9", "catalog=consumer", "template=127.0.0.1@9"},
		{"create", "pulled.test", "primaries=127.0.0.1@9", "journal=count:50"},
	} {
		runEider(t, c, append(append([]string{"zone"}, args...), "-c", c.Config)...)
	}
	file := filepath.Join(t.TempDir(), "eider.backup")
	runEider(t, c, "backup", "-c", c.Config, file)
	fresh := newCluster(t, 1, nil)
	must(t, fresh.StartAll())
	leaderIndex(t, fresh)
	serial := func(c *eidertest.Cluster) int {
		_, text, _ := strings.Cut(runEider(t, c, "zone", "show", "-c", c.Config, "catalog.test"), "serial=")
		n, err := strconv.Atoi(strings.Fields(text)[0])
		must(t, err)
		return n
	}
	// Consumers must not transfer the catalog without its member zone, or they would delete that
	// zone.
	out, err := fresh.Run("restore", "-c", fresh.Config, "--zone", "catalog.test", file)
	if err == nil || !strings.Contains(out, "lacks 1 member zone,") {
		t.Errorf("restoring only the catalog: %v %s", err, out)
	}
	if now := uint32(serial(fresh)); int32(now-uint32(serial(c))) >= 0 { // RFC 1982
		t.Errorf("a catalog without its member has serial %d", now)
	}
	for range 2 {
		runEider(t, fresh, "restore", "-c", fresh.Config, file)
		if original, now := serial(c), serial(fresh); now <= original+1000 || now > 1<<30 {
			t.Errorf("catalog serial: %d before and %d after the restore", original, now)
		}
		for _, zone := range []string{"catalog.test", "member.test", "followed.test", "pulled.test"} {
			settings := func(c *eidertest.Cluster) (out []string) {
				for line := range strings.Lines(runEider(t, c, "zone", "show", "-c", c.Config, zone)) {
					if strings.HasPrefix(line, "*") {
						out = append(out, line)
					}
				}
				return out
			}
			if got, want := settings(fresh), settings(c); !slices.Equal(got, want) || len(want) == 0 {
				t.Errorf("settings of %s:\n%q\nwant\n%q", zone, got, want)
			}
		}
		out := runEider(t, fresh, "zone", "dump", "-c", fresh.Config, "catalog.test")
		if strings.Count(out, "PTR\tmember.test.") != 1 && !strings.Contains(out, "PTR member.test.") {
			t.Errorf("restored catalog:\n%s", out)
		}
	}
	runEider(t, fresh, "zone", "create", "-c", fresh.Config, "another.test", "--ns", "invalid", "catalog=producer")
	runEider(t, fresh, "zone", "create", "-c", fresh.Config, "its.test", "member=another.test")
	out, err = fresh.Run("zone", "delete", "-c", fresh.Config, "another.test")
	if err == nil || !strings.Contains(out, "its consumers would delete all members") {
		t.Errorf("deleting a catalog that has a member: %v: %s", err, out)
	}
	runEider(t, fresh, "restore", "-c", fresh.Config, "--exact", file)
	if out := runEider(t, fresh, "zone", "list", "-c", fresh.Config); strings.Contains(out, "another.test") ||
		strings.Contains(out, "its.test") {
		t.Errorf("zones after restore --exact:\n%s", out)
	}
}

// After a restore, a secondary zone that was never transferred still returns SERVFAIL, and a
// transferred one keeps its expiration time.
func TestRestoreOfSecondaryZones(t *testing.T) {
	t.Parallel()
	primary := startCluster(t, 1, nil)
	runEider(t, primary, "acl", "add", "-c", primary.Config, "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	c := newCluster(t, 1, nil)
	must(t, c.StartAll())
	leaderIndex(t, c)
	runEider(t, c, "zone", "create", "-c", c.Config, "zone.test", "primaries="+strings.Replace(primary.Nodes[0].Query, ":", "@", 1))
	runEider(t, c, "zone", "create", "-c", c.Config, "never.test", "primaries=127.0.0.1@9")
	waitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	primary.StopAll()
	expires := func(c *eidertest.Cluster) int64 {
		var z struct {
			Secondary struct {
				Expires int64 `json:"expires"`
			} `json:"secondary"`
		}
		must(t, json.Unmarshal([]byte(runEider(t, c, "zone", "show", "--json", "-c", c.Config, "zone.test")), &z))
		return z.Secondary.Expires
	}
	file := filepath.Join(t.TempDir(), "eider.backup")
	runEider(t, c, "backup", "-c", c.Config, file)
	fresh := newCluster(t, 1, nil)
	must(t, fresh.StartAll())
	leaderIndex(t, fresh)
	for range 2 {
		runEider(t, fresh, "restore", "-c", fresh.Config, file)
		waitData(t, fresh.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
		if got, want := expires(fresh), expires(c); got != want || want == 0 {
			t.Errorf("zone.test expires at %d, want %d", got, want)
		}
		if r, err := fresh.Nodes[0].Ask("udp", "www.never.test.", dns.TypeA); err != nil || r.Rcode != dns.RcodeServerFailure {
			t.Errorf("a zone that was never transferred: %v, %v", r, err)
		}
	}
}

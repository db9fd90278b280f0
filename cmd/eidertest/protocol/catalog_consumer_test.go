package protocol_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// Three nodes consume a manually written catalog from BIND (RFC 9432). Member zones are added and
// removed, even if the leader is killed midway. Existing zones are kept, mass removals need
// confirmation, and a catalog with an unknown version changes nothing.
func TestRacedCatalogConsumer(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	o := StartPrimary(t, others.BIND, c, 3600, "cat.test", "m1.test", "m2.test")
	primaries := "primaries=" + strings.Replace(o.Addr, ":", "@", 1) + "%out"
	o.ChangeCatalog(t, `version TXT "2"`, "a.zones PTR m1.test.", "own.zones PTR zone.test.")
	Run(t, c, "zone", "create", "cat.test", primaries, "catalog=consumer")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.WaitInSync(t, c, "m1.test")
	o.ChangeCatalog(t, "b.zones PTR m2.test.", `group.b.zones TXT "blue"`)
	WaitRcode(t, c, "m2.test", dns.RcodeSuccess)
	if out := Run(t, c, "zone", "show", "m2.test"); !strings.Contains(out, "cat.test.,b,blue") {
		t.Errorf("zone show does not name the catalog of m2.test:\n%s", out)
	}
	if s := CatalogStatus(t, c); s.Members != 3 || s.Zones != 2 || len(s.Clash) != 1 || s.Clash[0] != "zone.test." {
		t.Errorf("catalog status: %+v", s)
	}
	if r, err := c.Nodes[0].Ask("udp", "www.zone.test.", dns.TypeA); err != nil || r.Rcode != dns.RcodeSuccess {
		t.Errorf("a zone that existed before the catalog was removed: %v", err)
	}

	o.ChangeCatalog(t, "-b.zones PTR m2.test.", `-group.b.zones TXT "blue"`, "-a.zones PTR m1.test.", "again.zones PTR m1.test.")
	WaitRcode(t, c, "m2.test", dns.RcodeRefused)
	resets := 0
	Must(t, eidertest.Until("m1.test was reset", func() bool {
		resets = 0
		for _, n := range c.Nodes {
			resets += MetricValue(t, n, `eider_catalog_changes_total{kind="reset"}`)
		}
		return resets > 0
	}))
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.WaitInSync(t, c, "m1.test")
	if resets != 1 {
		t.Errorf("%d resets after a member's label changed, want 1", resets)
	}

	const many = 150
	var lines []string
	for i := range many {
		lines = append(lines, fmt.Sprintf("k%d.zones PTR k%d.test.", i, i))
	}
	leader := c.Nodes[LeaderIndex(t, c)]
	o.ChangeCatalog(t, lines...)
	Must(t, eidertest.Until("the first new member zone exists", func() bool {
		r, err := leader.Ask("udp", "k0.test.", dns.TypeSOA)
		return err == nil && r.Rcode != dns.RcodeRefused
	}))
	leader.Kill()
	Must(t, eidertest.Until("all new member zones exist", func() bool { return CatalogStatus(t, c).Zones == many+1 }))
	Must(t, leader.Start())
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess) // node 0 may have been the leader, and gets the next request

	for i := range lines {
		lines[i] = "-" + lines[i]
	}
	o.ChangeCatalog(t, lines...)
	Must(t, eidertest.Until("the removals are held", func() bool { s := CatalogStatus(t, c); return s.Held && s.Remove == many }))
	if out := Run(t, c, "zone", "show", "cat.test"); !strings.Contains(out, "HELD: 150 removals") {
		t.Errorf("zone show printed\n%s", out)
	}
	if s := CatalogStatus(t, c); s.Zones != many+1 {
		t.Errorf("%d member zones before the removals were confirmed", s.Zones)
	}
	out := Run(t, c, "zone", "refresh", "cat.test", "--confirm-removals", "-n", FollowerOf(t, c).ID)
	if !strings.Contains(out, "removals=150") {
		t.Errorf("confirmed: %q", out)
	}
	Must(t, eidertest.Until("the member zones are removed", func() bool { return CatalogStatus(t, c).Zones == 1 }))
	WaitRcode(t, c, "k1.test", dns.RcodeRefused)
	if out := Run(t, c, "zone", "refresh", "cat.test", "--confirm-removals"); !strings.Contains(out, "UNCHANGED") {
		t.Errorf("confirmed again: %q", out)
	}

	o.ChangeCatalog(t, `-version TXT "2"`, `version TXT "3"`, "-again.zones PTR m1.test.")
	Must(t, eidertest.Until("the catalog version is rejected", func() bool {
		return strings.Contains(CatalogStatus(t, c).Problem, "version")
	}))
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	if out := Run(t, c, "zone", "show", "cat.test"); !strings.Contains(out, "NOT APPLIED") {
		t.Errorf("zone show printed\n%s", out)
	}
	Run(t, c, "zone", "set", "cat.test", "catalog=")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
}

// The cluster follows a catalog that Knot generates from the zones in its configuration.
func TestCatalogFromKnot(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	o := StartPrimary(t, others.Knot, c, 3600, "idle.test")
	for _, z := range []string{"m1.test", "m2.test"} {
		Must(t, os.WriteFile(filepath.Join(o.Dir, z+".zone"), fmt.Appendf(nil, ExternalZone, z, 3600), 0o600))
	}
	original, err := os.ReadFile(o.Config)
	Must(t, err)
	setMembers := func(members ...string) {
		t.Helper()
		text, _, _ := strings.Cut(string(original), "zone:\n")
		text += "zone:\n  - domain: cat.test\n    catalog-role: generate\n    zonefile-load: none\n    journal-content: all\n"
		for _, m := range members {
			text += fmt.Sprintf("  - domain: %s\n    file: %s.zone\n    catalog-role: member\n"+
				"    catalog-zone: cat.test\n    catalog-group: blue\n",
				m, m)
		}
		Must(t, os.WriteFile(o.Config, []byte(text), 0o600))
		Must(t, o.Signal(syscall.SIGHUP))
	}
	setMembers("m1.test")
	Run(t, c, "zone", "create", "cat.test", "primaries="+strings.Replace(o.Addr, ":", "@", 1)+"%out", "catalog=consumer")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	setMembers("m1.test", "m2.test")
	WaitRcode(t, c, "m2.test", dns.RcodeSuccess)
	o.WaitInSync(t, c, "m2.test")
	setMembers("m2.test")
	WaitRcode(t, c, "m1.test", dns.RcodeRefused)
	leader := c.Nodes[LeaderIndex(t, c)]
	leader.Kill()
	setMembers("m1.test", "m2.test")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	Must(t, leader.Start())
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	if out := Run(t, c, "zone", "show", "m1.test"); !strings.Contains(out, ",blue") {
		t.Errorf("zone show does not name the catalog group of m1.test:\n%s", out)
	}
}

// The commands of docs/secondaries.md work with BIND as the primary.
func TestManualSecondaryZones(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it converts a zone to a secondary zone")
	blocks := ManualBlock(t, "primaries:") + ManualBlock(t, "catalog here:") + ManualBlock(t, "catalog elsewhere:")
	c := StartSecondaryCluster(t, "example.net", "m1.test")
	o := StartPrimary(t, others.BIND, c, 3600, "example.net", "example.org", "catalog.net", "m1.test")
	Run(t, c, "zone", "create", "example.org")
	addr := strings.Replace(o.Addr, ":", "@", 1)
	replacer := strings.NewReplacer("192.0.2.1%transfer-key",
		addr+"%out", "192.0.2.7%transfer-key", addr+"%out", "192.0.2.1", addr, "192.0.2.2@5353", addr)
	commands := 0
	for line := range strings.Lines(blocks) {
		line, _, _ = strings.Cut(line, "#")
		if command, ok := strings.CutPrefix(line, "eider "); ok {
			Run(t, c, strings.Fields(replacer.Replace(command))...)
			commands++
		}
	}
	if commands != 11 {
		t.Errorf("%d commands were run", commands)
	}
	o.WaitInSync(t, c, "example.net")
	var state string
	Must(t, eidertest.Until("the state of the first transfer", func() bool {
		state = Run(t, c, "zone", "show", "example.net")
		return strings.Contains(state, "up to date at")
	}))
	CheckShownOutput(t, "primaries", state)
	WaitRcode(t, c, "example.org", dns.RcodeSuccess)
	out := Run(t, c, "zone", "dump", "catalog.example")
	for _, member := range []string{"example.com.", "example.net."} {
		if !strings.Contains(out, member) {
			t.Errorf("%s is not in the catalog:\n%s", member, out)
		}
	}
	o.Update(t, "catalog.net", func(m *dns.Msg) {
		for _, text := range []string{`version.catalog.net. 0 TXT "2"`, "a.zones.catalog.net. 0 PTR m1.test."} {
			rr, err := dns.NewRR(text)
			Must(t, err)
			m.Insert([]dns.RR{rr})
		}
	})
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.WaitInSync(t, c, "m1.test")
}

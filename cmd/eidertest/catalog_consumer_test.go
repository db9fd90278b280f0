package eidertest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

type catalogConsumerStatus struct {
	Problem string   `json:"problem"`
	Members int      `json:"members"`
	Zones   int      `json:"zones"`
	Remove  int      `json:"to_remove"`
	Held    bool     `json:"held"`
	Clash   []string `json:"clash"`
}

// catalogStatus returns the consumer status of the catalog cat.test from the first running node.
func catalogStatus(t *testing.T, c *eidertest.Cluster) catalogConsumerStatus {
	t.Helper()
	var z struct {
		Catalog *catalogConsumerStatus `json:"catalog"`
	}
	n := c.Nodes[0]
	for i := 1; !n.Running(); i++ {
		n = c.Nodes[i]
	}
	must(t, json.Unmarshal([]byte(run(t, c, "zone", "show", "--json", "-n", n.ID, "cat.test")), &z))
	if z.Catalog == nil {
		t.Fatal("cat.test is not a consumer catalog")
	}
	return *z.Catalog
}

// waitRcode waits until all running nodes respond to an SOA query for zone with rcode.
func waitRcode(t *testing.T, c *eidertest.Cluster, zone string, rcode int) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		got := -1
		if err := eidertest.Until(zone+" at node "+n.ID, func() bool {
			r, err := n.Ask("udp", zone+".", dns.TypeSOA)
			if err == nil {
				got = r.Rcode
			}
			return err == nil && r.Rcode == rcode && (rcode != dns.RcodeSuccess || len(r.Answer) == 1)
		}); err != nil {
			t.Fatalf("%v: rcode %d, want %d", err, got, rcode)
		}
	}
}

// changeCatalog adds records to the catalog cat.test, or removes those prefixed with "-".
func (o *externalPrimary) changeCatalog(t *testing.T, lines ...string) {
	t.Helper()
	o.update(t, "cat.test", func(m *dns.Msg) {
		for _, line := range lines {
			text, remove := strings.CutPrefix(line, "-")
			owner, rest, _ := strings.Cut(text, " ")
			rr, err := dns.NewRR(owner + ".cat.test. 0 " + rest)
			must(t, err)
			if remove {
				m.Remove([]dns.RR{rr})
			} else {
				m.Insert([]dns.RR{rr})
			}
		}
	})
}

// Three nodes consume a manually written catalog from BIND (RFC 9432). Member zones are added and
// removed, even if the leader is killed midway. Existing zones are kept, mass removals need
// confirmation, and a catalog with an unknown version changes nothing.
func TestCatalogConsumer(t *testing.T) {
	t.Parallel()
	c := startSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	o := startPrimary(t, others.BIND, c, 3600, "cat.test", "m1.test", "m2.test")
	primaries := "primaries=" + strings.Replace(o.addr, ":", "@", 1) + "%out"
	o.changeCatalog(t, `version TXT "2"`, "a.zones PTR m1.test.", "own.zones PTR zone.test.")
	run(t, c, "zone", "create", "cat.test", primaries, "catalog=consumer")
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.waitInSync(t, c, "m1.test")
	o.changeCatalog(t, "b.zones PTR m2.test.", `group.b.zones TXT "blue"`)
	waitRcode(t, c, "m2.test", dns.RcodeSuccess)
	if out := run(t, c, "zone", "show", "m2.test"); !strings.Contains(out, "cat.test.,b,blue") {
		t.Errorf("zone show does not name the catalog of m2.test:\n%s", out)
	}
	if s := catalogStatus(t, c); s.Members != 3 || s.Zones != 2 || len(s.Clash) != 1 || s.Clash[0] != "zone.test." {
		t.Errorf("catalog status: %+v", s)
	}
	if r, err := c.Nodes[0].Ask("udp", "www.zone.test.", dns.TypeA); err != nil || r.Rcode != dns.RcodeSuccess {
		t.Errorf("a zone that existed before the catalog was removed: %v", err)
	}

	o.changeCatalog(t, "-b.zones PTR m2.test.", `-group.b.zones TXT "blue"`, "-a.zones PTR m1.test.", "again.zones PTR m1.test.")
	waitRcode(t, c, "m2.test", dns.RcodeRefused)
	resets := 0
	must(t, eidertest.Until("m1.test was reset", func() bool {
		resets = 0
		for _, n := range c.Nodes {
			resets += metricValue(t, n, `eider_catalog_changes_total{kind="reset"}`)
		}
		return resets > 0
	}))
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.waitInSync(t, c, "m1.test")
	if resets != 1 {
		t.Errorf("%d resets after a member's label changed, want 1", resets)
	}

	const many = 150
	var lines []string
	for i := range many {
		lines = append(lines, fmt.Sprintf("k%d.zones PTR k%d.test.", i, i))
	}
	leader := c.Nodes[leaderIndex(t, c)]
	o.changeCatalog(t, lines...)
	must(t, eidertest.Until("the first new member zone exists", func() bool {
		r, err := leader.Ask("udp", "k0.test.", dns.TypeSOA)
		return err == nil && r.Rcode != dns.RcodeRefused
	}))
	leader.Kill()
	must(t, eidertest.Until("all new member zones exist", func() bool { return catalogStatus(t, c).Zones == many+1 }))
	must(t, leader.Start())
	waitRcode(t, c, "m1.test", dns.RcodeSuccess) // node 0 may have been the leader, and gets the next request

	for i := range lines {
		lines[i] = "-" + lines[i]
	}
	o.changeCatalog(t, lines...)
	must(t, eidertest.Until("the removals are held", func() bool { s := catalogStatus(t, c); return s.Held && s.Remove == many }))
	if out := run(t, c, "zone", "show", "cat.test"); !strings.Contains(out, "HELD: 150 removals") {
		t.Errorf("zone show printed\n%s", out)
	}
	if s := catalogStatus(t, c); s.Zones != many+1 {
		t.Errorf("%d member zones before the removals were confirmed", s.Zones)
	}
	out := run(t, c, "zone", "refresh", "cat.test", "--confirm-removals", "-n", followerOf(t, c).ID)
	if !strings.Contains(out, "removals=150") {
		t.Errorf("confirmed: %q", out)
	}
	must(t, eidertest.Until("the member zones are removed", func() bool { return catalogStatus(t, c).Zones == 1 }))
	waitRcode(t, c, "k1.test", dns.RcodeRefused)
	if out := run(t, c, "zone", "refresh", "cat.test", "--confirm-removals"); !strings.Contains(out, "UNCHANGED") {
		t.Errorf("confirmed again: %q", out)
	}

	o.changeCatalog(t, `-version TXT "2"`, `version TXT "3"`, "-again.zones PTR m1.test.")
	must(t, eidertest.Until("the catalog version is rejected", func() bool {
		return strings.Contains(catalogStatus(t, c).Problem, "version")
	}))
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	if out := run(t, c, "zone", "show", "cat.test"); !strings.Contains(out, "NOT APPLIED") {
		t.Errorf("zone show printed\n%s", out)
	}
	run(t, c, "zone", "set", "cat.test", "catalog=")
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
}

// The cluster follows a catalog that Knot generates from the zones in its configuration.
func TestCatalogFromKnot(t *testing.T) {
	t.Parallel()
	c := startSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	o := startPrimary(t, others.Knot, c, 3600, "idle.test")
	for _, z := range []string{"m1.test", "m2.test"} {
		must(t, os.WriteFile(filepath.Join(o.dir, z+".zone"), fmt.Appendf(nil, externalZone, z, 3600), 0o600))
	}
	original, err := os.ReadFile(o.Config)
	must(t, err)
	setMembers := func(members ...string) {
		t.Helper()
		text, _, _ := strings.Cut(string(original), "zone:\n")
		text += "zone:\n  - domain: cat.test\n    catalog-role: generate\n    zonefile-load: none\n    journal-content: all\n"
		for _, m := range members {
			text += fmt.Sprintf("  - domain: %s\n    file: %s.zone\n    catalog-role: member\n"+
				"    catalog-zone: cat.test\n    catalog-group: blue\n",
				m, m)
		}
		must(t, os.WriteFile(o.Config, []byte(text), 0o600))
		must(t, o.Signal(syscall.SIGHUP))
	}
	setMembers("m1.test")
	run(t, c, "zone", "create", "cat.test", "primaries="+strings.Replace(o.addr, ":", "@", 1)+"%out", "catalog=consumer")
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	setMembers("m1.test", "m2.test")
	waitRcode(t, c, "m2.test", dns.RcodeSuccess)
	o.waitInSync(t, c, "m2.test")
	setMembers("m2.test")
	waitRcode(t, c, "m1.test", dns.RcodeRefused)
	leader := c.Nodes[leaderIndex(t, c)]
	leader.Kill()
	setMembers("m1.test", "m2.test")
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	must(t, leader.Start())
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	if out := run(t, c, "zone", "show", "m1.test"); !strings.Contains(out, ",blue") {
		t.Errorf("zone show does not name the catalog group of m1.test:\n%s", out)
	}
}

// The commands of docs/primaries-and-catalogs.md work with BIND as the primary.
func TestManualSecondaryZones(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it converts a zone to a secondary zone")
	blocks := manualBlock(t, "primaries:") + manualBlock(t, "catalog here:") + manualBlock(t, "catalog elsewhere:")
	c := startSecondaryCluster(t, "example.net", "m1.test")
	o := startPrimary(t, others.BIND, c, 3600, "example.net", "example.org", "catalog.net", "m1.test")
	run(t, c, "zone", "create", "example.org")
	addr := strings.Replace(o.addr, ":", "@", 1)
	replacer := strings.NewReplacer("192.0.2.1%transfer-key",
		addr+"%out", "192.0.2.7%transfer-key", addr+"%out", "192.0.2.1", addr, "192.0.2.2@5353", addr)
	commands := 0
	for line := range strings.Lines(blocks) {
		line, _, _ = strings.Cut(line, "#")
		if command, ok := strings.CutPrefix(line, "eider "); ok {
			run(t, c, strings.Fields(replacer.Replace(command))...)
			commands++
		}
	}
	if commands != 11 {
		t.Errorf("%d commands were run", commands)
	}
	o.waitInSync(t, c, "example.net")
	waitRcode(t, c, "example.org", dns.RcodeSuccess)
	out := run(t, c, "zone", "dump", "catalog.example")
	for _, member := range []string{"example.com.", "example.net."} {
		if !strings.Contains(out, member) {
			t.Errorf("%s is not in the catalog:\n%s", member, out)
		}
	}
	o.update(t, "catalog.net", func(m *dns.Msg) {
		for _, text := range []string{`version.catalog.net. 0 TXT "2"`, "a.zones.catalog.net. 0 PTR m1.test."} {
			rr, err := dns.NewRR(text)
			must(t, err)
			m.Insert([]dns.RR{rr})
		}
	})
	waitRcode(t, c, "m1.test", dns.RcodeSuccess)
	o.waitInSync(t, c, "m1.test")
}

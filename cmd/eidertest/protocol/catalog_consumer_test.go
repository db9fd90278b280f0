package protocol_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Three nodes consume a manually written catalog from BIND (RFC 9432). Member zones are added and
// removed, even if the leader is killed midway. Existing zones are kept, mass removals need
// confirmation, and a catalog with an unknown version changes nothing.
func TestRacedCatalogConsumer(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	p := StartPrimary(t, otherservers.BIND, c, 3600, "cat.test", "m1.test", "m2.test")
	primaries := "primaries=" + strings.Replace(p.Addr, ":", "@", 1) + "%out"
	p.ChangeCatalog(t, `version TXT "2"`, "a.zones PTR m1.test.", "own.zones PTR zone.test.")
	Run(t, c, "zone", "create", "cat.test", primaries, "catalog=consumer")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	p.WaitInSync(t, c, "m1.test")

	// A new member is added, and an existing zone is reported as a clash.
	p.ChangeCatalog(t, "b.zones PTR m2.test.", `group.b.zones TXT "blue"`)
	WaitRcode(t, c, "m2.test", dns.RcodeSuccess)
	assert.Contains(t, Run(t, c, "zone", "show", "m2.test"), "cat.test.,b,blue", "zone show does not name the catalog of m2.test")

	status := CatalogStatus(t, c)
	assert.Equal(t, 3, status.Members)
	assert.Equal(t, 2, status.Zones)
	assert.Equal(t, []string{"zone.test."}, status.Clash)

	r, err := c.Nodes[0].Ask("udp", "www.zone.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeSuccess, r.Rcode, "a zone that existed before the catalog was removed")

	// One member is removed, and the other gets a new label.
	p.ChangeCatalog(t, "-b.zones PTR m2.test.", `-group.b.zones TXT "blue"`, "-a.zones PTR m1.test.", "again.zones PTR m1.test.")
	WaitRcode(t, c, "m2.test", dns.RcodeRefused)
	resets := 0
	testenv.Until(t, "m1.test was reset", func() bool {
		resets = 0
		for _, n := range c.Nodes {
			resets += MetricValue(t, n, `eider_catalog_changes_total{kind="reset"}`)
		}
		return resets > 0
	})
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	p.WaitInSync(t, c, "m1.test")
	assert.Equal(t, 1, resets, "after a member's label changed")

	// The leader dies while it adds many members.
	const many = 150
	var lines []string
	for i := range many {
		lines = append(lines, fmt.Sprintf("k%d.zones PTR k%d.test.", i, i))
	}
	leader := c.Nodes[LeaderIndex(t, c)]
	p.ChangeCatalog(t, lines...)

	testenv.Until(t, "the first new member zone exists", func() bool {
		r, err := leader.Ask("udp", "k0.test.", dns.TypeSOA)
		return err == nil && r.Rcode != dns.RcodeRefused
	})
	leader.Kill()
	testenv.Until(t, "all new member zones exist", func() bool { return CatalogStatus(t, c).Zones == many+1 })
	require.NoError(t, leader.Start())
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess) // node 0 may have been the leader, and gets the next request

	// Their removal needs a confirmation.
	for i := range lines {
		lines[i] = "-" + lines[i]
	}
	p.ChangeCatalog(t, lines...)
	testenv.Until(t, "the removals are held", func() bool { s := CatalogStatus(t, c); return s.Held && s.Remove == many })
	assert.Contains(t, Run(t, c, "zone", "show", "cat.test"), "HELD: 150 removals")
	assert.Equal(t, many+1, CatalogStatus(t, c).Zones, "before the removals were confirmed")

	out := Run(t, c, "zone", "refresh", "cat.test", "--confirm-removals", "-n", FollowerOf(t, c).ID)
	assert.Contains(t, out, "removals=150")

	testenv.Until(t, "the member zones are removed", func() bool { return CatalogStatus(t, c).Zones == 1 })
	WaitRcode(t, c, "k1.test", dns.RcodeRefused)
	assert.Contains(t, Run(t, c, "zone", "refresh", "cat.test", "--confirm-removals"), "UNCHANGED", "confirmed again")

	// An unknown version changes nothing.
	p.ChangeCatalog(t, `-version TXT "2"`, `version TXT "3"`, "-again.zones PTR m1.test.")
	testenv.Until(t, "the catalog version is rejected", func() bool {
		return strings.Contains(CatalogStatus(t, c).Problem, "version")
	})
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	assert.Contains(t, Run(t, c, "zone", "show", "cat.test"), "NOT APPLIED")

	Run(t, c, "zone", "set", "cat.test", "catalog=")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
}

// The cluster follows a catalog that Knot generates from the zones in its configuration.
func TestCatalogFromKnot(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
	p := StartPrimary(t, otherservers.Knot, c, 3600, "idle.test")
	for _, z := range []string{"m1.test", "m2.test"} {
		require.NoError(t, os.WriteFile(filepath.Join(p.Dir, z+".zone"), fmt.Appendf(nil, ExternalZone, z, 3600), 0o600))
	}

	original, err := os.ReadFile(p.Config)
	require.NoError(t, err)
	setMembers := func(members ...string) {
		t.Helper()
		text, _, _ := strings.Cut(string(original), "zone:\n")
		text += "zone:\n  - domain: cat.test\n    catalog-role: generate\n    zonefile-load: none\n    journal-content: all\n"
		for _, m := range members {
			text += fmt.Sprintf("  - domain: %s\n    file: %s.zone\n    catalog-role: member\n"+
				"    catalog-zone: cat.test\n    catalog-group: blue\n",
				m, m)
		}
		require.NoError(t, os.WriteFile(p.Config, []byte(text), 0o600))
		require.NoError(t, p.Signal(syscall.SIGHUP))
	}

	setMembers("m1.test")
	Run(t, c, "zone", "create", "cat.test", "primaries="+strings.Replace(p.Addr, ":", "@", 1)+"%out", "catalog=consumer")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)

	// One member is added, and another is removed.
	setMembers("m1.test", "m2.test")
	WaitRcode(t, c, "m2.test", dns.RcodeSuccess)
	p.WaitInSync(t, c, "m2.test")
	setMembers("m2.test")
	WaitRcode(t, c, "m1.test", dns.RcodeRefused)

	// The next leader follows the catalog, too.
	leader := c.Nodes[LeaderIndex(t, c)]
	leader.Kill()
	setMembers("m1.test", "m2.test")
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	require.NoError(t, leader.Start())
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	assert.Contains(t, Run(t, c, "zone", "show", "m1.test"), ",blue", "zone show does not name the catalog group of m1.test")
}

// The commands of docs/secondaries.md work with BIND as the primary.
func TestManualSecondaryZones(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it converts a zone to a secondary zone")
	blocks := ManualBlock(t, "primaries:") + ManualBlock(t, "catalog here:") + ManualBlock(t, "catalog elsewhere:")
	c := StartSecondaryCluster(t, "example.net", "m1.test")
	p := StartPrimary(t, otherservers.BIND, c, 3600, "example.net", "example.org", "catalog.net", "m1.test")
	Run(t, c, "zone", "create", "example.org")

	addr := strings.Replace(p.Addr, ":", "@", 1)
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
	assert.Equal(t, 11, commands)

	// The secondary zones are served, and listed in the cluster's own catalog.
	p.WaitInSync(t, c, "example.net")
	var state string
	testenv.Until(t, "the state of the first transfer", func() bool {
		state = Run(t, c, "zone", "show", "example.net")
		return strings.Contains(state, "up to date at")
	})

	CheckShownOutput(t, "primaries", state)
	WaitRcode(t, c, "example.org", dns.RcodeSuccess)
	out := Run(t, c, "zone", "dump", "catalog.example")
	for _, member := range []string{"example.com.", "example.net."} {
		assert.Contains(t, out, member)
	}

	// A member of BIND's catalog becomes a zone.
	p.Update(t, "catalog.net", func(m *dns.Msg) {
		for _, text := range []string{`version.catalog.net. 0 TXT "2"`, "a.zones.catalog.net. 0 PTR m1.test."} {
			rr, err := dns.NewRR(text)
			require.NoError(t, err)
			m.Insert([]dns.RR{rr})
		}
	})
	WaitRcode(t, c, "m1.test", dns.RcodeSuccess)
	p.WaitInSync(t, c, "m1.test")
}

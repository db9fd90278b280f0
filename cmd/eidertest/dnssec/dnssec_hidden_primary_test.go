package dnssec_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// BIND is the hidden primary of an unsigned zone. The cluster signs the zone with its own serials
// and keeps using IXFR.
func TestSecondaryZoneIsSigned(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "example.org", "cat.test")
	p := StartPrimary(t, otherservers.BIND, c, 3600, "example.org", "cat.test")
	p.ChangeCatalog(t, `version TXT "2"`, "a.zones PTR example.org.")
	Run(t, c, "zone", "create", "cat.test", "primaries="+strings.Replace(p.Addr, ":", "@", 1)+"%out", "catalog=consumer")
	WaitRcode(t, c, "example.org", dns.RcodeSuccess)
	Run(t, c, "zone", "set", "example.org", "dnssec=on,propagation=1s")
	VerifyZone(t, c, "signed")

	update := func(line string) {
		t.Helper()
		p.Update(t, "example.org", func(m *dns.Msg) {
			rr, err := dns.NewRR(line)
			require.NoError(t, err)
			m.Insert([]dns.RR{rr})
		})
	}

	for i := range 9 {
		update(fmt.Sprintf("a%d.example.org. 60 A 192.0.2.%d", i, i))
		if i%3 == 0 {
			WaitData(t, c.Nodes[i/3], fmt.Sprintf("a%d.example.org.", i), dns.TypeA, fmt.Sprintf("192.0.2.%d", i))
		}
	}

	for _, n := range c.Nodes {
		WaitData(t, n, "a8.example.org.", dns.TypeA, "192.0.2.8")
	}
	VerifyZone(t, c, "changed")

	ixfr := 0 // not all transfers: BIND sends the whole zone if that is shorter
	for _, n := range c.Nodes {
		ixfr += MetricValue(t, n, `eider_secondary_transfers_total{by="ixfr"}`)
	}
	assert.NotZero(t, ixfr, "no transfer used IXFR")

	Run(t, c, "zone", "refresh", "--force", "example.org")
	VerifyZone(t, c, "full transfer")

	// The catalog drops the zone while resolvers have its DS record.
	m := regexp.MustCompile(`IN DS (\d+) `).FindStringSubmatch(Run(t, c, "dnssec", "ds", "example.org"))
	Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "example.org", m[1])
	p.ChangeCatalog(t, "-a.zones PTR example.org.")

	testenv.Until(t, "deleting the zone is refused", func() bool {
		failed := 0
		for _, n := range c.Nodes {
			failed += MetricValue(t, n, `eider_catalog_changes_total{kind="failed"}`)
		}
		return failed > 0
	})

	WaitRcode(t, c, "example.org", dns.RcodeSuccess)
	p.ChangeCatalog(t, "a.zones PTR example.org.")

	// Without DNSSEC, the zone equals the primary's as soon as the primary's serial is higher.
	Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "example.org", "none")
	Run(t, c, "zone", "set", "example.org", "dnssec=off,force")
	update("example.org. 60 SOA ns.example.org. h.example.org. 100000 1 1 3600 1")
	p.WaitInSync(t, c, "example.org")
	update("last.example.org. 60 A 192.0.2.9")
	p.WaitInSync(t, c, "example.org")
}

// A small transfer becomes a difference, and a large one a load.
func TestSignedSecondaryStartsAlikeAtAnySize(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "its primary sends unsigned zones")
	primary := StartCluster(t, 1, nil)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, primary, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")

	for _, hosts := range []int{3, 7000} {
		apex := fmt.Sprintf("z%d.test.", hosts)
		text := "@ 60 SOA ns host 5000 60 60 3600 60\n@ NS ns.example.\n@ TYPE65534 \\# 5 0d12340001\n" +
			fmt.Sprintf("$GENERATE 1-%d h$ A 192.0.2.1\n", hosts)
		Run(t, primary, "zone", "load", apex+"="+WriteFile(t, filepath.Join(t.TempDir(), "zone"), text))
		Run(t, c, "zone", "create", apex, "primaries="+primary.Nodes[0].Query, "dnssec=on")
		WaitData(t, c.Nodes[0], "h1."+apex, dns.TypeA, "192.0.2.1")

		serial, _ := strconv.Atoi(strings.Fields(c.Nodes[0].Data(apex, dns.TypeSOA)[0])[2])
		assert.GreaterOrEqual(t, serial, 5000, "%s has the serial %d, want at least that of the primary", apex, serial)
		WaitData(t, c.Nodes[0], apex, uint16(record.TypeBINDSigning))
	}
}

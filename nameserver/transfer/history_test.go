package transfer

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// normalize sorts records and removes duplicates. Owners are converted to lower case, because a
// secondary treats them as equal.
func normalize(rrs []dns.RR) []string {
	list := texts(rrs)
	for i, s := range list {
		owner, rest, _ := strings.Cut(s, " ")
		list[i] = strings.ToLower(owner) + " " + rest
	}

	slices.Sort(list)
	return slices.Compact(list)
}

// randomChange changes anything that is visible in a zone: records, TTLs, upper and lower case,
// signatures with and without their RRsets, only the SOA, whole names, several names at once,
// reloaded content, and a recreated zone.
func (s *testServer) randomChange(rnd *rand.Rand) {
	rr := func() string {
		owner := fmt.Sprintf("%s%d.example.org.", []string{"r", "R", "*.r", "r.s"}[rnd.IntN(4)], rnd.IntN(3))
		ttl := 60 + 60*rnd.IntN(2)
		switch rnd.IntN(3) {
		case 0:
			return fmt.Sprintf("%s %d RRSIG %s 13 3 300 20300101000000 20250101000000 %d example.org. c2lnbmF0dXJl",
				owner, ttl, []string{"A", "TXT"}[rnd.IntN(2)], rnd.IntN(3))
		case 1:
			return fmt.Sprintf("%s %d TXT x%d", owner, ttl, rnd.IntN(3))
		}

		return fmt.Sprintf("%s %d A 192.0.2.%d", owner, ttl, rnd.IntN(4))
	}

	apex := record.MustName("example.org.")
	switch n := rnd.IntN(40); n {
	case 0:
		s.store.LoadText(zoneText + fmt.Sprintf("loaded %d A 192.0.2.99\n", 60+rnd.IntN(9)))
	case 1:
		made := record.Op{Kind: record.OpZoneCreate, Name: apex, TTL: 300}
		soa := storetest.Op(s.tb, record.OpAdd, "example.org. 300 SOA ns1 admin 1 2 3 86400 5")
		ns := storetest.Op(s.tb, record.OpAdd, "example.org. 300 NS ns1")
		made.Data = [][]byte{soa.Data[0], ns.Data[0]}
		if rnd.IntN(2) == 0 {
			s.store.Must(record.DeleteZoneOp(apex), made)
		} else {
			s.store.Must(record.DeleteZoneOp(apex))
			s.store.Must(made)
		}
		s.allowTransfersAgain()

	case 2, 3:
		s.store.Must(storetest.Add(s.tb, fmt.Sprintf("example.org. %d SOA ns%d admin 1 2 3 86400 5", 300+rnd.IntN(2), rnd.IntN(3)))...)
	case 4:
		bounds := record.JournalBounds{Count: uint32(5 + rnd.IntN(60))}.Append(nil)
		s.store.Must(record.SetZoneSettingOp(apex, record.ZoneJournal, bounds))

	default:
		var ops []record.Op
		for range 1 + rnd.IntN(4) {
			op := storetest.Op(s.tb, []record.OpKind{record.OpAdd, record.OpAdd, record.OpRemove, record.OpReplaceRRset}[rnd.IntN(4)], rr())
			if rnd.IntN(8) == 0 {
				op = record.RemoveNameOp("", op.Name)
			}
			ops = append(ops, op)
		}
		s.store.Apply(record.Change{Ops: ops}) // removing missing records is refused
	}
}

// RFC 1995, 5936: an IXFR from any earlier serial results in the current zone, over TCP and UDP,
// for any kind of change, whether the zone is signed or not.
func TestIXFRFromEverySerial(t *testing.T) {
	var whole, increments int
	for seed := range uint64(12) {
		s := newTestServer(t, Options{Rate: -1}, zoneText)
		rnd := rand.New(rand.NewPCG(seed, 5))
		at := map[uint32][]string{}
		for step := range 80 {
			if seed%4 == 3 && step%20 == 5 { // a recreated zone is not signed
				s.store.Must(record.SetZoneSettingOp(record.MustName("example.org."), record.ZoneDNSSEC, []byte{byte(step)}))
			}

			rrs := s.axfr()
			serial := rrs[0].(*dns.SOA).Serial
			list := normalize(rrs)
			if earlier, ok := at[serial]; ok {
				require.Equal(t, earlier, list, "seed %d: the zone has changed without a new serial", seed)
			}
			at[serial] = list
			s.randomChange(rnd)
		}

		rrs := s.axfr()
		newest := rrs[0].(*dns.SOA).Serial
		want := normalize(rrs)
		at[newest] = want

		for serial, have := range at {
			for _, tcp := range []bool{true, false} {
				m := newQuery(dns.TypeIXFR, serial)
				m.SetEdns0(1232, false)
				rrs, _, _ := s.query(m, localAddr, tcp)
				switch {
				case len(rrs) == 1:
					if tcp {
						assert.Equal(t, newest, serial, "seed %d: an outdated client gets only the SOA", seed)
					}
					assert.Equal(t, newest, rrs[0].(*dns.SOA).Serial, "seed %d: from %d", seed, serial)

				case rrs[1].Header().Rrtype != dns.TypeSOA:
					whole++
					assert.Equal(t, want, normalize(rrs), "seed %d: from %d: wrong zone content", seed, serial)
					assert.True(t, tcp, "seed %d: from %d: the whole zone over UDP", seed, serial)

				default:
					increments++
					zone := applyStrict(t, have, rrs)
					assert.Equal(t, want, zone, "seed %d: from %d", seed, serial)
				}
			}
		}
	}

	assert.GreaterOrEqual(t, whole, 100)
	assert.GreaterOrEqual(t, increments, 100)
}

func TestIXFRRevealsNoRecordsOfAFormerZone(t *testing.T) {
	text := zoneText
	for i := range 40 { // so that the differences are smaller than the zone
		text += fmt.Sprintf("host%d.example.org. 60 A 192.0.2.5\n", i)
	}
	s := newTestServer(t, Options{Rate: -1}, text+"former.example.org. 60 TXT private\n")
	formerSerial := s.axfr()[0].(*dns.SOA).Serial

	s.store.Must(record.DeleteZoneOp(record.MustName("example.org.")))
	s.store.LoadText(text)
	s.allowTransfersAgain()
	firstSerial := s.axfr()[0].(*dns.SOA).Serial
	s.store.Must(storetest.Add(t, "later.example.org. 60 A 192.0.2.6")...)

	for _, tcp := range []bool{true, false} {
		assert.NotContains(t, strings.Join(texts(s.ixfr(formerSerial, tcp)), "\n"), "private", "TCP %v", tcp)
		assert.Len(t, s.ixfr(firstSerial, tcp), 5, "TCP %v", tcp)
	}
}

// applyStrict applies an IXFR to a zone. Deleted records must exist, and added ones must not.
func applyStrict(t *testing.T, have []string, rrs []dns.RR) []string {
	t.Helper()
	zone := map[string]bool{}
	for _, s := range have {
		zone[s] = true
	}
	soas := 0

	for _, r := range rrs[1 : len(rrs)-1] {
		s := normalize([]dns.RR{r})[0]
		if r.Header().Rrtype == dns.TypeSOA {
			soas++
		}

		if isDeletion := soas%2 == 1; isDeletion {
			require.True(t, zone[s], "deleted record %s does not exist", s)
			delete(zone, s)
		} else {
			require.False(t, zone[s], "added record %s already exists", s)
			zone[s] = true
		}
	}

	return slices.Sorted(maps.Keys(zone))
}

// allowTransfersAgain gives a new zone example.org the rule for loopback that its predecessor had.
func (s *testServer) allowTransfersAgain() {
	view := s.store.View()
	defer view.Close()
	rule := access.Rule{
		Zone: record.MustName("example.org."), Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer,
	}

	change, err := access.Replace(view, func(*access.Rule) bool { return false }, []access.Rule{rule})
	require.NoError(s.tb, err)
	require.Equal(s.tb, record.OK, s.store.Apply(change)[0].Status)
}

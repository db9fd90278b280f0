package diagnose

import (
	"context"
	"crypto"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// soundZone has no finding.
const soundZone = `$ORIGIN z.test.
$TTL 60
@ SOA ns1 h 1 60 60 600 60
@ NS ns1
@ NS ns.example.net.
@ MX 10 mail
@ TXT "v=spf1 mx -all"
ns1 A 192.0.2.1
mail A 192.0.2.2
www CNAME mail
shop.eu A 192.0.2.3
kid NS ns.example.net.
`

const (
	zoneKey = " 60 DNSKEY 257 3 15 AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	otherDS = " 60 DS 1 15 2 abababababababababababababababababababababababababababababababab"
)

// site is a store with soundZone, and builds ops for it.
type site struct {
	*storetest.Store
	t *testing.T
}

func newSite(t *testing.T) site {
	s := site{storetest.New(t), t}
	s.LoadText(soundZone)
	return s
}

func (s site) add(lines ...string) []record.Op { return storetest.Add(s.t, lines...) }

func (s site) remove(lines ...string) []record.Op { return storetest.Remove(s.t, lines...) }

func (s site) create(apex string) []record.Op {
	soa := s.add("test. 60 SOA ns. h. 1 60 60 600 60")[0].Data[0]
	servers := [][]byte{[]byte(record.MustName("ns.example.net.")), []byte(record.MustName("ns.example.org."))}
	return []record.Op{{Kind: record.OpZoneCreate, Name: record.MustName(apex), Data: append([][]byte{soa}, servers...)}}
}

// sign gives z.test a key with a signature, as another signer would.
func (s site) sign(algorithm int, left time.Duration) []record.Op {
	at := func(d time.Duration) string { return time.Now().Add(d).UTC().Format("20060102150405") }
	signature := fmt.Sprintf("z.test. 60 RRSIG DNSKEY %d 2 60 %s %s 1 z.test. AAAA", algorithm, at(left), at(-month))
	return s.add("z.test."+zoneKey, signature)
}

// signOnlySOA returns the commit of a version of z.test in which only the SOA record has a signature.
func (s site) signOnlySOA() []record.Op {
	soa, err := dns.NewRR("z.test. 60 SOA ns.example.net. h.z.test. 100 60 60 600 60")
	require.NoError(s.t, err)
	key := &dns.DNSKEY{Hdr: *soa.Header(), Flags: 257, Protocol: 3, Algorithm: dns.ED25519}
	key.Hdr.Rrtype = dns.TypeDNSKEY
	private, err := key.Generate(256)
	require.NoError(s.t, err)

	sig := &dns.RRSIG{
		Hdr: *soa.Header(), Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: "z.test.",
		Inception: uint32(time.Now().Add(-month).Unix()), Expiration: uint32(time.Now().Add(month).Unix()),
	}
	require.NoError(s.t, sig.Sign(private.(crypto.Signer), []dns.RR{soa}))
	return s.upload(soa.String(), sig.String(), key.String(), "z.test. 60 NS ns.example.net.")
}

// signWithSingleKey gives z.test the settings of a zone that the cluster signs with one Ed25519 key.
func (s site) signWithSingleKey() {
	const state = `{"roll":{"keys":[{"alg":15,"ksk":true,"zsk":true}],"want":1,"dnskey":[{}],"signing":[{}],"ds":[{}]}}`
	s.Must(zoneSetting("z.test.", record.ZoneDNSSEC, "{}")...)
	s.Must(zoneSetting("z.test.", record.ZoneSigning, state)[0].WithFlags(record.OpSigner))
}

const month = 30 * 24 * time.Hour

func onZone(kind record.OpKind, apex string) []record.Op {
	return []record.Op{{Kind: kind, Name: record.MustName(apex)}}
}

func zoneSetting(apex string, n record.ZoneSetting, value string) []record.Op {
	return []record.Op{{Kind: record.OpZoneSetting, Name: record.MustName(apex), Type: n, Data: [][]byte{[]byte(value)}}}
}

func clusterSetting(n record.Type, value string) []record.Op {
	return []record.Op{{Kind: record.OpSetting, Type: n, Data: [][]byte{[]byte(value)}}}
}

// upload applies a load of z.test that has only the records of lines, and returns its commit.
func (s site) upload(lines ...string) []record.Op {
	apex := record.MustName("z.test.")
	ops := []record.Op{{Kind: record.OpLoadBegin, Name: apex, Load: record.LoadID{1}}}
	for _, op := range s.add(lines...) {
		op.Kind = record.OpLoadAdd
		op.Load = record.LoadID{1}
		ops = append(ops, op)
	}
	s.Must(ops...)
	return []record.Op{{Kind: record.OpLoadCommit, Name: apex, Load: record.LoadID{1}}}
}

// change applies ops, and returns the findings that they cause.
func (s site) change(ctx context.Context, ops []record.Op) (found []Finding) {
	s.t.Helper()
	changes := []record.Change{{Ops: ops}}
	watch := WatchChanges(ctx, s.View(), changes)

	results := s.Apply(changes...)
	require.Equal(s.t, record.OK, results[0].Status, "the change has the result %+v, want OK", results[0])

	watch.Report(ctx, s.View(), results, func(f Finding, _ uint32) { found = append(found, f) })
	return found
}

// shown returns the findings about all zones in a place.
func (s site) shown(place Place) (found []Finding) {
	view := s.View()
	for zone := range view.Zones() {
		inZone, _ := Examine(view, zone.Apex, place, time.Now())
		found = append(found, inZone...)
	}
	return found
}

// findingCase is a change that causes a finding.
type findingCase struct {
	code, text string
	places     string                 // any of "change", "show" and "file" (`zone check`), or "health" if only health reports it
	cause      func(site) []record.Op // prepares the store, and returns the change
}

func adding(lines ...string) func(site) []record.Op {
	return func(s site) []record.Op { return s.add(lines...) }
}

var delegationCases = []findingCase{
	{"zone_incomplete", "ns1.z.test has no address", "change show", func(s site) []record.Op {
		return s.remove("ns1.z.test. 60 A 192.0.2.1")
	}},
	{"zone_incomplete", "ns.y.test has no address", "show", func(s site) []record.Op {
		s.Must(s.create("y.test.")...)
		return s.add("z.test. 60 NS ns.y.test.")
	}},
	{"zone_incomplete", "ns.cloud.y.test has no address", "", func(s site) []record.Op {
		s.Must(s.create("y.test.")...)
		s.Must(s.add("cloud.y.test. 60 NS ns.example.net.")...)
		return s.add("z.test. 60 NS ns.cloud.y.test.")
	}},
	{"zone_incomplete", "has 1 name server", "show", func(s site) []record.Op { return s.remove("z.test. 60 NS ns.example.net.") }},
	{"delegation_missing", "z.test. has no NS records for it", "show", func(s site) []record.Op { return s.create("us.z.test.") }},
	{"delegation_missing", "no NS records", "", func(s site) []record.Op { return s.create("a.kid.z.test.") }},
	{"delegation_remains", "still delegates kid.z.test.", "change", func(s site) []record.Op {
		s.Must(s.create("kid.z.test.")...)
		return onZone(record.OpZoneDelete, "kid.z.test.")
	}},
	{"name_servers_replaced", "are replaced by ns.other.test", "change", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.other.test.")
	}},
}

var childZoneCases = []findingCase{
	{"child_zone_bogus", "us.z.test., since its parent zone z.test. is signed", "change show", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		return s.create("us.z.test.")
	}},
	{"child_zone_bogus", "does not delegate it", "change show", func(s site) []record.Op {
		s.Must(s.create("us.z.test.")...)
		return zoneSetting("z.test.", record.ZoneDNSSEC, "{}")
	}},
	{"child_zone_bogus", "kid.z.test., since", "change show", func(s site) []record.Op {
		s.Must(append(s.sign(15, month), s.create("kid.z.test.")...)...)
		ops := s.remove("kid.z.test. 60 NS ns.example.net.")
		ops[0].Zone = record.MustName("z.test.")
		return ops
	}},
	{"child_zone_bogus", "it is unsigned, and its parent zone z.test. has a DS record", "change show", func(s site) []record.Op {
		s.Must(append(s.sign(15, month), s.create("kid.z.test.")...)...)
		return s.add("kid.z.test." + otherDS)
	}},
	{"child_zone_bogus", "matches one of its keys", "change show", func(s site) []record.Op {
		s.Must(append(s.sign(15, month), s.create("kid.z.test.")...)...)
		s.Must(s.add("kid.z.test." + zoneKey)...)
		return s.add("kid.z.test." + otherDS)
	}},
	{"child_zone_bogus", "at the primary of z.test.", "change show", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		s.Must(zoneSetting("z.test.", record.ZoneSecondary, "192.0.2.1")...)
		return s.create("us.z.test.")
	}},

	// The parent is unsigned, delegates the zone, or is on other servers.
	{"child_zone_bogus", "us.z.test.", "", func(s site) []record.Op { return s.create("us.z.test.") }},
	{"child_zone_bogus", "kid.z.test.", "", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		return append(s.create("kid.z.test."), s.create("a.b.kid.z.test.")...)
	}},
	{"child_zone_bogus", "a.kid.z.test.", "", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		return s.create("a.kid.z.test.")
	}},
	{"child_zone_bogus", "catalog.z.test.", "", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		return append(s.create("catalog.z.test."), zoneSetting("catalog.z.test.", record.ZoneCatalog, record.CatalogProducer)...)
	}},
}

var hiddenRecordCases = []findingCase{
	{"records_hidden", "shop.eu.z.test A in the parent zone", "change show", func(s site) []record.Op { return s.create("eu.z.test.") }},
	{"records_hidden", "shop.eu.z.test A is hidden", "change show", adding("eu.z.test. 60 NS ns.example.net.")},
	{"records_hidden", "a.kid.z.test NS is hidden", "change show", adding("a.kid.z.test. 60 NS ns.example.net.")},
	{"records_hidden", "a.us.z.test NS, a.us.z.test DS are hidden", "change show", func(s site) []record.Op {
		s.Must(s.add("a.us.z.test. 60 NS ns.example.net.", "a.us.z.test."+otherDS)...)
		return s.add("us.z.test. 60 NS ns.example.net.")
	}},
	{"records_hidden", "a.us.z.test NS in the parent zone", "change show", func(s site) []record.Op {
		s.Must(append(s.add("a.us.z.test. 60 NS ns.example.net."), s.create("a.us.z.test.")...)...)
		return s.create("us.z.test.")
	}},
	{"records_hidden", "a.kid.z.test TXT is hidden", "change show", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add("a.kid.z.test.@v 60 TXT x")
	}},
	{"records_hidden", "kid.z.test", "", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add("kid.z.test.@v 0 NOTHING", "a.kid.z.test.@v 60 TXT x", "b.kid.z.test.@v 0 NOTHING")
	}},
	{"records_hidden", "kid.z.test", "", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add("kid.z.test.@v 60 NS ns.example.org.", "kid.z.test."+otherDS)
	}},
	{"records_hidden", "kid.z.test A is hidden", "change show", adding("kid.z.test. 60 A 192.0.2.4")},
	{"records_hidden", "ns.kid.z.test A is hidden", "change show", func(s site) []record.Op {
		s.Must(s.add("kid.z.test. 60 NS ns.kid.z.test.", "ns.kid.z.test. 60 A 192.0.2.4")...)
		return s.remove("kid.z.test. 60 NS ns.kid.z.test.")
	}},
	{"records_hidden", "ns.kid.z.test A, ns.us.z.test A are hidden", "change show", func(s site) []record.Op {
		s.Must(s.add("us.z.test. 60 NS ns.us.z.test.", "us.z.test. 60 NS ns.kid.z.test.",
			"ns.us.z.test. 60 A 192.0.2.4", "ns.kid.z.test. 60 A 192.0.2.5")...)
		ops := s.add("us.z.test. 60 NS ns.example.net.")
		ops[0].Kind = record.OpReplaceRRset
		return ops
	}},
	{"records_hidden", "hidden", "", adding("kid.z.test. 60 NS KID.z.test.", "kid.z.test. 60 A 192.0.2.4")},
	{"records_hidden", "hidden", "", adding("us.z.test. 60 NS ns.kid.z.test.", "ns.kid.z.test. 60 A 192.0.2.4")},
	{"records_hidden", "hidden", "", func(s site) []record.Op { // a sibling still uses the glue
		s.Must(s.add("kid.z.test. 60 NS ns.kid.z.test.", "a.z.test. 60 NS ns.kid.z.test.", "ns.kid.z.test. 60 A 192.0.2.4")...)
		return s.remove("kid.z.test. 60 NS ns.kid.z.test.")
	}},
	{"guard_hidden", "since eu.z.test hides the record", "change show", func(s site) []record.Op {
		s.Must(guardShop()...)
		return append(s.add("eu.z.test. 60 NS ns.example.net."), record.OverrideAllOp())
	}},
	{"guard_hidden", `the guard "shop.eu A"`, "change show", func(s site) []record.Op {
		s.Must(guardShop()...)
		return append(s.create("eu.z.test."), record.OverrideAllOp())
	}},
}

func guardShop() []record.Op {
	shop := record.RequiredRRset{Text: "shop.eu A", Name: record.MustName("shop.eu."), Types: []record.Type{record.TypeA}}
	guard := record.Guard{Keeps: []record.RequiredRRset{shop}}
	return zoneSetting("z.test.", record.ZoneGuard, string(guard.Encode()))
}

var signatureCases = []findingCase{
	{"soa_unsigned", "has no valid signature", "change show", func(s site) []record.Op { return s.sign(15, month) }},
	{"dnssec_invalid", "has no valid signature", "health", func(s site) []record.Op { return s.sign(15, month) }},
	{"signatures_expiring", "have expired", "change show", func(s site) []record.Op { return s.sign(15, -time.Hour) }},
	{"weak_algorithm", "is signed with SHA-1", "change show", func(s site) []record.Op { return s.sign(5, month) }},
	{"weak_algorithm", "DS records of kid.z.test", "change show", adding("kid.z.test. 60 DS 1 13 1 " + strings.Repeat("ab", 20))},
	{"keys_lost", "has no DNSKEY records now", "change", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		return s.remove("z.test." + zoneKey)
	}},
	{"signatures_invalid", "failed DNSSEC validation", "change", site.signOnlySOA},
	{"still_validated", "dnssec-validation=log", "change", func(s site) []record.Op {
		s.Must(s.signOnlySOA()...)
		s.Must(zoneSetting("z.test.", record.ZoneValidation, "log")...)
		return []record.Op{{Kind: record.OpZoneSetting, Name: record.MustName("z.test."), Type: record.ZoneValidation}}
	}},
	{"single_key", "keeps its single key", "change", func(s site) []record.Op {
		s.Must(s.sign(15, month)...)
		s.signWithSingleKey()
		return zoneSetting("z.test.", record.ZoneDNSSEC, `{"split":true}`)
	}},
	{"dnssec_option", "--algorithm ecdsa", "change", func(s site) []record.Op {
		s.signWithSingleKey()
		return zoneSetting("z.test.", record.ZoneDNSSEC, `{"algorithm":13}`)
	}},
	{"single_key", "single key", "", func(s site) []record.Op { // the key is that of another signer
		s.Must(s.sign(15, month)...)
		return zoneSetting("z.test.", record.ZoneDNSSEC, `{"split":true}`)
	}},
	{"old_keys", "returns with its old DNSSEC keys", "change", func(s site) []record.Op {
		s.Must(zoneSetting("z.test.", record.ZoneDNSSEC, "{}")...)
		s.deleteZone()
		s.Must(clusterSetting(record.SettingSecret, `{"switched":true}`)...)
		return onZone(record.OpZoneUndelete, "z.test.")
	}},
}

// deleteZone deletes z.test so that it can be undeleted.
func (s site) deleteZone() {
	bounds := record.RetentionBounds{Age: 3600, Octets: 1 << 20}
	s.Must(clusterSetting(record.SettingRetention, string(bounds.Append(nil)))...)
	s.Must(record.Op{Kind: record.OpZoneDelete, Name: record.MustName("z.test."), Flags: record.OpLenient})
}

// addCatalog adds the catalog cat.test and the view v.
func (s site) addCatalog() {
	s.Must(append(s.create("cat.test."), zoneSetting("cat.test.", record.ZoneCatalog, record.CatalogProducer)...)...)
	s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
}

func joinCatalog() []record.Op {
	member := record.Member{Catalog: record.MustName("cat.test.")}
	return zoneSetting("z.test.", record.ZoneMember, string(member.Encode()))
}

var wholeZoneCases = []findingCase{
	{"zone_incomplete", "was never transferred", "change show", func(s site) []record.Op {
		ops := s.create("y.test.")
		ops[0].Data = [][]byte{[]byte(record.PlaceholderSOA), []byte(record.Root)}
		s.Must(ops...)
		return s.add("www.y.test. 60 A 192.0.2.1")
	}},
	{"zone_shrunk", "removes more than half", "change", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.example.net.")
	}},
	{"becomes_secondary", "becomes a secondary zone", "change", func(site) []record.Op {
		return zoneSetting("z.test.", record.ZoneSecondary, "192.0.2.1")
	}},
	{"catalog_edited", "cat.test. is a catalog", "change", func(s site) []record.Op {
		s.addCatalog()
		return s.add("www.cat.test. 60 A 192.0.2.1")
	}},
	{"not_transferred", "its views do not reach", "change show", func(s site) []record.Op {
		s.addCatalog()
		s.Must(joinCatalog()...)
		return s.add("mail.z.test.@v 60 A 10.0.0.1")
	}},
	{"not_transferred", "is a member of a catalog", "change show", func(s site) []record.Op {
		s.addCatalog()
		s.Must(s.add("mail.z.test.@v 60 A 10.0.0.1")...)
		return joinCatalog()
	}},
	{"view_missing", `the removed view "v"`, "change", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		s.Must(s.add("mail.z.test.@v 60 A 10.0.0.1")...)
		s.deleteZone()
		s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView})
		return onZone(record.OpZoneUndelete, "z.test.")
	}},
}

func addingInView(line string) func(site) []record.Op {
	return func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add(line)
	}
}

var viewCases = []findingCase{
	{"view_name_server", "ns1.z.test. gets its addresses in view v", "change show", addingInView("ns1.z.test.@v 60 POOL 10.0.0.1")},
	{"pool_ttl", "for 900 seconds", "change", addingInView("mail.z.test.@v 900 POOL 10.0.0.1")},
	{"view_hides_cname", "hide the default CNAME record of cn.z.test.", "change", func(s site) []record.Op {
		s.Must(s.add("cn.z.test. 60 CNAME mail.z.test.")...)
		return addingInView("cn.z.test.@v 60 TXT x")(s)
	}},
	{"view_hides_cname", "hide the default CNAME record of later.z.test.", "change", func(s site) []record.Op {
		s.Must(addingInView("later.z.test.@v 60 TXT x")(s)...)
		return s.add("later.z.test. 60 CNAME mail.z.test.")
	}},
	{"view_hides_cname", "hide the default CNAME record of left.z.test.", "change", func(s site) []record.Op {
		s.Must(addingInView("left.z.test.@v 60 TXT x")(s)...)
		s.Must(s.add("left.z.test. 60 CNAME mail.z.test.", "left.z.test.@v 60 A 10.0.0.1")...)
		return s.remove("left.z.test.@v 60 A 10.0.0.1")
	}},
	{"view_gets_defaults", "the default AAAA records of mail.z.test.", "change show", func(s site) []record.Op {
		s.Must(s.add("mail.z.test. 60 AAAA 2001:db8::1")...)
		s.Must(addingInView("mail.z.test.@v 60 POOL 10.0.0.1")(s)...)
		return zoneSetting("z.test.", record.ZoneDNSSEC, "{}")
	}},
	{"view_gets_defaults", "while their POOL is down", "change show", func(s site) []record.Op {
		s.Must(addingInView("mail.z.test.@v 60 POOL 10.0.0.1 else nothing")(s)...)
		return zoneSetting("z.test.", record.ZoneDNSSEC, "{}")
	}},
}

// belowWildcard adds records to z.test after it has got a wildcard.
func belowWildcard(wildcard string, lines ...string) func(site) []record.Op {
	return func(s site) []record.Op {
		s.Must(s.add("*.z.test. 60 " + wildcard)...)
		return s.add(lines...)
	}
}

const wildcardA, lostWildcard = "A 192.0.2.50", "blog.z.test. no longer gets the addresses of the wildcard *.z.test."

var wildcardCases = []findingCase{
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "blog.z.test. 60 TXT verification")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard("CNAME cdn.example.net.", "blog.z.test. 60 MX 10 mail.z.test.")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "_acme-challenge.blog.z.test. 60 TXT x")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "*.blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "www.blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "www.blog.z.test. 60 CNAME cdn.example.net.")},
	{"wildcard_hidden", lostWildcard, "change", belowWildcard(wildcardA, "k1.dkim.blog.z.test. 60 TXT x")},
	{"wildcard_hidden", "the IPv4 addresses", "change", belowWildcard(wildcardA, "blog.z.test. 60 AAAA 2001:db8::51")},
	{"wildcard_hidden", "the IPv6 addresses", "change", belowWildcard("AAAA 2001:db8::50", "blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", lostWildcard, "change", func(s site) []record.Op {
		s.Must(s.add("*.z.test. 60 " + wildcardA)...)
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.example.net.", "*.z.test. 60 "+wildcardA,
			"blog.z.test. 60 TXT verification")
	}},

	// The name has addresses of its own, had none before, or is no host name.
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "blog.z.test. 60 TXT x", "blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "www.blog.z.test. 60 A 192.0.2.51", "blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", "", "", belowWildcard("CNAME cdn.example.net.", "blog.z.test. 60 A 192.0.2.51")},
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "mail.z.test. 60 TXT x")},
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "eu.z.test. 60 TXT x", "new.eu.z.test. 60 TXT x")},
	{"wildcard_hidden", "", "", belowWildcard("TXT x", "blog.z.test. 60 TXT x")},
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "s1._domainkey.z.test. 60 TXT x")},
	{"wildcard_hidden", "", "", belowWildcard(wildcardA, "lab.z.test. 60 NS ns.example.net.")},
}

var settingCases = []findingCase{
	{"zone_moving", "still moving from the catalog cat.test.", "show", func(s site) []record.Op {
		s.addCatalog()
		s.Must(joinCatalog()...)
		s.Must(append(s.create("new.test."), zoneSetting("new.test.", record.ZoneCatalog, record.CatalogProducer)...)...)
		return zoneSetting("z.test.", record.ZoneMember, string(record.Member{Catalog: record.MustName("new.test.")}.Encode()))
	}},
	{"setting_ignored", "it needs catalog=consumer", "change", func(site) []record.Op {
		return zoneSetting("z.test.", record.ZoneTemplate, "192.0.2.1")
	}},
	{"setting_ignored", "has the serials of its primary", "change", func(s site) []record.Op {
		s.Must(zoneSetting("z.test.", record.ZoneSecondary, "192.0.2.1")...)
		return zoneSetting("z.test.", record.ZoneSerialPolicy, "unixtime")
	}},
	{"setting_ignored", "cat.test. reverts the primaries", "change", func(s site) []record.Op {
		origin := record.Origin{Catalog: record.MustName("cat.test."), ID: "z"}
		s.Must(s.create("cat.test.")...)
		s.Must(zoneSetting("cat.test.", record.ZoneSecondary, "192.0.2.1")...)
		s.Must(zoneSetting("cat.test.", record.ZoneCatalog, record.CatalogConsumer)...)
		s.Must(zoneSetting("z.test.", record.ZoneSecondary, "192.0.2.1")...)
		s.Must(zoneSetting("z.test.", record.ZoneOrigin, string(origin.Encode()))...)
		return zoneSetting("z.test.", record.ZoneSecondary, "192.0.2.2")
	}},
}

var recordCases = []findingCase{
	{"mail_record", "several SPF records", "change show", adding(`z.test. 60 TXT "v=spf1 a -all"`)},
	{"mail_record", "several DMARC records", "change show", adding(
		`_dmarc.z.test. 60 TXT "v=DMARC1; p=none"`, `_dmarc.z.test. 60 TXT "v=DMARC1; p=reject"`)},
	{"mail_record", "several keys", "change show file", adding(
		`a._domainkey.z.test. 60 TXT "v=DKIM1; p=MAYCAQECAQE="`, `a._domainkey.z.test. 60 TXT "p=MAYCAQECAQI="`)},
	{"mail_record", "several MTA-STS records", "change show", adding(
		`_mta-sts.z.test. 60 TXT "v=STSv1; id=1"`, `_mta-sts.z.test. 60 TXT "v=STSv1; id=2"`)},
	{"mail_record", "several TLSRPT records", "change show", adding(
		`_smtp._tls.z.test. 60 TXT "v=TLSRPTv1; rua=mailto:a@z.test"`, `_smtp._tls.z.test. 60 TXT "v=TLSRPTv1; rua=mailto:b@z.test"`)},
	{"mail_record", "several BIMI records", "change show", adding(
		`default._bimi.z.test. 60 TXT "v=BIMI1; l="`, `default._bimi.z.test. 60 TXT "v=BIMI1; l=https://z.test/a.svg"`)},
	{"mail_record", "accepts no mail", "change show file", adding(`m.z.test. 60 MX 0 .`, `m.z.test. 60 MX 10 mail.other.test.`)},
	{"mail_record", "lets anyone send", "change show", adding(`a.z.test. 60 TXT "v=spf1 +all"`)},
	{"mail_record", "DKIM: the key is incomplete", "change show", adding(`a._domainkey.z.test. 60 TXT "v=DKIM1; p=MIIB"`)},
	{"mail_record", "a.z.test. has several SPF records", "change show", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add(`a.z.test.@v 60 TXT "v=spf1 -all"`, `a.z.test.@v 60 TXT "v=spf1 a -all"`)
	}},
	{"mail_record", "a.z.test TXT: SPF: this lets anyone", "change show", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.example.net.", `a.z.test. 60 TXT "v=spf1 +all"`)
	}},
	{"mail_record", "SPF", "", func(s site) []record.Op { // a view replaces the other records
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add(`z.test.@v 60 TXT "v=spf1 a -all"`, `z.test. 60 TXT "other"`)
	}},
	{"target_is_alias", "the MX of a.z.test. points to www.z.test.", "change show", adding("a.z.test. 60 MX 10 www.z.test.")},
	{"target_is_alias", "the MX of z.test. points to mail.z.test.", "change show", func(s site) []record.Op {
		return append(s.remove("mail.z.test. 60 A 192.0.2.2"), s.add("mail.z.test. 60 CNAME mx.example.net.")...)
	}},
	{"target_missing", "points to none.z.test., which has no A", "show", adding("z.test. 60 MX 20 none.z.test.")},
	{"glue_missing", "kid.z.test. has no glue", "show", adding("kid.z.test. 60 NS ns.kid.z.test.")},
	{"delegation_invalid", "is not a delegation", "show", adding("a.z.test." + otherDS)},
	{"soa_timers", "less than refresh plus retry", "show", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 100 60", "z.test. 60 NS ns.example.net.")
	}},
	{"likely_mistake", "a.z.test.z.test.", "change show", adding("a.z.test.z.test. 60 A 192.0.2.1")},
	{"likely_mistake", "not an address", "change show", adding("a.z.test. 60 CNAME 192.0.2.1.")},
	{"likely_mistake", "looks like a URL", "change show", adding("a.z.test. 60 CNAME http://example.net.")},
	{"likely_mistake", "if example.net. is meant", "change show", adding("a.z.test. 60 CNAME example.net.Z.test.")},
	{"likely_mistake", "is meant", "", adding("a.z.test. 60 CNAME example.net.z.test.", "example.net.z.test. 60 A 192.0.2.1")},
	{"address_as_name", "is 10.2.0.192.in-addr.arpa", "change", func(s site) []record.Op {
		s.Must(s.create("192.0.2.10.")...)
		return s.add("192.0.2.10. 60 PTR www.z.test.")
	}},
	{"powerdns_rejects", "PowerDNS", "change", adding(`z.test. 60 CAA 0 issue ""`)},
	{"target_unqualified", "did you mean mail.z.test?", "change", adding("a.z.test. 60 MX 10 mail.")},
	{"target_unqualified", "did you mean sip.z.test?", "change", func(s site) []record.Op {
		s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)
		return s.add("a.z.test.@v 60 SRV 0 0 5060 sip.")
	}},
	{"target_unqualified", "mail.", "", func(s site) []record.Op { // an old mistake
		s.Must(s.add("a.z.test. 60 MX 10 mail.")...)
		return s.add("a.z.test. 60 MX 10 mail.", "a.z.test. 60 MX 20 mail.z.test.")
	}},
	{"text_altered", "typographic quotes", "change", adding(`a.z.test. 60 TXT "“x”"`)},
	{"dhcp_name", "pc.z.test. belongs to a DHCP client", "change", besideDHCID("key:dhcp", "", "pc.z.test. 60 TXT desk")},
	{"dhcp_name", "at another name", "change", besideDHCID("key:dhcp", "git", "pc.z.test. 60 SSHFP 1 1 "+strings.Repeat("ab", 20))},
	{"dhcp_name", "DHCP", "", besideDHCID("key:dhcp", "key:dhcp", "pc.z.test. 60 TXT desk")},
	{"dhcp_name", "DHCP", "", besideDHCID("", "git", "pc.z.test. 60 TXT desk")},
	{"dhcp_name", "DHCP", "", besideDHCID("key:dhcp", "", "pc.z.test. 60 AAAA 2001:db8::1")},
	{"dhcp_name", "DHCP", "", besideDHCID("key:dhcp", "", "desk.pc.z.test. 60 TXT desk")},
	{"too_many_records", "more than 100 A records", "change", adding(manyAddresses(101)...)},
	{"too_many_records", "more than", "", adding(manyAddresses(100)...)},
	{"addresses_replaced", "mail.z.test. loses 192.0.2.2", "change", adding("mail.z.test. 60 POOL 192.0.2.9")},
	{"addresses_replaced", "loses 192.0.2.2", "change", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.example.net.", "mail.z.test. 60 POOL 192.0.2.9")
	}},
	{"weights_ignored", "ignores the weights of the POOL of app.z.test.", "change show", func(s site) []record.Op {
		s.Must(s.add("app.z.test. 60 POOL 192.0.2.8*3 192.0.2.9", "shop.z.test. 60 CNAME app.z.test.")...)
		return s.add("a.z.test. 60 ALIAS shop.z.test.")
	}},
	{"weights_ignored", "the ALIAS of a.z.test.", "change show", func(s site) []record.Op {
		s.Must(s.add("a.z.test. 60 ALIAS app.z.test.")...)
		return s.add("app.z.test. 60 POOL 192.0.2.8*3 192.0.2.9")
	}},
	{"pool_ttl", "for 600 seconds", "change", func(s site) []record.Op {
		return s.upload("z.test. 60 SOA ns. h. 9 60 60 600 60", "z.test. 60 NS ns.example.net.", "a.z.test. 600 POOL 192.0.2.9")
	}},
}

// besideDHCID adds a line as the owner writer, after the owner dhcp has added a DHCID record at pc.z.test.
func besideDHCID(dhcp, writer record.OwnerID, line string) func(site) []record.Op {
	return func(s site) []record.Op {
		addAs := func(id record.OwnerID, line string) []record.Op {
			c := record.Change{Ops: s.add(line)}
			c.SetWriter(record.Writer{ID: id})
			return c.Ops
		}

		s.Must(addAs(dhcp, "pc.z.test. 60 DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=")...)
		return addAs(writer, line)
	}
}

func manyAddresses(count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf("many.z.test. 60 A 192.0.2.%d", i))
	}
	return lines
}

func TestTriggersRejectOrdinaryRecordsWithoutAllocating(t *testing.T) {
	s := newSite(t)
	ops := s.add("a.z.test. 60 A 192.0.2.200", "a.z.test. 60 AAAA 2001:db8::1", `a.z.test. 60 TXT "one" "two"`,
		"b.z.test. 60 CNAME a-rather-long-name.of.a.provider.example.net.", "a.z.test. 60 MX 10 mail.z.test.",
		"_sip._udp.z.test. 60 SRV 0 0 5060 mail.z.test.", "1.z.test. 60 PTR host.example.net.", `z.test. 60 CAA 0 issue "ca.test"`)
	e := &examination{view: s.View()}
	e.stored = s.View()
	e.change = &record.Change{}

	for _, op := range ops {
		e.locate(&op)
		isPlain := op.Type.Address() || op.Type == record.TypeTXT
		for _, c := range checks {
			if c.trigger == nil || (c.places&ofRecords == 0 && !isPlain) {
				continue
			}

			// The best run counts, since the race detector randomly empties the pools of regular expressions.
			var isTriggered bool
			allocations := math.Inf(1)
			for range 50 {
				allocations = min(allocations, testing.AllocsPerRun(1, func() { _, isTriggered = c.trigger(e, &op) }))
			}

			require.False(t, isTriggered, "%s, %s %s", c.code, op.Name, op.Type)
			assert.LessOrEqual(t, allocations, float64(0), "%s, %s %s", c.code, op.Name, op.Type)
		}
	}
}

func TestMailTriggerAcceptsWhatTheChecksJudge(t *testing.T) {
	for _, line := range []string{
		`a.z.test. 60 TXT "v=spf1 -all"`, `a.z.test. 60 TXT "V=SPF1-all"`, `a.z.test. 60 TXT "" "v" "=spf1 -all"`,
		`a.z.test. 60 TXT "v=DMARC1; p=none"`, `a.z.test. 60 TXT "v=DKIM1; p=AAAA"`, `a.z.test. 60 TXT "BEGIN PRIVATE" " KEY"`,
		`_dmarc.z.test. 60 TXT "p=none"`, `_DMARC.z.test. 60 TXT "p=none"`, `s._domainkey.z.test. 60 TXT "k=rsa; p=AAAA"`,
	} {
		_, ok := addsText(nil, &storetest.Add(t, line)[0])
		assert.True(t, ok, "%s does not trigger the check of mail records, want that it does", line)
	}
}

func TestEarlierOpsDoNotConcealAFinding(t *testing.T) {
	for _, tt := range []struct {
		name   string
		stored []string
		added  string
		want   string
	}{
		{"at a cut beside the previous name", nil, "kid.z.test. 60 TXT x", "records_hidden"},
		{"below a cut", nil, "a.kid.z.test. 60 TXT x", "records_hidden"},
		{"in a full RRset", manyAddresses(100), "many.z.test. 60 A 192.0.2.200", "too_many_records"},
	} {
		s := newSite(t)
		if tt.stored != nil {
			s.Must(s.add(tt.stored...)...)
		}

		found := s.change(t.Context(), s.add("new1.z.test. 60 A 192.0.2.7", "new2.z.test. 60 A 192.0.2.7", tt.added))
		require.Len(t, found, 1, tt.name)
		assert.Equal(t, tt.want, found[0].Code, tt.name)
	}
}

func TestResultDoesNotRepeatTheNotesOfLines(t *testing.T) {
	s := newSite(t)
	ops := s.add(append(manyAddresses(101), "a.z.test. 60 MX 10 mail.", `a.z.test. 60 TXT "“x”"`)...)

	notes := map[string]bool{}
	for i := range ops {
		for _, text := range RecordWarnings(&ops[i], s.View()) {
			notes[text] = true
		}
	}

	found := s.change(operator.WithLines(t.Context(), notes), ops)

	assert.Len(t, notes, 1)
	require.Len(t, found, 1)
	assert.Equal(t, "too_many_records", found[0].Code)
}

// A new row of checks fails this test until it has a case.
func TestEachCheckReportsItsFinding(t *testing.T) {
	found := newSite(t).shown(InZone | InSetup | InHealth | InFile)
	require.Empty(t, found, "a sound zone has the findings %q", Texts(found))

	hasReported := map[*check]bool{}
	for _, cases := range [][]findingCase{
		delegationCases, childZoneCases, hiddenRecordCases, signatureCases, wholeZoneCases, viewCases, settingCases, recordCases,
		wildcardCases,
	} {
		for _, tt := range cases {
			t.Run(tt.code+" "+tt.text, func(t *testing.T) {
				s := newSite(t)
				caused := s.change(operator.WithWarnings(t.Context()), tt.cause(s))

				byPlace := map[string][]Finding{"change": caused, "show": s.shown(InZone)}
				if tt.places == "health" {
					byPlace["health"] = s.shown(InHealth)
				}
				if strings.Contains(tt.places, "file") {
					byPlace["file"] = s.shown(InFile)
				}

				for place, found := range byPlace {
					isReported := false
					for _, f := range found {
						if f.Code == tt.code && strings.Contains(f.String(), tt.text) {
							isReported = true
							hasReported[f.check] = true
						}
					}

					assert.Equal(t, strings.Contains(tt.places, place), isReported, "%s: the findings are %q", place, Texts(found))
				}
			})
		}
	}

	for i := range checks {
		assert.True(t, hasReported[&checks[i]], "row %d of checks, with the code %s, has no case", i, checks[i].code)
	}
}

func TestRestrictedCallerLearnsNoOtherNames(t *testing.T) {
	s := newSite(t)
	s.Must(append(s.sign(15, month), s.create("kid.z.test.")...)...)

	ctx := operator.WithCaller(t.Context(), operator.Caller{Role: callers.Rules})
	ops := s.add("kid.z.test."+otherDS, "a.z.test. 60 MX 10 www.z.test.",
		"b.z.test. 60 CNAME example.net.z.test.", "mail.z.test. 60 POOL 192.0.2.9")
	for _, f := range s.change(ctx, append(ops, s.add(manyAddresses(101)...)...)) {
		assert.Equal(t, CodeUnsignedSOA, f.Code, "got the finding %q, want none about other zones or records", f)
	}
}

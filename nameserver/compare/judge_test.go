package compare

import (
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/compare/reply"
	"github.com/eider-dns/eider/store/record"
)

// parseReply parses a reply from text: rcode and flags, then records; "--" starts the next section.
func parseReply(t *testing.T, text string) *reply.Reply {
	t.Helper()
	m := new(dns.Msg).SetQuestion("www.example.", dns.TypeA)
	m.RecursionDesired = false
	m.Response = true
	m.Compress = true
	lines := strings.Split(text, "\n")
	for _, word := range strings.Fields(lines[0]) {
		switch word {
		case "aa":
			m.Authoritative = true
		case "ra":
			m.RecursionAvailable = true
		case "do":
			m.SetEdns0(1232, true)
		default:
			m.Rcode = dns.StringToRcode[word]
		}
	}
	sections := []*[]dns.RR{&m.Answer, &m.Ns, &m.Extra}
	at := 0
	for _, l := range lines[1:] {
		l = strings.TrimSpace(l)
		if l == "--" {
			at++
			continue
		}
		rr, err := dns.NewRR(l)
		if err != nil {
			t.Fatal(err)
		}
		*sections[at] = append(*sections[at], rr)
	}
	p, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	r, err := reply.Parse(p)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// The current time for checking signatures.
var now = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

const (
	rrsig   = "RRSIG A 13 2 60 20270101000000 20260101000000 %TAG% example. AAAA"
	nothing = "NXDOMAIN aa\n--\nexample. 60 SOA ns. host. 7 1 1 1 60"
	cut     = "NOERROR\n--\nsub.example. 60 NS ns.sub.example.\n--\n"
)

func signed(by string) string {
	return "NOERROR aa do\nwww.example. 60 A 192.0.2.1\nwww.example. 60 " + strings.ReplaceAll(rrsig, "%TAG%", by)
}

func TestJudge(t *testing.T) {
	const www = "NOERROR aa\nwww.example. 60 A 192.0.2.1"
	const atApex, nsec3 = "NOERROR aa do\nexample. ", "NSEC3 1 0 0 - AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA "
	optOut := strings.Replace(nsec3, "1 0", "1 1", 1)
	apexDenial := func(denial string) string { return nothingSigned("1", "example. 60 "+denial) }
	signedDigest := func(rdata string) string {
		return atApex + "60 ZONEMD " + rdata + "\nexample. 60 RRSIG ZONEMD 13 1 60 20370101000000 20000101000000 1 example. AAAA"
	}
	noData := strings.Replace(apexDenial("NSEC z. SOA"), "NXDOMAIN", "NOERROR", 1)
	for _, tt := range []struct {
		rule     string
		qtype    uint16
		old, new string
		want     Cause
	}{
		{"the same", 1, www, www, ""},
		{
			"order and case", 1, www + "\nwww.example. 60 A 192.0.2.2",
			"NOERROR aa\nWWW.Example. 60 A 192.0.2.2\nwww.example. 60 A 192.0.2.1", "",
		},
		{"additional records", 1, www + "\n--\n--\nns.example. 60 A 192.0.2.3", www, ""},
		{"minimal responses: NS records in one reply only", 1, www + "\n--\nexample. 60 NS ns.example.", www, OptionalRecords},
		{"RA depends on the server", 1, strings.Replace(www, "aa", "aa ra", 1), www, Header},
		{"another address", 1, www, "NOERROR aa\nwww.example. 60 A 192.0.2.9", Answer},
		{"a record is missing", 1, www + "\nwww.example. 60 A 192.0.2.2", www, Answer},
		{"data and no data", 1, www, "NOERROR aa\n--\nexample. 60 SOA ns. host. 7 1 1 1 60", Answer},
		{"another TTL", 1, www, "NOERROR aa\nwww.example. 61 A 192.0.2.1", TTL},
		{"data and NXDOMAIN", 1, www, nothing, Rcode},
		{"without AA", 1, www, strings.Replace(www, "aa", "", 1), Authority},
		{"the zone is missing in one", 1, www, "REFUSED", Zone},
		{"the zone is missing in both: REFUSED and SERVFAIL", 1, "REFUSED", "SERVFAIL", NoZone},
		{"the zone is missing in both: a referral to the root", 1, "NOERROR\n--\n. 60 NS a.root-servers.net.", "REFUSED", NoZone},
		{"both refuse the zone", 1, "REFUSED", "REFUSED", NoZone},
		{"an alias in a zone that fails in one", 1, "NOERROR aa\nwww.example. 60 CNAME a.test.", "SERVFAIL", Zone},
		{"a higher serial and another TTL", dns.TypeSOA, atApex + "60 SOA . . 7 1 1 1 1", atApex + "90 SOA . . 8 1 1 1 1", TTL},
		{"the case of a NAPTR string", dns.TypeNAPTR, atApex + `60 NAPTR 1 1 "" "" "B" .`, atApex + `60 NAPTR 1 1 "" "" "b" .`, Answer},
		{"the case of a NAPTR name", dns.TypeNAPTR, atApex + `60 NAPTR 1 1 "" "" "" B.`, atApex + `60 NAPTR 1 1 "" "" "" b.`, ""},
		{"OLD is also a resolver", 1, "NOERROR ra\nwww.example. 60 A 192.0.2.1", "REFUSED", Recursion},

		{"RFC 2308 section 3: a lower TTL of the SOA", 1, nothing, strings.Replace(nothing, " 60 SOA", " 30 SOA", 1), NegativeTTL},
		{"another SOA", 1, nothing, strings.Replace(nothing, "host.", "other.", 1), Denial},
		{"the SOA of another zone", 1, nothing, strings.Replace(nothing, "example.", ".", 1), Denial},
		{"NEW has a higher serial", 1, nothing, strings.Replace(nothing, " 7 ", " 8 ", 1), SerialAhead},
		{"RFC 1982: serials wrap around", 1, strings.Replace(nothing, " 7 ", " 4294967295 ", 1), nothing, SerialAhead},
		{"NEW has a lower serial", 1, nothing, strings.Replace(nothing, " 7 ", " 6 ", 1), Serial},
		{
			"NEW has a lower serial in the answer", dns.TypeSOA, "NOERROR aa\nexample. 60 SOA ns. host. 7 1 1 1 60",
			"NOERROR aa\nexample. 60 SOA ns. host. 6 1 1 1 60", Serial,
		},

		{
			"an alias that only one follows into another zone", 1, "NOERROR aa\nwww.example. 60 CNAME a.test.\na.test. 60 A 192.0.2.1",
			"NOERROR aa\nwww.example. 60 CNAME a.test.", AliasFollowed,
		},
		{
			"an alias to a missing name in a zone that only one has", 1, "NOERROR aa\nwww.example. 60 CNAME a.test.",
			"NXDOMAIN aa\nwww.example. 60 CNAME a.test.\n--\ntest. 60 SOA ns. host. 7 1 1 1 60", AliasFollowed,
		},
		{
			"an alias into a zone for which one has a delegation", 1,
			"NOERROR aa\nwww.example. 60 CNAME a.sub.example.\n--\nsub.example. 60 NS ns.test.",
			"NOERROR aa\nwww.example. 60 CNAME a.sub.example.\na.sub.example. 60 A 192.0.2.1", AliasFollowed,
		},
		{
			"one follows more aliases", 1, "NOERROR aa\nwww.example. 60 CNAME a.example.",
			"NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME b.example.", AliasFollowed,
		},
		{
			"an alias to a name that is missing in one", 1, "NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 A 192.0.2.1",
			"NXDOMAIN aa\nwww.example. 60 CNAME a.example.\n--\nexample. 60 SOA ns. host. 7 1 1 1 60", Rcode,
		},
		{
			"an alias to a requested DNAME", dns.TypeDNAME, "NOERROR aa\nwww.example. 60 CNAME a.test.",
			"NOERROR aa\nwww.example. 60 CNAME a.test.\na.test. 60 DNAME b.test.", AliasFollowed,
		},
		{
			"an alias loop", 1, "NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME www.example.",
			"SERVFAIL aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME www.example.", Loop,
		},
		{"an alias is missing", 1, "NOERROR aa\nwww.example. 60 CNAME a.test.", nothing, Rcode},
		{"RFC 8482: partial ANY", dns.TypeANY, www + "\nwww.example. 60 TXT x", www, PartialAny},
		{"RFC 8482: ANY with different RRsets", dns.TypeANY, www, "NOERROR aa\nwww.example. 60 TXT x", PartialAny},
		{
			"ANY at an apex with different serials", dns.TypeANY, "NOERROR aa\nexample. 60 SOA ns. host. 7 1 1 1 60\nexample. 60 TXT x",
			"NOERROR aa\nexample. 60 SOA ns. host. 8 1 1 1 60", PartialAny,
		},
		{"ANY with different data", dns.TypeANY, www, "NOERROR aa\nwww.example. 60 A 192.0.2.9", Answer},

		{
			"another delegation", 1, cut + "ns.sub.example. 60 A 192.0.2.1",
			strings.ReplaceAll(cut, "ns.sub", "ns2.sub") + "ns2.sub.example. 60 A 192.0.2.1", Referral,
		},
		{"RFC 9471: missing glue", 1, cut + "ns.sub.example. 60 A 192.0.2.1", strings.TrimSuffix(cut, "\n--\n"), Glue},
		{
			"a delegation instead of an answer", 1, "NOERROR aa\nwww.sub.example. 60 A 192.0.2.1",
			cut + "ns.sub.example. 60 A 192.0.2.1", Referral,
		},

		{"each server signs for itself", 1, signed("1"), signed("2"), OwnSignatures},
		{"only OLD signs", 1, signed("1"), strings.Replace(www, "aa", "aa do", 1), Signatures},
		{"signatures of NEW have expired", 1, signed("1"), strings.Replace(signed("1"), "2027", "2026", 1), Signatures},
		{
			"other keys", dns.TypeDNSKEY, "NOERROR aa do\nexample. 60 DNSKEY 257 3 13 AAAA",
			"NOERROR aa do\nexample. 60 DNSKEY 257 3 13 BBBB", Keys,
		},
		{
			"NSEC instead of NSEC3, with different keys", 1, nothingSigned("1", "x.example. 60 NSEC3 1 0 0 - AAAA A"),
			nothingSigned("2", "a.example. 60 NSEC z.example. A"), OwnSignatures,
		},
		{
			"the same keys with different NSEC records", 1, nothingSigned("1", "b.example. 60 NSEC z.example. A"),
			nothingSigned("1", "a.example. 60 NSEC z.example. A"), DenialRecords,
		},
		{"optional types in the NSEC of the apex", 1, apexDenial("NSEC z. SOA TYPE65534"), apexDenial("NSEC z. SOA CDS"), OwnSignatures},
		{"other types in the NSEC of the apex", 1, apexDenial("NSEC z. SOA MX"), apexDenial("NSEC z. SOA CDS"), DenialRecords},
		{"optional types in NSEC3", 1, apexDenial(nsec3 + "SOA TYPE65534"), apexDenial(nsec3 + "SOA"), OwnSignatures},
		{"such types below the apex", 1, apexDenial(nsec3 + "A TYPE65534"), apexDenial(nsec3 + "A"), DenialRecords},
		{"another salt", 1, apexDenial(strings.Replace(nsec3, "-", "AB", 1) + "A"), apexDenial(nsec3 + "MX"), OwnSignatures},
		{"opt-out", 1, apexDenial(optOut + "A"), apexDenial(strings.Replace(optOut, "A", "B", 1) + "A"), OwnSignatures},
		{"only NEW has a CDS", dns.TypeCDS, noData, atApex + "60 CDS 1 13 2 AB", OwnSignatures},
		{"RFC 8078: only NEW deletes the DS", dns.TypeCDS, noData, atApex + "60 CDS 0 0 0 00", Answer},
		{"RFC 8078: likewise with CDNSKEY", dns.TypeCDNSKEY, noData, atApex + "60 CDNSKEY 0 3 0 AA==", Answer},
		{"another digest type", dns.TypeCDS, atApex + "60 CDS 1 13 4 CD", atApex + "60 CDS 1 13 2 AB", OwnSignatures},
		{
			"NEW requests a DS for both keys of a rollover", dns.TypeCDS, atApex + "60 CDS 1 13 2 AB",
			atApex + "60 CDS 1 13 2 AB\nexample. 60 CDS 2 13 2 CD", OwnSignatures,
		},
		{"another digest", dns.TypeCDS, atApex + "60 CDS 1 13 2 CD", atApex + "60 CDS 1 13 2 AB", Keys},
		{"RFC 8976: each signer has its digest", dns.TypeZONEMD, signedDigest("1 1 1 AB"), signedDigest("2 1 1 CD"), OwnSignatures},
		{"another hash algorithm", dns.TypeZONEMD, signedDigest("1 1 1 AB"), signedDigest("1 1 2 CD"), Answer},
		{"digests of unsigned zones", dns.TypeZONEMD, atApex + "60 ZONEMD 1 1 1 AB", atApex + "60 ZONEMD 1 1 1 CD", Answer},
		{"the signing state of BIND", 65534, atApex + `0 TYPE65534 \# 1 00`, noData, OwnSignatures},
		{"another TTL of keys", dns.TypeDNSKEY, atApex + "60 DNSKEY 257 3 13 AAAA", atApex + "9 DNSKEY 257 3 13 AAAA", OwnSignatures},
	} {
		q := DNSSECQuestion(record.MustName("www.example."), tt.qtype)
		if got := judge(&q, parseReply(t, tt.old), parseReply(t, tt.new), now); got.cause != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got.cause, tt.want)
		}
	}
}

func nothingSigned(by, proof string) string {
	owner, _, _ := strings.Cut(proof, " ")
	kind := strings.Fields(proof)[2]
	return strings.Replace(nothing, "aa", "aa do", 1) + "\n" + proof + "\n" +
		owner + " 60 " + strings.NewReplacer("%TAG%", by, "RRSIG A", "RRSIG "+kind).Replace(rrsig)
}

// Each cause has a description, and those that count come first.
func TestMeanings(t *testing.T) {
	seen := map[Cause]bool{}
	counts := true
	for _, m := range Meanings {
		if m.Text == "" || seen[m.Cause] {
			t.Errorf("%q is a duplicate or has no description", m.Cause)
		}
		seen[m.Cause] = true
		if m.Counts && !counts {
			t.Errorf("%q counts, but comes after one that does not", m.Cause)
		}
		counts = m.Counts
	}
}

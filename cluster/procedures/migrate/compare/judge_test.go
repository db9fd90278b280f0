package compare

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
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

	for word := range strings.FieldsSeq(lines[0]) {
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
		require.NoError(t, err)

		*sections[at] = append(*sections[at], rr)
	}

	p, err := m.Pack()
	require.NoError(t, err)
	r, err := reply.Parse(p)
	require.NoError(t, err)
	return r
}

// The current time for checking signatures.
var now = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

const (
	www      = "NOERROR aa\nwww.example. 60 A 192.0.2.1"
	atApex   = "NOERROR aa do\nexample. "
	rrsig    = "RRSIG A 13 2 60 20270101000000 20260101000000 %TAG% example. AAAA"
	nxdomain = "NXDOMAIN aa\n--\nexample. 60 SOA ns. host. 7 1 1 1 60"
	referral = "NOERROR\n--\nsub.example. 60 NS ns.sub.example.\n--\n"
)

func signed(by string) string {
	return "NOERROR aa do\nwww.example. 60 A 192.0.2.1\nwww.example. 60 " + strings.ReplaceAll(rrsig, "%TAG%", by)
}

// verdict is the expected cause for two replies in the notation of parseReply.
type verdict struct {
	name     string
	qtype    uint16
	old, new string
	want     Cause
}

func checkVerdicts(t *testing.T, tests []verdict) {
	t.Helper()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			q := DNSSECQuestion(record.MustName("www.example."), tt.qtype)

			got := judge(&q, parseReply(t, tt.old), parseReply(t, tt.new), now)

			assert.Equal(t, tt.want, got.cause)
		})
	}
}

func TestJudgeAnswers(t *testing.T) {
	checkVerdicts(t, []verdict{
		{name: "the same", qtype: dns.TypeA, old: www, new: www, want: ""},
		{
			name: "order and case", qtype: dns.TypeA, old: www + "\nwww.example. 60 A 192.0.2.2",
			new: "NOERROR aa\nWWW.Example. 60 A 192.0.2.2\nwww.example. 60 A 192.0.2.1", want: "",
		},
		{name: "additional records", qtype: dns.TypeA, old: www + "\n--\n--\nns.example. 60 A 192.0.2.3", new: www, want: ""},
		{
			name:  "minimal responses: NS records in one reply only",
			qtype: dns.TypeA,
			old:   www + "\n--\nexample. 60 NS ns.example.",
			new:   www,
			want:  OptionalRecords,
		},
		{name: "RA depends on the server", qtype: dns.TypeA, old: strings.Replace(www, "aa", "aa ra", 1), new: www, want: Header},
		{name: "another address", qtype: dns.TypeA, old: www, new: "NOERROR aa\nwww.example. 60 A 192.0.2.9", want: Answer},
		{name: "a record is missing", qtype: dns.TypeA, old: www + "\nwww.example. 60 A 192.0.2.2", new: www, want: Answer},
		{name: "data and no data", qtype: dns.TypeA, old: www, new: "NOERROR aa\n--\nexample. 60 SOA ns. host. 7 1 1 1 60", want: Answer},
		{name: "another TTL", qtype: dns.TypeA, old: www, new: "NOERROR aa\nwww.example. 61 A 192.0.2.1", want: TTL},
		{name: "data and NXDOMAIN", qtype: dns.TypeA, old: www, new: nxdomain, want: Rcode},
		{name: "without AA", qtype: dns.TypeA, old: www, new: strings.Replace(www, "aa", "", 1), want: Authority},
		{name: "the zone is missing in one", qtype: dns.TypeA, old: www, new: "REFUSED", want: Zone},
		{name: "the zone is missing in both: REFUSED and SERVFAIL", qtype: dns.TypeA, old: "REFUSED", new: "SERVFAIL", want: NoZone},
		{
			name:  "the zone is missing in both: a referral to the root",
			qtype: dns.TypeA,
			old:   "NOERROR\n--\n. 60 NS a.root-servers.net.",
			new:   "REFUSED",
			want:  NoZone,
		},
		{name: "both refuse the zone", qtype: dns.TypeA, old: "REFUSED", new: "REFUSED", want: NoZone},
		{
			name:  "an alias in a zone that fails in one",
			qtype: dns.TypeA,
			old:   "NOERROR aa\nwww.example. 60 CNAME a.test.",
			new:   "SERVFAIL",
			want:  Zone,
		},
		{
			name:  "a higher serial and another TTL",
			qtype: dns.TypeSOA,
			old:   atApex + "60 SOA . . 7 1 1 1 1",
			new:   atApex + "90 SOA . . 8 1 1 1 1",
			want:  TTL,
		},
		{
			name:  "the case of a NAPTR string",
			qtype: dns.TypeNAPTR,
			old:   atApex + `60 NAPTR 1 1 "" "" "B" .`,
			new:   atApex + `60 NAPTR 1 1 "" "" "b" .`,
			want:  Answer,
		},
		{
			name:  "the case of a NAPTR name",
			qtype: dns.TypeNAPTR,
			old:   atApex + `60 NAPTR 1 1 "" "" "" B.`,
			new:   atApex + `60 NAPTR 1 1 "" "" "" b.`,
			want:  "",
		},
		{name: "OLD is also a resolver", qtype: dns.TypeA, old: "NOERROR ra\nwww.example. 60 A 192.0.2.1", new: "REFUSED", want: Recursion},
	})
}

func TestJudgeSOARecords(t *testing.T) {
	checkVerdicts(t, []verdict{
		{
			name:  "RFC 2308 section 3: a lower TTL of the SOA",
			qtype: dns.TypeA,
			old:   nxdomain,
			new:   strings.Replace(nxdomain, " 60 SOA", " 30 SOA", 1),
			want:  NegativeTTL,
		},
		{name: "another SOA", qtype: dns.TypeA, old: nxdomain, new: strings.Replace(nxdomain, "host.", "other.", 1), want: Denial},
		{
			name:  "the SOA of another zone",
			qtype: dns.TypeA,
			old:   nxdomain,
			new:   strings.Replace(nxdomain, "example.", ".", 1),
			want:  Denial,
		},
		{
			name:  "NEW has a higher serial",
			qtype: dns.TypeA,
			old:   nxdomain,
			new:   strings.Replace(nxdomain, " 7 ", " 8 ", 1),
			want:  SerialAhead,
		},
		{
			name:  "RFC 1982: serials wrap around",
			qtype: dns.TypeA,
			old:   strings.Replace(nxdomain, " 7 ", " 4294967295 ", 1),
			new:   nxdomain,
			want:  SerialAhead,
		},
		{name: "NEW has a lower serial", qtype: dns.TypeA, old: nxdomain, new: strings.Replace(nxdomain, " 7 ", " 6 ", 1), want: Serial},
		{
			name: "NEW has a lower serial in the answer", qtype: dns.TypeSOA, old: "NOERROR aa\nexample. 60 SOA ns. host. 7 1 1 1 60",
			new: "NOERROR aa\nexample. 60 SOA ns. host. 6 1 1 1 60", want: Serial,
		},
	})
}

func TestJudgeAliases(t *testing.T) {
	checkVerdicts(t, []verdict{
		{
			name:  "an alias that only one follows into another zone",
			qtype: dns.TypeA,
			old:   "NOERROR aa\nwww.example. 60 CNAME a.test.\na.test. 60 A 192.0.2.1",
			new:   "NOERROR aa\nwww.example. 60 CNAME a.test.",
			want:  AliasFollowed,
		},
		{
			name:  "an alias to a missing name in a zone that only one has",
			qtype: dns.TypeA,
			old:   "NOERROR aa\nwww.example. 60 CNAME a.test.",
			new:   "NXDOMAIN aa\nwww.example. 60 CNAME a.test.\n--\ntest. 60 SOA ns. host. 7 1 1 1 60",
			want:  AliasFollowed,
		},
		{
			name: "an alias into a zone for which one has a delegation", qtype: dns.TypeA,
			old: "NOERROR aa\nwww.example. 60 CNAME a.sub.example.\n--\nsub.example. 60 NS ns.test.",
			new: "NOERROR aa\nwww.example. 60 CNAME a.sub.example.\na.sub.example. 60 A 192.0.2.1", want: AliasFollowed,
		},
		{
			name: "one follows more aliases", qtype: dns.TypeA, old: "NOERROR aa\nwww.example. 60 CNAME a.example.",
			new: "NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME b.example.", want: AliasFollowed,
		},
		{
			name:  "an alias to a name that is missing in one",
			qtype: dns.TypeA,
			old:   "NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 A 192.0.2.1",
			new:   "NXDOMAIN aa\nwww.example. 60 CNAME a.example.\n--\nexample. 60 SOA ns. host. 7 1 1 1 60",
			want:  Rcode,
		},
		{
			name: "an alias to a requested DNAME", qtype: dns.TypeDNAME, old: "NOERROR aa\nwww.example. 60 CNAME a.test.",
			new: "NOERROR aa\nwww.example. 60 CNAME a.test.\na.test. 60 DNAME b.test.", want: AliasFollowed,
		},
		{
			name: "an alias loop", qtype: dns.TypeA, old: "NOERROR aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME www.example.",
			new: "SERVFAIL aa\nwww.example. 60 CNAME a.example.\na.example. 60 CNAME www.example.", want: Loop,
		},
		{name: "an alias is missing", qtype: dns.TypeA, old: "NOERROR aa\nwww.example. 60 CNAME a.test.", new: nxdomain, want: Rcode},
	})
}

func TestJudgeANY(t *testing.T) {
	checkVerdicts(t, []verdict{
		{name: "RFC 8482: partial ANY", qtype: dns.TypeANY, old: www + "\nwww.example. 60 TXT x", new: www, want: PartialAny},
		{
			name:  "RFC 8482: ANY with different RRsets",
			qtype: dns.TypeANY,
			old:   www,
			new:   "NOERROR aa\nwww.example. 60 TXT x",
			want:  PartialAny,
		},
		{
			name:  "ANY at an apex with different serials",
			qtype: dns.TypeANY,
			old:   "NOERROR aa\nexample. 60 SOA ns. host. 7 1 1 1 60\nexample. 60 TXT x",
			new:   "NOERROR aa\nexample. 60 SOA ns. host. 8 1 1 1 60",
			want:  PartialAny,
		},
		{name: "ANY with different data", qtype: dns.TypeANY, old: www, new: "NOERROR aa\nwww.example. 60 A 192.0.2.9", want: Answer},
	})
}

func TestJudgeReferrals(t *testing.T) {
	checkVerdicts(t, []verdict{
		{
			name: "another delegation", qtype: dns.TypeA, old: referral + "ns.sub.example. 60 A 192.0.2.1",
			new: strings.ReplaceAll(referral, "ns.sub", "ns2.sub") + "ns2.sub.example. 60 A 192.0.2.1", want: Referral,
		},
		{
			name:  "RFC 9471: missing glue",
			qtype: dns.TypeA,
			old:   referral + "ns.sub.example. 60 A 192.0.2.1",
			new:   strings.TrimSuffix(referral, "\n--\n"),
			want:  Glue,
		},
		{
			name: "a delegation instead of an answer", qtype: dns.TypeA, old: "NOERROR aa\nwww.sub.example. 60 A 192.0.2.1",
			new: referral + "ns.sub.example. 60 A 192.0.2.1", want: Referral,
		},
	})
}

func TestJudgeDNSSEC(t *testing.T) {
	const nsec3 = "NSEC3 1 0 0 - AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA "
	optOut := strings.Replace(nsec3, "1 0", "1 1", 1)
	apexDenial := func(denial string) string { return signedDenial("1", "example. 60 "+denial) }
	signedDigest := func(rdata string) string {
		return atApex + "60 ZONEMD " + rdata + "\nexample. 60 RRSIG ZONEMD 13 1 60 20370101000000 20000101000000 1 example. AAAA"
	}
	noData := strings.Replace(apexDenial("NSEC z. SOA"), "NXDOMAIN", "NOERROR", 1)

	checkVerdicts(t, []verdict{
		{name: "each server signs for itself", qtype: dns.TypeA, old: signed("1"), new: signed("2"), want: OwnSignatures},
		{name: "only OLD signs", qtype: dns.TypeA, old: signed("1"), new: strings.Replace(www, "aa", "aa do", 1), want: Signatures},
		{
			name:  "signatures of NEW have expired",
			qtype: dns.TypeA,
			old:   signed("1"),
			new:   strings.Replace(signed("1"), "2027", "2026", 1),
			want:  Signatures,
		},
		{
			name: "other keys", qtype: dns.TypeDNSKEY, old: "NOERROR aa do\nexample. 60 DNSKEY 257 3 13 AAAA",
			new: "NOERROR aa do\nexample. 60 DNSKEY 257 3 13 BBBB", want: Keys,
		},
		{
			name:  "NSEC instead of NSEC3, with different keys",
			qtype: dns.TypeA,
			old:   signedDenial("1", "x.example. 60 NSEC3 1 0 0 - AAAA A"),
			new:   signedDenial("2", "a.example. 60 NSEC z.example. A"),
			want:  OwnSignatures,
		},
		{
			name: "the same keys with different NSEC records", qtype: dns.TypeA, old: signedDenial("1", "b.example. 60 NSEC z.example. A"),
			new: signedDenial("1", "a.example. 60 NSEC z.example. A"), want: DenialRecords,
		},
		{
			name:  "optional types in the NSEC of the apex",
			qtype: dns.TypeA,
			old:   apexDenial("NSEC z. SOA TYPE65534"),
			new:   apexDenial("NSEC z. SOA CDS"),
			want:  OwnSignatures,
		},
		{
			name:  "other types in the NSEC of the apex",
			qtype: dns.TypeA,
			old:   apexDenial("NSEC z. SOA MX"),
			new:   apexDenial("NSEC z. SOA CDS"),
			want:  DenialRecords,
		},
		{
			name:  "optional types in NSEC3",
			qtype: dns.TypeA,
			old:   apexDenial(nsec3 + "SOA TYPE65534"),
			new:   apexDenial(nsec3 + "SOA"),
			want:  OwnSignatures,
		},
		{
			name:  "such types below the apex",
			qtype: dns.TypeA,
			old:   apexDenial(nsec3 + "A TYPE65534"),
			new:   apexDenial(nsec3 + "A"),
			want:  DenialRecords,
		},
		{
			name:  "another salt",
			qtype: dns.TypeA,
			old:   apexDenial(strings.Replace(nsec3, "-", "AB", 1) + "A"),
			new:   apexDenial(nsec3 + "MX"),
			want:  OwnSignatures,
		},
		{
			name:  "opt-out",
			qtype: dns.TypeA,
			old:   apexDenial(optOut + "A"),
			new:   apexDenial(strings.Replace(optOut, "A", "B", 1) + "A"),
			want:  OwnSignatures,
		},
		{name: "only NEW has a CDS", qtype: dns.TypeCDS, old: noData, new: atApex + "60 CDS 1 13 2 AB", want: OwnSignatures},
		{name: "RFC 8078: only NEW deletes the DS", qtype: dns.TypeCDS, old: noData, new: atApex + "60 CDS 0 0 0 00", want: Answer},
		{name: "RFC 8078: likewise with CDNSKEY", qtype: dns.TypeCDNSKEY, old: noData, new: atApex + "60 CDNSKEY 0 3 0 AA==", want: Answer},
		{
			name:  "another digest type",
			qtype: dns.TypeCDS,
			old:   atApex + "60 CDS 1 13 4 CD",
			new:   atApex + "60 CDS 1 13 2 AB",
			want:  OwnSignatures,
		},
		{
			name: "NEW requests a DS for both keys of a rollover", qtype: dns.TypeCDS, old: atApex + "60 CDS 1 13 2 AB",
			new: atApex + "60 CDS 1 13 2 AB\nexample. 60 CDS 2 13 2 CD", want: OwnSignatures,
		},
		{name: "another digest", qtype: dns.TypeCDS, old: atApex + "60 CDS 1 13 2 CD", new: atApex + "60 CDS 1 13 2 AB", want: Keys},
		{
			name:  "RFC 8976: each signer has its digest",
			qtype: dns.TypeZONEMD,
			old:   signedDigest("1 1 1 AB"),
			new:   signedDigest("2 1 1 CD"),
			want:  OwnSignatures,
		},
		{name: "another hash algorithm", qtype: dns.TypeZONEMD, old: signedDigest("1 1 1 AB"), new: signedDigest("1 1 2 CD"), want: Answer},
		{
			name:  "digests of unsigned zones",
			qtype: dns.TypeZONEMD,
			old:   atApex + "60 ZONEMD 1 1 1 AB",
			new:   atApex + "60 ZONEMD 1 1 1 CD",
			want:  Answer,
		},
		{name: "the signing state of BIND", qtype: 65534, old: atApex + `0 TYPE65534 \# 1 00`, new: noData, want: OwnSignatures},
		{
			name:  "another TTL of keys",
			qtype: dns.TypeDNSKEY,
			old:   atApex + "60 DNSKEY 257 3 13 AAAA",
			new:   atApex + "9 DNSKEY 257 3 13 AAAA",
			want:  OwnSignatures,
		},
	})
}

func signedDenial(by, proof string) string {
	owner, _, _ := strings.Cut(proof, " ")
	kind := strings.Fields(proof)[2]
	return strings.Replace(nxdomain, "aa", "aa do", 1) + "\n" + proof + "\n" +
		owner + " 60 " + strings.NewReplacer("%TAG%", by, "RRSIG A", "RRSIG "+kind).Replace(rrsig)
}

func TestEachCauseHasOneDescription(t *testing.T) {
	seen := map[Cause]bool{}
	for _, m := range Meanings {
		assert.NotEmpty(t, m.Text, "the description of %q", m.Cause)
		assert.NotContains(t, seen, m.Cause)
		seen[m.Cause] = true
	}
}

func TestCausesThatCountComeFirst(t *testing.T) {
	firstIgnored := slices.IndexFunc(Meanings, func(m Meaning) bool { return !m.Counts })

	for _, m := range Meanings[firstIgnored:] {
		assert.False(t, m.Counts, m.Cause)
	}
}

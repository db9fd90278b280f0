package lookup_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/store/record"
)

// Tests of the outcome only; the golden files in ../testdata contain complete answers.
const (
	zone = `
$TTL 300
@ SOA ns1 hostmaster 1 3600 600 86400 60
@ NS ns1
ns1 A 192.0.2.1
host.ent A 192.0.2.2
alias CNAME host.ent
gone CNAME nothere
out CNAME www.elsewhere.net.
into CNAME x.sub
loop CNAME loop
*.wild A 192.0.2.3
*.b.wild TXT "x"
sub NS ns.sub
ns.sub A 192.0.2.53
old DNAME wild
x.old A 192.0.2.99
*.more A 192.0.2.4
z\000z A 192.0.2.5
z\001z.z A 192.0.2.6
self DNAME a.self
`
	chain = `
@ 300 SOA ns1.example.org. h 1 2 3 4 5
@ 300 NS ns1.example.org.
c0 300 CNAME c1
c1 300 CNAME c2
c2 300 CNAME c3
c3 300 CNAME c4
c4 300 CNAME c5
c5 300 CNAME c6
c6 300 CNAME c7
c7 300 CNAME c8
c8 300 CNAME c9
c9 300 CNAME c10
c10 300 CNAME c11
c11 300 CNAME c12
c12 300 CNAME c13
c13 300 CNAME c14
c14 300 CNAME c15
c15 300 CNAME c16
c16 300 CNAME c17
c17 300 A 192.0.2.17
`
)

func zones(tb testing.TB) *lookuptest.Zones {
	tb.Helper()
	z := lookuptest.New()
	for origin, text := range map[string]string{"example.org": zone, "chain": chain} {
		require.NoError(tb, z.Add(origin, text))
	}
	return z
}

func TestResolve(t *testing.T) {
	z := zones(t)
	var a lookup.Answer
	tests := []struct {
		rule, qname string
		qtype       record.Type
		want        lookup.Outcome
		answers     int // number of RRsets in the answer section
		aa          bool
	}{
		{
			rule:    "RFC 1034 4.3.2: exact match",
			qname:   "host.ent.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 1,
			aa:      true,
		},
		{
			rule:    "RFC 4592 2.2.2: an empty non-terminal exists",
			qname:   "ent.example.org.",
			qtype:   record.TypeA,
			want:    lookup.NoData,
			answers: 0,
			aa:      true,
		},
		{
			rule:    "RFC 8020 2: a name below one that does not exist",
			qname:   "a.b.c.example.org.",
			qtype:   record.TypeA,
			want:    lookup.NXDomain,
			answers: 0,
			aa:      true,
		},
		{
			rule:    "RFC 4592 3.3.1: the wildcard below the closest encloser",
			qname:   "q.a.wild.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 1,
			aa:      true,
		},
		{
			rule:    "RFC 4592 3.3.1: wildcards further up do not apply",
			qname:   "a.b.wild.example.org.",
			qtype:   record.TypeA,
			want:    lookup.NoData,
			answers: 0,
			aa:      true,
		},
		{
			rule:    "RFC 4592 2.1.3: the wildcard itself",
			qname:   "*.wild.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 1,
			aa:      true,
		},
		{
			rule:    "RFC 1034 3.6.2: CNAME followed",
			qname:   "alias.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 2,
			aa:      true,
		},
		{
			rule:    "RFC 1034 3.6.2: CNAME asked for",
			qname:   "alias.example.org.",
			qtype:   record.TypeCNAME,
			want:    lookup.Success,
			answers: 1,
			aa:      true,
		},
		{
			rule:    "RFC 6604 2.1: NXDOMAIN after a CNAME",
			qname:   "gone.example.org.",
			qtype:   record.TypeA,
			want:    lookup.NXDomain,
			answers: 1,
			aa:      true,
		},
		{rule: "a CNAME to an external name", qname: "out.example.org.", qtype: record.TypeA, want: lookup.Chain, answers: 1, aa: true},
		{rule: "a CNAME below a cut", qname: "into.example.org.", qtype: record.TypeA, want: lookup.Referral, answers: 1, aa: true},
		{rule: "a CNAME loop", qname: "loop.example.org.", qtype: record.TypeA, want: lookup.Chain, answers: 1, aa: true},
		{
			rule:    "a chain of MaxChain aliases is followed",
			qname:   "c1.chain.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 17,
			aa:      true,
		},
		{rule: "a longer chain is cut off", qname: "c0.chain.", qtype: record.TypeA, want: lookup.Chain, answers: 17, aa: true},
		{rule: "RFC 1034 4.2.1: below a cut", qname: "x.y.sub.example.org.", qtype: record.TypeA, want: lookup.Referral, answers: 0},
		{
			rule:    "RFC 1034 4.2.1: glue is not an answer",
			qname:   "ns.sub.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Referral,
			answers: 0,
		},
		{
			rule:    "RFC 4035 3.1.4.1: DS at the cut",
			qname:   "sub.example.org.",
			qtype:   record.TypeDS,
			want:    lookup.NoData,
			answers: 0,
			aa:      true,
		},
		{rule: "RFC 6672 2.2: DNAME", qname: "y.old.example.org.", qtype: record.TypeA, want: lookup.Success, answers: 3, aa: true},
		{
			rule:    "RFC 6672 2.4: data below a DNAME is ignored",
			qname:   "x.old.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Success,
			answers: 3,
			aa:      true,
		},
		{
			rule:    "RFC 6672 2.3: the owner of a DNAME",
			qname:   "old.example.org.",
			qtype:   record.TypeA,
			want:    lookup.NoData,
			answers: 0,
			aa:      true,
		},
		{
			rule:    "a DNAME that points below itself",
			qname:   "x.self.example.org.",
			qtype:   record.TypeA,
			want:    lookup.Chain,
			answers: 2,
			aa:      true,
		},
		{rule: "outside all zones", qname: "www.example.net.", qtype: record.TypeA, want: lookup.Refused, answers: 0},
		{rule: "the root", qname: ".", qtype: record.TypeNS, want: lookup.Refused, answers: 0},
		{rule: "RFC 4343: letter case", qname: "HOST.Ent.eXAMPLE.org.", qtype: record.TypeA, want: lookup.Success, answers: 1, aa: true},
		{rule: "byte 0 in a label", qname: `z\000z.example.org.`, qtype: record.TypeA, want: lookup.Success, answers: 1, aa: true},
		{rule: "byte 1 in a label", qname: `z\001z.z.example.org.`, qtype: record.TypeA, want: lookup.Success, answers: 1, aa: true},
		{
			rule:    "byte 1 differs from byte 0",
			qname:   `z\001z.example.org.`,
			qtype:   record.TypeA,
			want:    lookup.NXDomain,
			answers: 0,
			aa:      true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			q := lookup.Question{Name: []byte(record.MustName(tt.qname)), Type: tt.qtype}

			lookup.Resolve(z, &q, &a)

			assert.Equal(t, tt.want, a.Outcome)
			assert.Len(t, a.Answer, tt.answers)
			assert.Equal(t, tt.aa, a.Authoritative)
			assert.Zero(t, testing.AllocsPerRun(10, func() { lookup.Resolve(z, &q, &a) }))
		})
	}
}

// The owner of a DNAME record can be the target of a name below it, such as back.back.
func TestDNAMEThatLeadsToItsOwnRecordsIsAnsweredOnce(t *testing.T) {
	z := lookuptest.New()
	require.NoError(t, z.Add("test", `
$TTL 300
@ SOA ns1.example.org. hostmaster 1 3600 600 86400 60
@ NS ns1.example.org.
back DNAME @
back RRSIG DNAME 13 2 300 20380101000000 20250101000000 1 test. AAAA
plain DNAME @
*.wild DNAME wild
`))

	tests := []struct {
		rule, qname string
		qtype       record.Type
		dnssec      bool
		want        lookup.Outcome
		answers     int // number of RRsets in the answer section, including the DNAME and its CNAME
	}{
		{rule: "the DNAME is not repeated", qname: "back.back.test.", qtype: record.TypeDNAME, want: lookup.Success, answers: 2},
		{
			rule:    "with DO, its signatures are not repeated",
			qname:   "back.back.test.",
			qtype:   record.TypeRRSIG,
			dnssec:  true,
			want:    lookup.Success,
			answers: 2,
		},
		{rule: "without DO, its signatures are added", qname: "back.back.test.", qtype: record.TypeRRSIG, want: lookup.Success, answers: 3},
		{rule: "it has no signatures", qname: "plain.plain.test.", qtype: record.TypeRRSIG, dnssec: true, want: lookup.NoData, answers: 2},
		{rule: "an expanded wildcard is another RRset", qname: "x.*.wild.test.", qtype: record.TypeDNAME, want: lookup.Success, answers: 3},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			q := lookup.Question{Name: []byte(record.MustName(tt.qname)), Type: tt.qtype, DNSSEC: tt.dnssec, All: true}
			var a lookup.Answer

			lookup.Resolve(z, &q, &a)

			assert.Equal(t, tt.want, a.Outcome)
			assert.Len(t, a.Answer, tt.answers)
		})
	}
}

func TestRootZone(t *testing.T) {
	z := lookuptest.New()
	err := z.Add(".", "@ 300 SOA a. b. 1 2 3 4 5\n@ 300 NS a.\na. 300 A 192.0.2.1\ncom. 300 NS ns.com.\nns.com. 300 A 192.0.2.2\n")
	require.NoError(t, err)
	var a lookup.Answer

	tests := []struct {
		rule, qname string
		qtype       record.Type
		want        lookup.Outcome
	}{
		{rule: "the apex", qname: ".", qtype: record.TypeSOA, want: lookup.Success},
		{rule: "RFC 4035 3.1.4.1: the root has no parent", qname: ".", qtype: record.TypeDS, want: lookup.NoData},
		{rule: "a name", qname: "a.", qtype: record.TypeA, want: lookup.Success},
		{rule: "a cut", qname: "www.example.com.", qtype: record.TypeA, want: lookup.Referral},
		{rule: "DS at a cut", qname: "com.", qtype: record.TypeDS, want: lookup.NoData},
		{rule: "nothing", qname: "nothere.", qtype: record.TypeA, want: lookup.NXDomain},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			lookup.Resolve(z, &lookup.Question{Name: []byte(record.MustName(tt.qname)), Type: tt.qtype}, &a)
			assert.Equal(t, tt.want, a.Outcome)
		})
	}
}

// RFC 9609 section 4.2.
func TestOnlyPrimingQueryGetsRootAddresses(t *testing.T) {
	z := lookuptest.New()
	err := z.Add(".", "@ 300 SOA a. b. 1 2 3 4 5\n@ 300 NS a.\n@ 300 NS ns.net.\na. 300 A 192.0.2.1\n"+
		"a. 300 AAAA 2001:db8::1\nnet. 300 NS ns.net.\nns.net. 300 A 192.0.2.2\n")
	require.NoError(t, err)

	var a lookup.Answer
	lookup.Resolve(z, &lookup.Question{Name: []byte{0}, Type: record.TypeNS}, &a)

	assert.Len(t, a.Answer, 1)
	require.Len(t, a.Additional, 3)
	assert.False(t, a.Additional[0].Required)

	lookup.Resolve(z, &lookup.Question{Name: []byte{0}, Type: record.TypeSOA}, &a)
	assert.Empty(t, a.Additional)
}

// Names of maximum length with arbitrary bytes are handled.
func TestMaximalNames(t *testing.T) {
	z := zones(t)
	var a lookup.Answer
	deep := bytes.Repeat([]byte{1, 0}, 127)
	var wide []byte
	for _, length := range []byte{63, 63, 63, 61} {
		wide = append(append(wide, length), make([]byte, length)...)
	}

	for _, n := range [][]byte{append(deep, 0), append(wide, 0)} {
		q := lookup.Question{Name: n, Type: record.TypeA, DNSSEC: true}
		lookup.Resolve(z, &q, &a)
		assert.Equal(t, lookup.Refused, a.Outcome, "%d bytes", len(n))
	}
}

func BenchmarkResolve(b *testing.B) { // only the lookup: no socket, no message
	z := zones(b)
	var a lookup.Answer
	for _, bm := range []struct{ kind, qname string }{
		{kind: "positive", qname: "host.ent.example.org."},
		{kind: "apex", qname: "example.org."},
		{kind: "cname", qname: "alias.example.org."},
		{kind: "wildcard", qname: "x.wild.example.org."},
		{kind: "referral", qname: "www.sub.example.org."},
		{kind: "nxdomain", qname: "nothere.example.org."},
	} {
		b.Run("kind="+bm.kind, func(b *testing.B) {
			q := lookup.Question{Name: []byte(record.MustName(bm.qname)), Type: record.TypeA}
			b.ReportAllocs()
			for b.Loop() {
				lookup.Resolve(z, &q, &a)
			}
		})
	}
}

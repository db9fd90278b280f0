package dnssec_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

var apex = record.MustName("example.")

// testKey returns a deterministic key for name.
func testKey(t testing.TB, name string) dnssec.Key {
	t.Helper()
	seed := sha256.Sum256([]byte(name))
	private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), seed[:])
	require.NoError(t, err)
	k, err := dnssec.NewKey(dnssec.ECDSAP256SHA256, dnssec.FlagZone|dnssec.FlagSEP, private)
	require.NoError(t, err)

	k.Signs = dnssec.SignsKeys | dnssec.SignsZone
	return k
}

// testZone returns a zone with a single CSK.
func testZone(t testing.TB) *dnssec.Zone {
	k := testKey(t, "csk")
	return &dnssec.Zone{
		Apex: apex, Keys: []dnssec.Key{k}, Published: [][]byte{k.DNSKEY},
		CDS: [][]byte{dnssec.DS(apex, k.DNSKEY, dnssec.DigestSHA256)}, CDNSKEY: [][]byte{k.DNSKEY},
	}
}

// outline formats a zone with one name per line. Each type has a + per signature; NSEC and NSEC3
// include their rdata.
func outline(c content) string {
	var b strings.Builder
	last := record.Name("")
	for set := range c.sets {
		if set.Name != last {
			last = set.Name
			b.WriteString("\n" + strings.ToLower(set.Name.String()))
		}
		b.WriteString(" " + zonefile.TypeString(set.Type) + strings.Repeat("+", len(set.Sigs)))
		if set.Type == record.TypeNSEC || set.Type == record.TypeNSEC3 {
			b.WriteString(" (" + strings.ToLower(zonefile.FormatRData(set.Type, set.Data[0])) + ")")
		}
	}

	return strings.TrimPrefix(b.String(), "\n")
}

// dedent removes the indentation of each line.
func dedent(text string) string {
	all := strings.Split(strings.TrimSpace(text), "\n")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return strings.Join(all, "\n")
}

func TestSign(t *testing.T) {
	secondKey, err := dnssec.GenerateKey(dnssec.ED25519, dnssec.FlagZone|dnssec.FlagSEP, nil)
	require.NoError(t, err)
	secondKey.Signs = dnssec.SignsKeys | dnssec.SignsZone

	tests := []struct {
		rule, zone, want string
		edit             func(z *dnssec.Zone)
	}{
		{
			rule: "RFC 4035 2.3: the last NSEC points to the apex",
			zone: "",
			want: "example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+",
		},
		{
			rule: "RFC 4035 2.2, 2.3: at a delegation only DS and NSEC are signed, and glue is not",
			zone: `
d.example. 60 NS ns.d.example.
d.example. 60 DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000
d.example. 60 A 192.0.2.1
ns.d.example. 60 A 192.0.2.1`,
			want: `
example. NS+ SOA+ NSEC+ (d.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
d.example. A NS DS+ NSEC+ (example. ns ds rrsig nsec)
ns.d.example. A`,
		},
		{
			rule: "RFC 4035 2.3: an empty non-terminal has no NSEC; RFC 4592 2.1.1: a wildcard is an ordinary name",
			zone: `
a.e.example. 60 A 192.0.2.1
*.w.example. 60 A 192.0.2.1`,
			want: `
example. NS+ SOA+ NSEC+ (a.e.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
a.e.example. A+ NSEC+ (*.w.example. a rrsig nsec)
*.w.example. A+ NSEC+ (example. a rrsig nsec)`,
		},
		{
			rule: "RFC 6672 2.4: names below a DNAME are not signed",
			zone: `
d.example. 60 DNAME example.net.
a.d.example. 60 A 192.0.2.1`,
			want: `
example. NS+ SOA+ NSEC+ (d.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
d.example. DNAME+ NSEC+ (example. dname rrsig nsec)
a.d.example. A`,
		},
		{
			rule: "RFC 4034 4.1.2: a type in a second bitmap window",
			zone: "a.example. 60 TYPE1234 \\# 0",
			want: `
example. NS+ SOA+ NSEC+ (a.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
a.example. NSEC+ (example. rrsig nsec type1234) TYPE1234+`,
		},
		{
			rule: "RFC 4035 2.2: each algorithm signs everything",
			zone: "a.example. 60 A 192.0.2.1",
			want: `
example. NS++ SOA++ NSEC++ (a.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY++ CDS++ CDNSKEY++
a.example. A++ NSEC++ (example. a rrsig nsec)`,
			edit: func(z *dnssec.Zone) {
				z.Keys = append(z.Keys, secondKey)
				z.Published = append(z.Published, secondKey.DNSKEY)
			},
		},
		{
			rule: "RFC 6781 4.1: keys come last when a zone is signed for the first time",
			zone: "",
			want: "example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec)",
			edit: func(z *dnssec.Zone) { z.Published = nil },
		},
		{
			rule: "RFC 8078 4: the delete form replaces other records",
			zone: "example. 60 CDS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000",
			want: `
example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+`,
			edit: func(z *dnssec.Zone) {
				z.CDS = [][]byte{dnssec.DeleteCDS}
				z.CDNSKEY = [][]byte{dnssec.DeleteCDNSKEY}
			},
		},
		{
			rule: "RFC 5155 7.1 and appendix A: hashes, also of empty non-terminals",
			zone: `
ns1.example. 60 A 192.0.2.1
x.y.w.example. 60 A 192.0.2.1
a.example. 60 NS ns1.example.`,
			want: `
example. NS+ SOA+ DNSKEY+ NSEC3PARAM+ CDS+ CDNSKEY+
0p9mhaveqvm6t7vbl5lop2u3t2rp3tom.example. NSEC3+ (1 0 12 aabbccdd 2t7b4g4vsa5smi47k61mv5bv1a22bojr ` +
				`ns soa rrsig dnskey nsec3param cds cdnskey)
2t7b4g4vsa5smi47k61mv5bv1a22bojr.example. NSEC3+ (1 0 12 aabbccdd 2vptu5timamqttgl4luu9kg21e0aor3s a rrsig)
2vptu5timamqttgl4luu9kg21e0aor3s.example. NSEC3+ (1 0 12 aabbccdd 35mthgpgcu1qg68fab165klnsnk3dpvl a rrsig)
35mthgpgcu1qg68fab165klnsnk3dpvl.example. NSEC3+ (1 0 12 aabbccdd ji6neoaepv8b5o6k4ev33abha8ht9fgc ns)
a.example. NS
ji6neoaepv8b5o6k4ev33abha8ht9fgc.example. NSEC3+ (1 0 12 aabbccdd k8udemvp1j2f7eg6jebps17vp3n8i58h)
k8udemvp1j2f7eg6jebps17vp3n8i58h.example. NSEC3+ (1 0 12 aabbccdd 0p9mhaveqvm6t7vbl5lop2u3t2rp3tom)
ns1.example. A+
x.y.w.example. A+`,
			edit: func(z *dnssec.Zone) {
				z.Denial = dnssec.NSEC3
				z.Param = []byte{1, 0, 0, 12, 4, 0xaa, 0xbb, 0xcc, 0xdd}
			},
		},
		{
			rule: "RFC 5155 6: opt-out omits delegations without DS",
			zone: "a.example. 60 NS ns1.example.net.",
			want: `
example. NS+ SOA+ DNSKEY+ NSEC3PARAM+ CDS+ CDNSKEY+
3msev9usmd4br9s97v51r2tdvmr9iqo1.example. NSEC3+ (1 1 0 - 3msev9usmd4br9s97v51r2tdvmr9iqo1 ns soa rrsig dnskey nsec3param cds cdnskey)
a.example. NS`,
			edit: func(z *dnssec.Zone) { z.Denial = dnssec.OptOut },
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := zoneOf(t, minimalZone+tt.zone)
			z := testZone(t)
			if tt.edit != nil {
				tt.edit(z)
			}

			signAllDue(t, z, c, testTime)

			assert.Equal(t, dedent(tt.want), outline(c))
		})
	}
}

// RFC 8976 section 3.3.1: the ZONEMD is added last, but the NSEC that it covers already lists it.
func TestSignDigest(t *testing.T) {
	z := testZone(t)
	c := zoneOf(t, minimalZone)
	z.Digested = true
	signAllDue(t, z, c, testTime)

	ops, err := z.SignDigest(c, append([]byte{0, 0, 0, 1, 1, 1}, make([]byte, 48)...), testTime)
	require.NoError(t, err)
	c.apply(t, ops)

	want := "example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey zonemd) DNSKEY+ CDS+ CDNSKEY+ ZONEMD+"
	assert.Equal(t, want, outline(c))
	assert.Zero(t, signAllDue(t, z, c, testTime))

	_, problems := validator.Verify(c, apex, testTime, 3)
	assert.Empty(t, problems)
}

// An imported zone keeps its denial chain.
func TestDenialOf(t *testing.T) {
	for _, denial := range []dnssec.Denial{dnssec.NSEC, dnssec.NSEC3, dnssec.OptOut} {
		z := testZone(t)
		c := zoneOf(t, minimalZone)
		z.Denial = denial
		if denial != dnssec.NSEC {
			z.Param = []byte{1, 0, 0, 3, 2, 0xab, 0xcd}
		}
		signAllDue(t, z, c, testTime)

		found, param, err := dnssec.DenialOf(c, apex)

		require.NoError(t, err)
		assert.Equal(t, denial, found)
		assert.Equal(t, z.Param, param)
	}
}

// The root zone is a special case: its key is empty and thus a prefix of all others.
func TestRoot(t *testing.T) {
	for name, denial := range map[string]dnssec.Denial{"NSEC": dnssec.NSEC, "NSEC3": dnssec.NSEC3, "opt-out": dnssec.OptOut} {
		t.Run(name, func(t *testing.T) {
			z := testZone(t)
			z.Apex = record.Root
			z.CDS = nil
			z.Denial = denial

			c := zoneOf(t, `
. 60 SOA a. b. 1 2 3 4 5
. 60 NS a.
a. 60 A 192.0.2.1
org. 60 NS a.org.
a.org. 60 A 192.0.2.1
x.y.z. 60 TXT "x"
`)

			signAllDue(t, z, c, testTime)
			valid, problems := validator.Verify(c, record.Root, testTime, 9)
			assert.Empty(t, problems)
			assert.GreaterOrEqual(t, valid, 10)

			fromScratch := unsignedCopy(t, z, c)
			signAllDue(t, z, fromScratch, testTime)
			assert.True(t, equal(c, fromScratch), "signing from scratch gives another result")
		})
	}
}

func TestNSEC3RejectsLongApex(t *testing.T) {
	label := strings.Repeat("a", 63) + "."
	z := testZone(t)
	z.Apex = record.MustName(label + label + label + strings.Repeat("b", 32))
	z.Denial = dnssec.NSEC3
	c := zoneOf(t, z.Apex.String()+" 60 SOA a.example. a.example. 1 2 3 4 5\n")

	_, err := z.Sign(c, nil, testTime, 100)

	assert.ErrorContains(t, err, "use NSEC")
}

func TestTooManySignatures(t *testing.T) {
	z := testZone(t)
	c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\n")
	touched := []dnssec.Touched{{Key: record.MustName("a.example.").Key(), Type: record.TypeA}}

	_, err := z.Sign(c, touched, testTime, 7)
	assert.ErrorIs(t, err, dnssec.ErrTooMany, "8 signatures with a limit of 7")

	_, err = z.Sign(c, touched, testTime, 8)
	assert.NoError(t, err)
}

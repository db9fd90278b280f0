package dnssec_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"errors"
	"strings"
	"testing"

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
	if err != nil {
		t.Fatal(err)
	}
	k, err := dnssec.NewKey(dnssec.ECDSAP256SHA256, dnssec.FlagZone|dnssec.FlagSEP, private)
	if err != nil {
		t.Fatal(err)
	}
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
		if set.Owner != last {
			last = set.Owner
			b.WriteString("\n" + strings.ToLower(set.Owner.String()))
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
	for _, tt := range []struct {
		rule, zone, want string
		edit             func(z *dnssec.Zone)
	}{
		{
			"RFC 4035 2.3: the last NSEC points to the apex", "",
			"example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+", nil,
		},
		{"RFC 4035 2.2, 2.3: at a delegation only DS and NSEC are signed, and glue is not", `
d.example. 60 NS ns.d.example.
d.example. 60 DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000
d.example. 60 A 192.0.2.1
ns.d.example. 60 A 192.0.2.1`, `
example. NS+ SOA+ NSEC+ (d.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
d.example. A NS DS+ NSEC+ (example. ns ds rrsig nsec)
ns.d.example. A`, nil},
		{"RFC 4035 2.3: an empty non-terminal has no NSEC; RFC 4592 2.1.1: a wildcard is an ordinary name", `
a.e.example. 60 A 192.0.2.1
*.w.example. 60 A 192.0.2.1`, `
example. NS+ SOA+ NSEC+ (a.e.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
a.e.example. A+ NSEC+ (*.w.example. a rrsig nsec)
*.w.example. A+ NSEC+ (example. a rrsig nsec)`, nil},
		{"RFC 6672 2.4: names below a DNAME are not signed", `
d.example. 60 DNAME example.net.
a.d.example. 60 A 192.0.2.1`, `
example. NS+ SOA+ NSEC+ (d.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
d.example. DNAME+ NSEC+ (example. dname rrsig nsec)
a.d.example. A`, nil},
		{"RFC 4034 4.1.2: a type in a second bitmap window", "a.example. 60 TYPE1234 \\# 0", `
example. NS+ SOA+ NSEC+ (a.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+
a.example. NSEC+ (example. rrsig nsec type1234) TYPE1234+`, nil},
		{"RFC 4035 2.2: each algorithm signs everything", "a.example. 60 A 192.0.2.1", `
example. NS++ SOA++ NSEC++ (a.example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY++ CDS++ CDNSKEY++
a.example. A++ NSEC++ (example. a rrsig nsec)`, func(z *dnssec.Zone) {
			k, err := dnssec.GenerateKey(dnssec.ED25519, dnssec.FlagZone|dnssec.FlagSEP, nil)
			if err != nil {
				t.Fatal(err)
			}
			k.Signs = dnssec.SignsKeys | dnssec.SignsZone
			z.Keys = append(z.Keys, k)
			z.Published = append(z.Published, k.DNSKEY)
		}},
		{
			"RFC 6781 4.1: keys come last when a zone is signed for the first time", "",
			"example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec)", func(z *dnssec.Zone) { z.Published = nil },
		},
		{
			"RFC 8078 4: the delete form replaces other records",
			"example. 60 CDS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000", `
example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey) DNSKEY+ CDS+ CDNSKEY+`,
			func(z *dnssec.Zone) { z.CDS, z.CDNSKEY = [][]byte{dnssec.DeleteCDS}, [][]byte{dnssec.DeleteCDNSKEY} },
		},
		{"RFC 5155 7.1 and appendix A: hashes, also of empty non-terminals", `
ns1.example. 60 A 192.0.2.1
x.y.w.example. 60 A 192.0.2.1
a.example. 60 NS ns1.example.`, `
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
x.y.w.example. A+`, func(z *dnssec.Zone) {
			z.Denial = dnssec.NSEC3
			z.Param = []byte{1, 0, 0, 12, 4, 0xaa, 0xbb, 0xcc, 0xdd}
		}},
		{"RFC 5155 6: opt-out omits delegations without DS", "a.example. 60 NS ns1.example.net.", `
example. NS+ SOA+ DNSKEY+ NSEC3PARAM+ CDS+ CDNSKEY+
3msev9usmd4br9s97v51r2tdvmr9iqo1.example. NSEC3+ (1 1 0 - 3msev9usmd4br9s97v51r2tdvmr9iqo1 ns soa rrsig dnskey nsec3param cds cdnskey)
a.example. NS`, func(z *dnssec.Zone) { z.Denial = dnssec.OptOut }},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := zoneOf(t, minimalZone+tt.zone)
			z := testZone(t)
			if tt.edit != nil {
				tt.edit(z)
			}
			signAllDue(t, z, c, testTime)
			if found := outline(c); found != dedent(tt.want) {
				t.Errorf("got\n%s\nwant\n%s", found, dedent(tt.want))
			}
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
	if err != nil {
		t.Fatal(err)
	}
	c.apply(t, ops)
	found := outline(c)
	want := "example. NS+ SOA+ NSEC+ (example. ns soa rrsig nsec dnskey cds cdnskey zonemd) DNSKEY+ CDS+ CDNSKEY+ ZONEMD+"
	if found != want {
		t.Errorf("got %s, want %s", found, want)
	}
	if due := signAllDue(t, z, c, testTime); due != 0 {
		t.Errorf("%d RRsets are due at once", due)
	}
	if _, problems := validator.Verify(c, apex, testTime, 3); len(problems) > 0 {
		t.Errorf("want a valid zone, got the problems %v", problems)
	}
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
		if found, param, err := dnssec.DenialOf(c, apex); found != denial || !bytes.Equal(param, z.Param) || err != nil {
			t.Errorf("denial %d with %x is detected as %d with %x: %v", denial, z.Param, found, param, err)
		}
	}
}

// The root zone is a special case: its key is empty and thus a prefix of all others.
func TestRoot(t *testing.T) {
	for _, denial := range []dnssec.Denial{dnssec.NSEC, dnssec.NSEC3, dnssec.OptOut} {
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
		if good, problems := validator.Verify(c, record.Root, testTime, 9); len(problems) > 0 || good < 10 {
			t.Errorf("denial %d: %d valid signatures: %v\n%s", denial, good, problems, outline(c))
		}
		fromScratch := unsignedCopy(t, z, c)
		signAllDue(t, z, fromScratch, testTime)
		if !equal(c, fromScratch) {
			t.Errorf("denial %d: signing from scratch gives another result", denial)
		}
	}
}

func TestNSEC3RejectsLongApex(t *testing.T) {
	label := strings.Repeat("a", 63) + "."
	z := testZone(t)
	z.Apex = record.MustName(label + label + label + strings.Repeat("b", 32))
	z.Denial = dnssec.NSEC3
	c := zoneOf(t, z.Apex.String()+" 60 SOA a.example. a.example. 1 2 3 4 5\n")
	if _, err := z.Sign(c, nil, testTime, 100); err == nil || !strings.Contains(err.Error(), "use NSEC") {
		t.Errorf("an apex of %d bytes: %v", len(z.Apex), err)
	}
}

func TestTooManySignatures(t *testing.T) {
	z := testZone(t)
	c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\n")
	touched := []dnssec.Touched{{Key: record.MustName("a.example.").Key(), Type: record.TypeA}}
	if _, err := z.Sign(c, touched, testTime, 7); !errors.Is(err, dnssec.ErrTooMany) {
		t.Errorf("8 signatures with a limit of 7: %v", err)
	}
	if _, err := z.Sign(c, touched, testTime, 8); err != nil {
		t.Error(err)
	}
}

package dnssec_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// rfcKeys are the example keys of the RFCs as BIND key files.
var rfcKeys = []struct {
	rule, public, private string
	tag                   uint16
	ds                    string // SHA-256
	signed                string // a record, and its RRSIG
}{
	{
		"RFC 6605 6.1",
		"example.net. 3600 IN DNSKEY 257 3 13 (\n GojIhhXUN/u4v54ZQqGSnyhWJwaubCvTmeexv7bR6edb\n" +
			" krSqQpF64cYbcB7wNcP+e+MAnLr+Wi9xMWyQLc8NAA== )\n",
		"Private-key-format: v1.2\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: GU6SnQ/Ou+xC5RumuIUIuJZteXT2z0O/ok1s38Et6mQ=\n", 55648,
		"b4c8c1fe2e7477127b27115656ad6256f424625bf5c1e2770ce6d6e37df61d17",
		`www.example.net. 3600 IN A 192.0.2.1
www.example.net. 3600 IN RRSIG A 13 3 3600 20100909100439 20100812100439 55648 example.net. ` +
			`qx6wLYqmh+l9oCKTN6qIc+bw6ya+KJ8oMz0YP107epXAyGmt+3SNruPFKG7tZoLBLlUzGGus7ZwmwWep666VCw==`,
	},
	{
		"RFC 8080 6.1, erratum 4935", "example.com. 3600 IN DNSKEY 257 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4= ; a comment\r\n",
		"\xef\xbb\xbfPrivate-key-format: v1.2\r\nAlgorithm: 15 (ED25519)\r\nPrivateKey: ODIyNjAzODQ2MjgwODAxMjI2NDUxOTAyMDQxNDIyNjI=\r\n",
		3613,
		"3aa5ab37efce57f737fc1627013fee07bdf241bd10f3b1964ab55c78e79a304b",
		`example.com. 3600 IN MX 10 mail.example.com.
example.com. 3600 IN RRSIG MX 15 2 3600 1440021600 1438207200 3613 example.com. ` +
			`oL9krJun7xfBOIWcGHi7mag5/hdZrKWw15jPGrHpjQeRAvTdszaPD+QLs3fx8A4M3e23mRZ9VrbpMngwcrqNAg==`,
	},
}

func TestRFCExampleKeys(t *testing.T) {
	for _, tt := range rfcKeys {
		t.Run(tt.rule, func(t *testing.T) {
			owner, k, err := dnssec.ParseBIND([]byte(tt.public), []byte(tt.private))
			if err != nil {
				t.Fatal(err)
			}
			if k.Tag() != tt.tag {
				t.Errorf("tag %d, not %d", k.Tag(), tt.tag)
			}
			fromPrivate, err := dnssec.ParsePrivateFile([]byte(tt.private), dnssec.KeyFlags(k.DNSKEY))
			if err != nil || !bytes.Equal(fromPrivate.DNSKEY, k.DNSKEY) {
				t.Errorf("without its .key file: %x, %v", fromPrivate.DNSKEY, err)
			}
			ds := dnssec.DS(owner, k.DNSKEY, dnssec.DigestSHA256)
			if found := fmt.Sprintf("%x", ds[4:]); found != tt.ds {
				t.Errorf("DS %s, not %s", found, tt.ds)
			}
			c := zoneOf(t, fmt.Sprintf("%s 3600 SOA ns.example. a.example. 1 2 3 4 5\n%s 3600 DNSKEY %s\n%s\n",
				owner, owner, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY), tt.signed))
			what, _, _ := strings.Cut(tt.signed, " 3600")
			set, _ := zonefile.ParseRR(strings.SplitN(tt.signed, "\n", 2)[0], zonefile.LineOptions{})
			at := int64(1_282_000_000)
			if tt.tag == 3613 {
				at = 1_439_000_000
			}
			good, problems := validator.Verify(c, owner, at*1e9, 20)
			if good != 1 {
				t.Errorf("%d valid signatures: %v", good, problems)
			}
			for _, p := range problems {
				if strings.HasPrefix(p, what+" "+set.Type.String()+" ") {
					t.Errorf("want a valid signature, got the problem %s", p)
				}
			}
		})
	}
}

// Each algorithm creates valid signatures, after a round trip of the key through PKCS #8 and BIND
// key files.
func TestAlgorithms(t *testing.T) {
	for _, algorithm := range []string{"RSASHA256 -b 2048", "RSASHA512 -b 1024", "ECDSAP256SHA256", "ECDSAP384SHA384", "ED25519"} {
		t.Run(algorithm, func(t *testing.T) {
			dir := t.TempDir()
			out, err := run(t, dir, strings.Fields("dnssec-keygen -q -f KSK -a "+algorithm+" example.")...)
			if err != nil {
				t.Fatalf("dnssec-keygen failed: %v: %s", err, out)
			}
			read := func(suffix string) []byte {
				b, err := os.ReadFile(filepath.Join(dir, strings.TrimSpace(out)+suffix))
				if err != nil {
					t.Fatal(err)
				}
				return b
			}
			_, k, err := dnssec.ParseBIND(read(".key"), read(".private"))
			if err != nil {
				t.Fatal(err)
			}
			if found := k.BINDName(apex); found != strings.TrimSpace(out) {
				t.Errorf("BIND calls it %s, and Eider %s", out, found)
			}
			pkcs8, err := k.MarshalPrivate()
			if err != nil {
				t.Fatal(err)
			}
			if k, err = dnssec.ParsePrivate(k.DNSKEY, pkcs8); err != nil {
				t.Fatal(err)
			}
			public, private, err := k.FormatBIND(apex)
			if err != nil {
				t.Fatal(err)
			}
			theirs, _, _ := bytes.Cut(read(".private"), []byte("Created"))
			if !bytes.Equal(trimLeadingZeros(t, theirs), trimLeadingZeros(t, private)) {
				t.Errorf("the .private file is\n%s\nand BIND's is\n%s", private, theirs)
			}
			if _, k, err = dnssec.ParseBIND(public, private); err != nil {
				t.Fatal(err)
			}
			k.Signs = dnssec.SignsKeys | dnssec.SignsZone
			z := &dnssec.Zone{Apex: apex, Keys: []dnssec.Key{k}, Published: [][]byte{k.DNSKEY}}
			c := zoneOf(t, minimalZone)
			signAllDue(t, z, c, testTime)
			if good, problems := validator.Verify(c, apex, testTime, 5); good != 4 || len(problems) > 0 {
				t.Errorf("%d valid signatures: %v", good, problems)
			}
			again := zoneOf(t, minimalZone)
			signAllDue(t, z, again, testTime)
			if !equal(c, again) {
				t.Error("signing is not deterministic")
			}
		})
	}
}

// trimLeadingZeros removes leading zeros from the numbers in a .private file. BIND omits them,
// unlike RFC 6605 section 6, which affects one in 256 ECDSA keys.
func trimLeadingZeros(t *testing.T, private []byte) []byte {
	t.Helper()
	var out []byte
	for line := range bytes.Lines(private) {
		name, value, _ := bytes.Cut(line, []byte(": "))
		if number, err := base64.StdEncoding.DecodeString(string(bytes.TrimSpace(value))); err == nil {
			line = fmt.Appendf(nil, "%s: %x\n", name, bytes.TrimLeft(number, "\x00"))
		}
		out = append(out, line...)
	}
	return out
}

// A private scalar is parsed with or without its leading zero byte, and always written with it.
func TestPrivateKeyWithLeadingZero(t *testing.T) {
	const head = "Private-key-format: v1.3\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: "
	padded := head + "AE2NmDZkge0WxhCdx+IJ47/lSQ0N7to63QMN9BN/9Xc=\n"
	trimmed := head + "TY2YNmSB7RbGEJ3H4gnjv+VJDQ3u2jrdAw30E3/1dw==\n"
	var keys [][]byte
	for _, text := range []string{padded, trimmed} {
		k, err := dnssec.ParsePrivateFile([]byte(text), 257)
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, k.DNSKEY)
		if _, private, err := k.FormatBIND(apex); err != nil || string(private) != padded {
			t.Errorf("written as\n%s\n%v", private, err)
		}
	}
	if !bytes.Equal(keys[0], keys[1]) {
		t.Errorf("two keys: %x and %x", keys[0], keys[1])
	}
}

// knotPEM was created with: keymgr example. generate algorithm=13 ksk=yes zsk=yes.
const knotPEM = `-----BEGIN PRIVATE KEY-----
MIGTAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBHkwdwIBAQQgSi2C+8pdlXWG2kv0
QsTZMW1gQkMp+JzyxTXzOrLvVKugCgYIKoZIzj0DAQehRANCAARCEfKFE0XPnS68
abjfuEI424Sp3vwlSvv4CQuFcgu5RnZEpE5X0QaUe+jX8Ck9EftLbI9721pFr05W
nekx2dCY
-----END PRIVATE KEY-----
`

func TestParsePEM(t *testing.T) {
	public, _ := base64.StdEncoding.DecodeString("QhHyhRNFz50uvGm437hCONuEqd78JUr7+AkLhXILuUZ2RKROV9EGlHvo1/ApPRH7S2yPe9taRa9OVp3pMdnQmA==")
	dnskey := append([]byte{1, 1, 3, 13}, public...)
	other := testKey(t, "other").DNSKEY
	for name, text := range map[string]string{"unchanged": knotPEM, "saved on Windows": strings.ReplaceAll(knotPEM, "\n", "\r\n")} {
		if k, err := dnssec.ParsePEM([]byte(text), [][]byte{other, dnskey}); err != nil || !bytes.Equal(k.DNSKEY, dnskey) {
			t.Errorf("%s: ParsePEM found the DNSKEY %x, %v; want %x", name, k.DNSKEY, err, dnskey)
		}
		if k, err := dnssec.ParsePEMAs([]byte(text), dnssec.ECDSAP256SHA256, 257); err != nil || !bytes.Equal(k.DNSKEY, dnskey) {
			t.Errorf("%s, without the zone: %x, %v", name, k.DNSKEY, err)
		}
	}
	_, err := dnssec.ParsePEM([]byte(knotPEM), [][]byte{other})
	if !errors.Is(err, dnssec.ErrKey) || !strings.Contains(err.Error(), "none of the zone's DNSKEY") {
		t.Errorf("a zone without the key: %v", err)
	}
}

func TestInvalidKeyFiles(t *testing.T) {
	k := rfcKeys[0]
	for _, tt := range []struct{ rule, public, private, want string }{
		{"swapped files", k.private, k.public, "a .key file must contain one DNSKEY record"},
		{"no record", "; nothing\n", k.private, "a .key file must contain one DNSKEY record"},
		{"files with different algorithms", k.public, rfcKeys[1].private, "both must belong to the same key"},
		{"files of different keys", strings.Replace(k.public, "GojI", "AAAA", 1), k.private, "the private key does not match DNSKEY"},
		{"a key in a hardware module", k.public, strings.Replace(k.private, "PrivateKey", "Engine", 1), "in a hardware module"},
		{"a missing field", k.public, strings.Replace(k.private, "PrivateKey", "Key", 1), "has no PrivateKey in base64"},
		{"not a zone key (RFC 4034 2.1.1)", strings.Replace(k.public, "257", "1", 1), k.private, "not a zone key"},
		{
			"an unsupported algorithm", "example. DNSKEY 257 3 5 AwEAAQ==",
			strings.Replace(k.private, "13 (", "5 (", 1), "supported algorithms",
		},
		{"an oversized file", strings.Repeat("x", dnssec.MaxKeyFile+1), k.private, "at most 65536"},
	} {
		_, _, err := dnssec.ParseBIND([]byte(tt.public), []byte(tt.private))
		if !errors.Is(err, dnssec.ErrKey) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v; want %q", tt.rule, err, tt.want)
		}
	}
}

func TestGenerateKey(t *testing.T) {
	for _, algorithm := range []uint8{dnssec.ECDSAP256SHA256, dnssec.ED25519} {
		// Avoid seven of eight tags, to force retries.
		avoid := make([]uint16, 0, 1<<16)
		for tag := range 1 << 16 {
			if tag&7 != 0 {
				avoid = append(avoid, uint16(tag))
			}
		}
		k, err := dnssec.GenerateKey(algorithm, dnssec.FlagZone, avoid)
		if err != nil || slices.Contains(avoid, k.Tag()) || k.Signs != dnssec.SignsZone {
			t.Errorf("algorithm %d: key %d, %v", algorithm, k.Tag(), err)
		}
	}
	if _, err := dnssec.GenerateKey(dnssec.RSASHA256, dnssec.FlagZone, nil); !errors.Is(err, dnssec.ErrKey) {
		t.Errorf("a key of algorithm 8: %v", err)
	}
}

// Any parsed key survives formatting and parsing.
func FuzzParseBIND(f *testing.F) {
	for _, k := range rfcKeys {
		f.Add([]byte(k.public), []byte(k.private))
	}
	f.Add([]byte("example. DNSKEY 256 3 8 AwEAAQ=="), []byte("Private-key-format: v1.3\nAlgorithm: 8 (RSASHA256)\n"+
		"Modulus: AQAB\nPublicExponent: AQAB\nPrivateExponent: AQAB\nPrime1: AQAB\nPrime2: AQAB\n"))
	f.Fuzz(func(t *testing.T, public, private []byte) {
		owner, k, err := dnssec.ParseBIND(public, private)
		if err != nil {
			return
		}
		public, private, err = k.FormatBIND(owner)
		if err != nil {
			t.Fatal(err)
		}
		if again, k2, err := dnssec.ParseBIND(public, private); err != nil || again != owner || !bytes.Equal(k2.DNSKEY, k.DNSKEY) {
			t.Fatalf("%s %x came back as %s %x: %v", owner, k.DNSKEY, again, k2.DNSKEY, err)
		}
	})
}

func FuzzParsePEM(f *testing.F) {
	f.Add([]byte(knotPEM))
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := dnssec.ParsePEM(text, [][]byte{{1, 1, 3, 13}, {1, 1, 3, 8, 0}, nil}); err == nil {
			t.Fatal("a DNSKEY without a public key matched")
		}
	})
}

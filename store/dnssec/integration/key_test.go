package dnssec_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	validAt               int64  // a Unix time at which that RRSIG is valid
}{
	{
		rule: "RFC 6605 6.1",
		public: "example.net. 3600 IN DNSKEY 257 3 13 (\n GojIhhXUN/u4v54ZQqGSnyhWJwaubCvTmeexv7bR6edb\n" +
			" krSqQpF64cYbcB7wNcP+e+MAnLr+Wi9xMWyQLc8NAA== )\n",
		private: "Private-key-format: v1.2\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: GU6SnQ/Ou+xC5RumuIUIuJZteXT2z0O/ok1s38Et6mQ=\n",
		tag:     55648,
		ds:      "b4c8c1fe2e7477127b27115656ad6256f424625bf5c1e2770ce6d6e37df61d17",
		signed: `www.example.net. 3600 IN A 192.0.2.1
www.example.net. 3600 IN RRSIG A 13 3 3600 20100909100439 20100812100439 55648 example.net. ` +
			`qx6wLYqmh+l9oCKTN6qIc+bw6ya+KJ8oMz0YP107epXAyGmt+3SNruPFKG7tZoLBLlUzGGus7ZwmwWep666VCw==`,
		validAt: 1_282_000_000,
	},
	{
		rule:   "RFC 8080 6.1, erratum 4935",
		public: "example.com. 3600 IN DNSKEY 257 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4= ; a comment\r\n",
		private: "\xef\xbb\xbfPrivate-key-format: v1.2\r\nAlgorithm: 15 (ED25519)\r\n" +
			"PrivateKey: ODIyNjAzODQ2MjgwODAxMjI2NDUxOTAyMDQxNDIyNjI=\r\n",
		tag: 3613,
		ds:  "3aa5ab37efce57f737fc1627013fee07bdf241bd10f3b1964ab55c78e79a304b",
		signed: `example.com. 3600 IN MX 10 mail.example.com.
example.com. 3600 IN RRSIG MX 15 2 3600 1440021600 1438207200 3613 example.com. ` +
			`oL9krJun7xfBOIWcGHi7mag5/hdZrKWw15jPGrHpjQeRAvTdszaPD+QLs3fx8A4M3e23mRZ9VrbpMngwcrqNAg==`,
		validAt: 1_439_000_000,
	},
}

func TestRFCExampleKeys(t *testing.T) {
	for _, tt := range rfcKeys {
		t.Run(tt.rule, func(t *testing.T) {
			owner, k, err := dnssec.ParseBIND([]byte(tt.public), []byte(tt.private))
			require.NoError(t, err)
			assert.Equal(t, tt.tag, k.Tag())

			fromPrivate, err := dnssec.ParsePrivateFile([]byte(tt.private), dnssec.KeyFlags(k.DNSKEY))
			require.NoError(t, err)
			assert.Equal(t, k.DNSKEY, fromPrivate.DNSKEY, "without its .key file")

			ds := dnssec.DS(owner, k.DNSKEY, dnssec.DigestSHA256)
			assert.Equal(t, tt.ds, fmt.Sprintf("%x", ds[4:]))

			c := zoneOf(t, fmt.Sprintf("%s 3600 SOA ns.example. a.example. 1 2 3 4 5\n%s 3600 DNSKEY %s\n%s\n",
				owner, owner, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY), tt.signed))
			valid, problems := validator.Verify(c, owner, tt.validAt*1e9, 20)
			assert.Equal(t, 1, valid)

			// Only the other RRsets, which are unsigned, have problems.
			line, _, _ := strings.Cut(tt.signed, "\n")
			signed, err := zonefile.ParseRR(line, zonefile.LineOptions{})
			require.NoError(t, err)
			for _, p := range problems {
				assert.False(t, strings.HasPrefix(p, fmt.Sprintf("%v %v ", signed.Name, signed.Type)), p)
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
			require.NoError(t, err, out)

			read := func(suffix string) []byte {
				b, err := os.ReadFile(filepath.Join(dir, strings.TrimSpace(out)+suffix))
				require.NoError(t, err)
				return b
			}

			_, k, err := dnssec.ParseBIND(read(".key"), read(".private"))
			require.NoError(t, err)
			assert.Equal(t, strings.TrimSpace(out), k.BINDName(apex))

			pkcs8, err := k.MarshalPrivate()
			require.NoError(t, err)
			k, err = dnssec.ParsePrivate(k.DNSKEY, pkcs8)
			require.NoError(t, err)

			public, private, err := k.FormatBIND(apex)
			require.NoError(t, err)
			theirs, _, _ := bytes.Cut(read(".private"), []byte("Created"))
			assert.Equal(t, trimLeadingZeros(t, theirs), trimLeadingZeros(t, private))

			_, k, err = dnssec.ParseBIND(public, private)
			require.NoError(t, err)
			k.Signs = dnssec.SignsKeys | dnssec.SignsZone
			z := &dnssec.Zone{Apex: apex, Keys: []dnssec.Key{k}, Published: [][]byte{k.DNSKEY}}

			c := zoneOf(t, minimalZone)
			signAllDue(t, z, c, testTime)
			valid, problems := validator.Verify(c, apex, testTime, 5)
			assert.Equal(t, 4, valid)
			assert.Empty(t, problems)

			again := zoneOf(t, minimalZone)
			signAllDue(t, z, again, testTime)
			assert.True(t, equal(c, again), "signing is not deterministic")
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
		require.NoError(t, err)
		keys = append(keys, k.DNSKEY)

		_, private, err := k.FormatBIND(apex)
		require.NoError(t, err)
		assert.Equal(t, padded, string(private))
	}

	assert.Equal(t, keys[0], keys[1])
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
		t.Run(name, func(t *testing.T) {
			k, err := dnssec.ParsePEM([]byte(text), [][]byte{other, dnskey})
			require.NoError(t, err)
			assert.Equal(t, dnskey, k.DNSKEY)

			k, err = dnssec.ParsePEMAs([]byte(text), dnssec.ECDSAP256SHA256, 257)
			require.NoError(t, err)
			assert.Equal(t, dnskey, k.DNSKEY, "without the zone")
		})
	}
}

func TestPEMMustMatchAKeyOfTheZone(t *testing.T) {
	other := testKey(t, "other").DNSKEY

	_, err := dnssec.ParsePEM([]byte(knotPEM), [][]byte{other})

	assert.ErrorIs(t, err, dnssec.ErrKey)
	assert.ErrorContains(t, err, "none of the zone's DNSKEY")
}

func TestInvalidKeyFiles(t *testing.T) {
	k := rfcKeys[0]
	tests := []struct{ rule, public, private, wantErr string }{
		{rule: "swapped files", public: k.private, private: k.public, wantErr: "a .key file must contain one DNSKEY record"},
		{rule: "no record", public: "; nothing\n", private: k.private, wantErr: "a .key file must contain one DNSKEY record"},
		{
			rule:    "files with different algorithms",
			public:  k.public,
			private: rfcKeys[1].private,
			wantErr: "both must belong to the same key",
		},
		{
			rule:    "files of different keys",
			public:  strings.Replace(k.public, "GojI", "AAAA", 1),
			private: k.private,
			wantErr: "the private key does not match DNSKEY",
		},
		{
			rule:    "a key in a hardware module",
			public:  k.public,
			private: strings.Replace(k.private, "PrivateKey", "Engine", 1),
			wantErr: "in a hardware module",
		},
		{
			rule:    "a missing field",
			public:  k.public,
			private: strings.Replace(k.private, "PrivateKey", "Key", 1),
			wantErr: "has no PrivateKey in base64",
		},
		{
			rule:    "not a zone key (RFC 4034 2.1.1)",
			public:  strings.Replace(k.public, "257", "1", 1),
			private: k.private,
			wantErr: "not a zone key",
		},
		{
			rule:    "an unsupported algorithm",
			public:  "example. DNSKEY 257 3 5 AwEAAQ==",
			private: strings.Replace(k.private, "13 (", "5 (", 1),
			wantErr: "supported algorithms",
		},
		{rule: "an oversized file", public: strings.Repeat("x", dnssec.MaxKeyFile+1), private: k.private, wantErr: "at most 65536"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, _, err := dnssec.ParseBIND([]byte(tt.public), []byte(tt.private))

			assert.ErrorIs(t, err, dnssec.ErrKey)
			assert.ErrorContains(t, err, tt.wantErr)
		})
	}
}

func TestGeneratedKeyAvoidsTags(t *testing.T) {
	// Avoid seven of eight tags, to force retries.
	avoid := make([]uint16, 0, 1<<16)
	for tag := range 1 << 16 {
		if tag&7 != 0 {
			avoid = append(avoid, uint16(tag))
		}
	}

	for _, algorithm := range []uint8{dnssec.ECDSAP256SHA256, dnssec.ED25519} {
		k, err := dnssec.GenerateKey(algorithm, dnssec.FlagZone, avoid)
		require.NoError(t, err, "algorithm %d", algorithm)
		assert.NotContains(t, avoid, k.Tag(), "algorithm %d", algorithm)
		assert.Equal(t, dnssec.SignsZone, k.Signs, "algorithm %d", algorithm)
	}
}

func TestRSAKeysAreNotGenerated(t *testing.T) {
	_, err := dnssec.GenerateKey(dnssec.RSASHA256, dnssec.FlagZone, nil)

	assert.ErrorIs(t, err, dnssec.ErrKey)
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
		require.NoError(t, err)

		again, parsed, err := dnssec.ParseBIND(public, private)
		require.NoError(t, err)
		require.Equal(t, owner, again)
		require.Equal(t, k.DNSKEY, parsed.DNSKEY)
	})
}

func FuzzParsePEM(f *testing.F) {
	f.Add([]byte(knotPEM))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, err := dnssec.ParsePEM(text, [][]byte{{1, 1, 3, 13}, {1, 1, 3, 8, 0}, nil})
		require.Error(t, err, "a DNSKEY without a public key matched")
	})
}

package zonefile

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// edgeCases are unusual records that mutations does not generate.
var edgeCases = []string{
	"LOC 42 21 N 71 6 W -24m", "LOC 42 N 71 W 0", "LOC 42 21 54.5 N 71 06 18.123 W -24m 30m",
	"LOC 42 21 54 N 71 06 18 W -24.5m 30m 15m 2.5m", "LOC 90 0 0 S 180 0 0 E 42849672.95m 90000000m 0.01m 0.5m",
	"LOC 90 0 1 N 0 0 0 E 0m", "LOC 1 2 3.0001 N 1 E 0", "LOC 1 2 3.001 N 1 2 59.999 E 10.01", "LOC 1 2 3 n 1 2 3 e 1",
	"LOC 1 2 3 N 1 2 3 E 1m 1m 1m 1m 1m", "LOC 1 60 0 N 1 2 3 E 1m", "LOC 1 2 3 N 1 2 3 E -100000m", "LOC 1 2 3 N 1 2 3 E -100000.01m",
	`SVCB 1 . alpn="h2,h3" key7="/dns-query{?dns}"`, "SVCB 1 . key1=h2", `SVCB 1 . key1="\002h2"`, "SVCB 1 . key3=8443",
	`SVCB 1 . key3="\000\053"`, "SVCB 1 . key65280", "SVCB 1 . key65280=", `SVCB 1 . key65280=""`,
	"SVCB 1 . key007=x", "SVCB 1 . key65535=x", "SVCB 1 . key65536=x", "SVCB 1 . KEY8", "SVCB 1 . key8", "SVCB 1 . key8=x", "SVCB 0 a.b.",
	"SVCB 0 a.b. alpn=h2", "SVCB 1 . no-default-alpn", "SVCB 1 . no-default-alpn alpn=h2", "SVCB 1 . alpn=h2 no-default-alpn=",
	"SVCB 1 . port=53 alpn=dot", "SVCB 1 . port=053", "SVCB 1 . port", "SVCB 1 . alpn=", "SVCB 1 . alpn", "SVCB 1 . alpn=h2,",
	`SVCB 1 . alpn=h2\,x`, `SVCB 1 . alpn=h2\\,x`, `SVCB 1 . alpn="f\\\\oo\\,bar,h2"`, `SVCB 1 . alpn=f\\\092oo\092,bar,h2`,
	"SVCB 1 . mandatory=alpn alpn=h2", "SVCB 1 . mandatory=alpn", "SVCB 1 . mandatory=port,alpn alpn=h2 port=1",
	"SVCB 1 . mandatory=alpn,alpn alpn=h2", "SVCB 1 . mandatory=key3 port=1", "SVCB 1 . mandatory=mandatory",
	"SVCB 1 . mandatory= alpn=h2", `SVCB 1 . key0="\000\001" alpn=h2`,
	"SVCB 1 . alpn=h2 alpn=h3", "SVCB 1 . ipv4hint=192.0.2.1,192.0.2.2", "SVCB 1 . ipv4hint=",
	"SVCB 1 . ipv6hint=2001:db8::1,::2", "SVCB 1 . ech=AAEC", "SVCB 1 . ech=AAE", "SVCB 1 . dohpath=/q{?dns}", "SVCB 1 . ohttp",
	"SVCB 1 . tls-supported-groups=29,23", `SVCB 1 . "alpn=h2"`, `SVCB 1 . alpn="h2"port=1`, `SVCB 1 . Alpn=h2`,
	"APL", "APL 1:192.0.2.1/24", "APL !1:0.0.0.0/0 2:2001:db8::/32", "APL 1:192.0.2.0", "APL 3:1/2",
	"APL 1:192.0.2.0/33", "APL 01:192.0.2.0/24", "APL 1:192.0.2/24",
	"WKS 192.0.2.1 TCP smtp ftp", "WKS 192.0.2.1 6 25 21", "WKS 192.0.2.1 udp domain", "WKS 192.0.2.1 TCP",
	"WKS 192.0.2.1 TCP 65535", "WKS 192.0.2.1 TCP 65536", "WKS 192.0.2.1 TCP nosuch", "WKS 192.0.2.1 256 1",
	"NSAP 0x47.0005.80.005a00.0000.0001.e133.ffffff000161.00", "NSAP 0x4", "NSAP 0x", "NSAP 47", "NSAP 0X47",
	"A6 0 2001:db8::1", "A6 64 ::1 p.e.", "A6 128 p.e.", "A6 0 2001:db8::1 p.e.", "A6 4 2001:db8::1 p.e.", "A6 129 p.e.", "A6 64 ::1",
	"ATMA +61.2.0000.0000", "ATMA 39.246f.00.0e7c9c.0312.0001.0001.000012345678.00", "ATMA 123", "ATMA +", "ATMA ..12",
	"DSYNC CDS NOTIFY 5359 host", "DSYNC CDS 1 5359 host", "DSYNC TYPE65280 2 0 .", "DSYNC 59 notify 5359 host",
	"SINK 1 2 3 AAEC", "SINK 1 2 3", "DOA 1 2 3 \"text/plain\" AAEC", `DOA 1 2 3 "" -`,
	"HHIT AAEC", "BRID AAEC", `WALLET "BTC" "x"`, "NID 10 14:4fff:ff20:ee64", "NID 10 0014:4fff:ff20:ee6",
	"L64 10 2001:db8:1140", "L64 10 2001:db8:1140:10000", "L64 10 2001:db8::1140",
	"EUI48 0-0-5e-0-53-2a", "ISDN 150862028003217", `ISDN "1" "2" "3"`, "ISDN 1 2", `HINFO "PC Linux"`, "HINFO PC",
	"HINFO PC Linux x", "HINFO PC Linux", "X25 123", "X25 1234", `X25 "12345"`, "GPOS a b c", "GPOS 1 2", "GPOS 1 2 3 4",
	"UINFO x", "UID 5", "GID 5", "UID -1", "NXT a. A", "NXT a. TYPE128", "NXT a.", "NSEC a.", "NSEC a. TYPE0",
	"NSEC a. NXNAME", "NSEC a. TYPE128", "NSEC a. A A", "NSEC a. ANY", "NSEC a. 1", "CSYNC 1 2", "CSYNC 1h 2 A",
	"CERT PKIX 1 RSASHA1 AAEC", "CERT pkix 1 rsasha1 AAEC", "CERT IPKIX 1 5 AAEC", "CERT IPIX 1 5 AAEC",
	"CERT 1 65535 0 AAEC", "CERT OID 1 0 AAEC",
	"DS 1 RSASHA256 SHA-256 2BB183AF5F22588179A53B0A98631FAD1A2921182BB183AF5F22588179A53B0A",
	"DS 1 8 sha256 2BB183AF5F22588179A53B0A98631FAD1A2921182BB183AF5F22588179A53B0A",
	"DS 1 8 2 2BB183AF 5F22588179A53B0A98631FAD1A292118 2BB183AF5F22588179A53B0A",
	"KEY 0xc000 3 8", "KEY 49152 3 8", "KEY NOKEY DNSSEC RSASHA1", "KEY ZONE|NOAUTH 3 8 AAEC",
	"KEY 256 ALL 8 AAEC", "DNSKEY 256 3 NSEC3RSASHA1 AAEC", "DNSKEY 256 DNSSEC 8 AAEC", "DNSKEY ZONE|KSK 3 8 AAEC",
	"DNSKEY 256 3 8 AAE", "DNSKEY 256 3 8 AAE= C", "DNSKEY 256 3 8 AAF=", "DNSKEY 256 3 8",
	"RRSIG A 8 3 1h 20300101000000 20260101000000 12345 e. AAECAw==", "RRSIG A 8 3 3600 1893456000 1767225600 12345 e. AAECAw==",
	"RRSIG 1 8 3 3600 20300101000000 20260101000000 12345 e. AAECAw==",
	"RRSIG TYPE1 8 3 3600 20300101000000 20260101000000 12345 e. AAECAw==",
	"RRSIG A 8 3 3600 20301301000000 20260101000000 12345 e. AAECAw==", "RRSIG A 8 3 3600 22000101000000 20260101000000 12345 e. AAECAw==",
	"NSEC3 1 1 12 - 2vptu5timamqttgl4luu9kg21e0aor3s", "NSEC3 SHA-1 1 12 aabb 2VPTU5TIMAMQTTGL4LUU9KG21E0AOR3S A",
	"NSEC3 1 1 12 aab 2vptu5timamqttgl4luu9kg21e0aor3s", "NSEC3 1 1 12 aabb 2vpt A",
	"NSEC3PARAM 1 0 0 -", "NSEC3PARAM 1 0 0", `NSEC3PARAM 1 0 0 ""`,
	`URI 1 2 "http://a/"`, "URI 1 2 http://a/", `URI 1 2 ""`, `URI 1 2 "` + strings.Repeat("x", 300) + `"`,
	`CAA 0 issue ""`, `CAA 0 issue letsencrypt.org`, `CAA 0 Issue "a"`, `CAA 0 is-sue "a"`, `CAA 0 issue "a" "b"`,
	`CAA 0 issue "` + strings.Repeat("x", 300) + `"`,
	"TXT a b", `TXT "a" "b"`, `TXT ""`, `TXT "a\"b\\c\100"`, `TXT a\ b`, `TXT a\"b`, `TXT "a""b"`, `TXT a"b"`,
	`TXT "a"b`, `SPF "x"`, `AVC "x" "y"`, `NINFO "x"`, `RESINFO "x"`,
	`NAPTR 1 2 "u" "E2U+sip" "!^.*$!sip:a@b!" .`, "NAPTR 1 2 u E2U+sip !x!y! .", `NAPTR 1 2 "" "" "" a.`,
	`NAPTR 1 2 "" "" a.`, `NAPTR 100 50 "s" "SIP+D2U" "" _sip._udp`,
	"A 1.2.3", "A 01.2.3.4", "A 1.2.3.4.", "AAAA ::ffff:1.2.3.4", "AAAA 2001:DB8::1", "AAAA 2001:db8:0:0:0:0:0:1",
	"AAAA 1.2.3.4", "AAAA ::1%eth0", "MX 010 a.", "MX 10 @", `MX "10" a.`, `MX 10 "a."`, "MX 10 .", "SRV 0 0 0 .",
	"PTR a\\032b", "PTR a\\.b.c.", "PTR a..b.", "PTR " + strings.Repeat("x", 64),
	"IPSECKEY 10 0 2 . AQNRU3mG", "IPSECKEY 10 0 0 .", "IPSECKEY 10 1 2 192.0.2.1 AQNRU3mG", "IPSECKEY 10 2 2 2001:db8::1 AQNRU3mG",
	"IPSECKEY 10 3 2 gw AQNRU3mG", "IPSECKEY 10 4 2 gw AQNRU3mG", "IPSECKEY 10 1 2 192.0.2.1", "IPSECKEY 10 1 0 192.0.2.1 AQNRU3mG",
	"AMTRELAY 10 0 0 .", "AMTRELAY 10 1 2 2001:db8::1", "AMTRELAY 10 2 1 192.0.2.1", "AMTRELAY 10 0 3 relay",
	"AMTRELAY 10 0 4 AAEC", "HIP 2 20010010 AwEAAbdx a b.", "HIP 2 20010010 AwEAAbdx", "HIP 2 20010010", "TALINK a b", "TALINK . .",
	"SSHFP 1 1 123456789abcdef67890123456789abcdef67890", "SSHFP 1 1 12345678 9abcdef67890123456789abcdef67890",
	"TLSA 3 1 1 d2abde240d7cd3ee6b4b28c54df034b97983a1d16e8a410e4561cb106618e971", "TLSA 3 1 1 d2a", "TLSA 3 1 1",
	"ZONEMD 1 1 1 616c6c6f77656420627574206e6f74207665726966696564206e6f74207665726966696564206e6f7420766572696669",
	"EID 0123", "EID 01 23", "EID 012", "NIMLOC 01", "OPENPGPKEY AA EC", "DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
	`NULL \# 1 00`, `A \# 4 01020304`, `A \# 4 01 02 0304`, `A \# 3 010203`, `TYPE1 \# 4 01020304`, `TYPE1 1.2.3.4`,
	`TYPE65280 \# 0`, `TYPE65280 \# 1`, `TYPE65280 x`, `TXT \# 2 0161`, `TXT "\#" 2 0161`, "RP a b", "MINFO a b",
	"AFSDB 1 a", "RT 1 a", "PX 1 a b", "KX 1 a", "LP 1 a", "L32 1 1.2.3.4", "L32 1 ::1", "NSAP-PTR a", "MB a", "DNAME a",
	"DLV 1 8 1 2BB183AF5F22588179A53B0A98631FAD1A292118", "TA 1 8 1 2BB183AF5F22588179A53B0A98631FAD1A292118", "TA 1 8 9 2B",
}

// mutations returns variants of rdata with words omitted, duplicated, quoted, split, changed in
// case or replaced.
func mutations(text string) (out []string) {
	tok := tokenizer{}
	if _, err := tok.split([]byte(text), 0, &token{}); err != nil {
		return nil
	}

	words := make([]string, len(tok.tokens))
	for i, t := range tok.tokens {
		words[i] = string(t.text)
		if t.quoted {
			words[i] = `"` + words[i] + `"`
		}
	}

	replace := func(i int, replacement ...string) {
		out = append(out, strings.Join(slices.Concat(words[:i], replacement, words[i+1:]), " "))
	}
	out = append(out, text, text+" 1", text+" x", text+` "x"`, text+" ( ; c\n )")

	for i, w := range words {
		plain := strings.Trim(w, `"`)
		replace(i)
		replace(i, w, w)
		replace(i, `"`+plain+`"`)
		replace(i, plain)
		replace(i, strings.ToUpper(w))
		replace(i, strings.ToLower(w))

		for _, s := range []string{
			".", "-", "@", `""`, "0", "-1", "1h", "256", "65536", "4294967296", "0x10", "1e3", "+1", "1.5", "a\\046b", `\#`,
		} {
			replace(i, s)
		}

		replace(i, "0"+w)
		replace(i, w+",")
		replace(i, plain[:len(plain)/2], plain[len(plain)/2:])
	}

	return out
}

// rejectedCases lists the edgeCases that BIND accepts and Eider rejects, with the reason.
var rejectedCases = map[string]string{
	"APL 01:192.0.2.0/24":      "leading zero in the family",
	"EUI48 0-0-5e-0-53-2a":     "RFC 7043 section 3.2 has pairs",
	"KEY 0xc000 3 8":           "RFC 4034 section 2.2 has decimal numbers",
	"NSEC a. TYPE0":            "there is no such type",
	`SVCB 1 . alpn="h2"port=1`: "RFC 9460 section 2.1 requires white space",
	"SVCB 1 . key65535=x":      "RFC 9460 section 14.3.2 reserves it",
	"SVCB 1 . key8=x":          "RFC 9540 section 3 gives ohttp no value",
	`TXT a"b"`:                 "ambiguous: one string, two or a typo",
}

// lastRData reads a zone that ends with line, and returns the rdata of its last record.
func lastRData(line string) (data []byte, err error) {
	text := "$TTL 1\n$ORIGIN e.\n@ SOA . . 1 1 1 1 1\n" + line + "\n"
	_, err = Read(strings.NewReader(text), Options{Name: "z", Form: RFC1035, Lenient: true}, func(rr RR) error {
		data = rr.Data
		return nil
	})
	return data, err
}

// Text that both Eider and named-compilezone accept yields the same bytes.
func TestRDataMatchesBIND(t *testing.T) {
	if _, err := exec.LookPath("named-compilezone"); err != nil {
		t.Skip("named-compilezone is not installed")
	}

	texts := slices.Clone(edgeCases)
	for typ, text := range examples {
		for _, s := range mutations(text) {
			if typ != record.TypeSOA && typ != record.TypeNS { // they would change the zone itself
				texts = append(texts, TypeString(typ)+" "+s)
			}
		}
	}

	slices.Sort(texts)
	texts = slices.Compact(texts)
	theirs := compileWithBIND(t, "c%d %s\n", texts)

	compared := 0
	for i, text := range texts {
		got, err := lastRData("x " + text)
		want, accepted := theirs[i]
		if !accepted {
			continue
		}

		if slices.Contains(edgeCases, text) && rejectedCases[text] == "" {
			assert.NoError(t, err, "BIND accepts %.150s", text)
		}
		if err == nil {
			assert.Equal(t, string(want), string(got), "%.150s", text)
			compared++
		}
	}

	assert.GreaterOrEqual(t, compared, len(texts)/4)
}

// $GENERATE parses quoted rdata of every type like named-compilezone.
func TestGenerateQuotedRDataMatchesBIND(t *testing.T) {
	if _, err := exec.LookPath("named-compilezone"); err != nil {
		t.Skip("named-compilezone is not installed")
	}

	texts := []string{
		`TXT "rack $"`, `TXT "\"rack $\""`, `TXT "\"a$\" \"b\""`, `TXT "a\;b"`, `TXT "\"a;b\""`, `TXT "a\\b"`,
		`TXT "\$$"`, `TXT "$$"`, `TXT "${0,3,d}"`, `TXT a$`, `TXT a\ b$`, `TXT "a ; b"`,
		`CNAME "a$"`, `A "192.0.2.$"`, `MX "10 mail$"`, `MX "(10 mail$)"`, `MX "10"`, `A "192.0.2.$" x`,
		`SRV "0 0 $ a"`, `TXT ""`, `TXT "\"\""`, `TXT "\"a"`,
	}

	for typ, text := range examples {
		if typ != record.TypeSOA && typ != record.TypeNS {
			texts = append(texts, TypeString(typ)+` "`+strings.ReplaceAll(strings.ReplaceAll(text, "$", `\$`), `"`, `\"`)+`"`)
		}
	}

	theirs := compileWithBIND(t, "$GENERATE 1-1 c%d %s\n", texts)
	assert.GreaterOrEqual(t, len(theirs), len(texts)*3/4)

	for i, want := range theirs {
		got, err := lastRData("$GENERATE 1-1 x " + texts[i])

		assert.NoError(t, err, texts[i])
		assert.Equal(t, want, got, texts[i])
	}
}

// compileWithBIND runs named-compilezone on one record per text, formatted with format. It returns
// the rdata of the accepted ones by index.
func compileWithBIND(t *testing.T, format string, texts []string) map[int][]byte {
	dir := t.TempDir()
	zone := filepath.Join(dir, "z")
	raw := filepath.Join(dir, "raw")
	rejected := map[int]bool{}

	for round := 0; ; round++ {
		require.LessOrEqual(t, round, 20, "named-compilezone still rejects records after 20 rounds")

		var b strings.Builder
		b.WriteString("$TTL 1\n$ORIGIN e.\n@ SOA . . 1 1 1 1 1\n@ NS n.f.\n")
		textAtLine := map[int]int{} // index in texts by line number
		line := 5
		for i, text := range texts {
			if !rejected[i] {
				fmt.Fprintf(&b, format, i, text)
				for range 1 + strings.Count(text, "\n") {
					textAtLine[line] = i
					line++
				}
			}
		}
		require.NoError(t, os.WriteFile(zone, []byte(b.String()), 0o600))

		out, err := exec.Command("named-compilezone", "-i", "none", "-k", "ignore", "-n", "ignore", "-r", "ignore", "-m", "ignore",
			"-M", "ignore", "-S", "ignore", "-T", "ignore", "-W", "ignore", "-F", "raw", "-o", raw, "e.", zone).CombinedOutput()
		if err == nil {
			break
		}

		before := len(rejected)
		for _, m := range regexp.MustCompile(regexp.QuoteMeta(zone)+`:(\d+): `).FindAllStringSubmatch(string(out), -1) {
			n, _ := strconv.Atoi(m[1])
			if i, ok := textAtLine[n]; ok {
				rejected[i] = true
			}
		}
		require.Greater(t, len(rejected), before, "named-compilezone names no rejected line:\n%s", out)
	}

	data, err := os.ReadFile(raw)
	require.NoError(t, err)
	return parseRawZone(t, data)
}

// parseRawZone returns the rdata at the names c0, c1 and so on, by number, from BIND's raw format.
func parseRawZone(t *testing.T, data []byte) map[int][]byte {
	t.Helper()
	got := map[int][]byte{}
	for at := 24; at < len(data); { // RRsets follow the header
		size := int(binary.BigEndian.Uint32(data[at:]))
		set := data[at : at+size]
		typ := record.Type(binary.BigEndian.Uint16(set[6:]))
		name := set[20 : 20+int(binary.BigEndian.Uint16(set[18:]))]
		rdata := set[20+len(name):]
		rdata = rdata[2 : 2+int(binary.BigEndian.Uint16(rdata))]
		if i, err := strconv.Atoi(string(name[2 : 1+name[0]])); err == nil && name[1] == 'c' {
			assert.NoError(t, record.CheckRData(typ, rdata), "record %d", i)
			got[i] = rdata
		}

		at += size
	}

	return got
}

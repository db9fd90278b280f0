package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// readAfterSOA reads lines of the zone a.test. It returns their records and the warnings as text.
func readAfterSOA(lines string) (records, warnings string, err error) {
	o := Options{Form: RFC1035, Origin: record.MustName("a.test."), Warn: func(w Warning) { warnings += w.String() + "\n" }}
	_, err = Read(strings.NewReader("@ 60 SOA ns h 1 2 3 4 5\n"+lines), o, func(rr RR) error {
		if rr.Type != record.TypeSOA {
			records += rr.Name.String() + " " + FormatRData(rr.Type, rr.Data) + "\n"
		}
		return nil
	})
	return records, warnings, err
}

// assertMentions asserts that text contains want, or is empty if want is.
func assertMentions(t *testing.T, text, want string) {
	t.Helper()
	if want == "" {
		assert.Empty(t, text)
	} else {
		assert.Contains(t, text, want)
	}
}

func TestFilesOfOtherProgramsAreReadAsIntended(t *testing.T) {
	const address, server = " A 192.0.2.1\n", "@ NS ns.b.test.\n"
	tests := []struct{ rule, lines, records, warning string }{
		{"a final .@ is the origin", "_a._tcp.@" + address, "_a._tcp.a.test. 192.0.2.1\n", ""},
		{"also in a target", "w CNAME x.@", "w.a.test. x.a.test.\n", ""},
		{"also after non-ASCII labels", "ü.@" + address, "xn--tda.a.test. 192.0.2.1\n", "xn--"},
		{"an escaped @ is a label", `x.\@` + address, `x.\@.a.test. 192.0.2.1` + "\n", ""},
		{"an escaped dot ends no label", `x\.@` + address, `x\.\@.a.test. 192.0.2.1` + "\n", "the @ is part"},
		{"an @ elsewhere is reported", "@.x" + address, `\@.x.a.test. 192.0.2.1` + "\n", "the @ is part"},
		{"except in a service instance", "p@h._ipp._tcp" + address, `p\@h._ipp._tcp.a.test. 192.0.2.1` + "\n", ""},
		{"the address of a foreign server is skipped", server + "NS.b.test." + address, "a.test. ns.b.test.\n", "line 3:1: the address"},
		{"also before its NS record", "ns.b.test. AAAA ::1\n" + server, "a.test. ns.b.test.\n", "line 2:1: the address"},
		{"also for a delegation", "c NS ns.b.test.\nns.b.test." + address, "c.a.test. ns.b.test.\n", "is skipped"},
		{
			"proxied records are counted",
			"a A 192.0.2.1 ; cf_tags=cf-proxied:false\nb CNAME a ; shop cf_tags=x:y,cf-proxied:true\nc CNAME a ; cf_tags=cf-proxied:true\n",
			"a.a.test. 192.0.2.1\nb.a.test. a.a.test.\nc.a.test. a.a.test.\n", "proxies (2 in all)",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			records, warnings, err := readAfterSOA(tt.lines)

			require.NoError(t, err)
			assert.Equal(t, tt.records, records)
			assertMentions(t, warnings, tt.warning)
		})
	}
}

func TestOtherRecordsOutsideTheZoneAreRefused(t *testing.T) {
	for _, line := range []string{"www.b.test. A 192.0.2.1", "ns.b.test. TXT text"} {
		_, _, err := readAfterSOA("@ NS ns.b.test.\n" + line)

		assert.ErrorContains(t, err, "line 3:1: expected a name in the zone", line)
	}
}

func TestLikelyMistakesInNamesAndCertificateRecords(t *testing.T) {
	const reverse = "2.0.192.in-addr.arpa."
	tests := []struct{ zone, line, want string }{
		{"a.test.", "www:8080 A 192.0.2.1", "has a colon"},
		{"a.test.", "www/shop A 192.0.2.1", "has a slash"},
		{"a.test.", "2.0.0.127 A 127.0.0.2", ""},
		{reverse, "192.0.2.7 PTR h.a.test.", "starts with an address"},
		{reverse, "7.0/25 PTR h.a.test.", ""},
		{"in-addr.arpa.", "7.2.0.192 PTR h.a.test.", ""},
		{"8.b.d.0.1.0.0.2.ip6.arpa.", "2001:db8::1 PTR h.a.test.", "starts with an address"},
		{"8.b.d.0.1.0.0.2.ip6.arpa.", "1.0.0.0 NS h.a.test.", ""},

		{"a.test.", `@ CAA 0 issue "ca.example; accounturi=https://ca.example/1; validationmethods=dns-01,http-01"`, ""},
		{"a.test.", `@ CAA 128 issuewild ";"`, ""},
		{"a.test.", `@ CAA 0 iodef "mailto:a@a.test"`, ""},
		{"a.test.", `@ CAA 0 issue "ca.example."`, "malformed issuer"},
		{"a.test.", `@ CAA 0 issuewild "*.ca.example"`, "malformed issuer"},
		{"a.test.", `@ CAA 0 issue "ca.example; other.example"`, "malformed parameters"},
		{"a.test.", `@ CAA 128 isue "ca.example"`, "forbids all"},
		{"a.test.", `@ CAA 0 isue "ca.example"`, "ignore"},
		{"a.test.", `@ CAA 0 iodef "a@a.test"`, "no URL"},

		{"a.test.", "_25._tcp TLSA 3 1 0 abcd", ""},
		{"a.test.", "25._tcp TLSA 3 1 0 abcd", "underscore"},
		{"a.test.", "_25._tcp TLSA 1 3 0 abcd", "unknown usage"},
	}

	for _, tt := range tests {
		t.Run(tt.line, func(t *testing.T) {
			zone := record.MustName(tt.zone)
			rr, err := ParseRR(tt.line, LineOptions{Origin: zone})
			require.NoError(t, err)

			assertMentions(t, LikelyMistake(zone, rr.Name, rr.Type, rr.Data, nil), tt.want)
		})
	}
}

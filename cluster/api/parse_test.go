package api

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/storetest"
)

// describeParsed returns the response to a request to parse records in a short form.
func describeParsed(t *testing.T, s *Server, body parseBody) string {
	encoded, _ := json.Marshal(body)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest("POST", "/eider/v1/parse", string(encoded)))
	var got parseResult
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got))
	require.Equal(t, 200, w.Code)

	var out strings.Builder
	for _, r := range got.Records {
		ttl := "-"
		if r.TTL != nil {
			ttl = fmt.Sprint(*r.TTL)
		}
		fmt.Fprintf(&out, "%s%s %s %s %s | %s %s %q\n", r.Name, r.View, ttl, r.Type, r.Data, r.ReadableName, r.ReadableData, r.Parts)
	}

	for kind, list := range map[string][]inputProblem{"error": got.Errors, "warning": got.Warnings} {
		for _, p := range list {
			if p.Part != nil {
				p.Field += fmt.Sprint(*p.Part)
			}
			fmt.Fprintf(&out, "%s %s %d:%d %s\n", kind, p.Field, p.Line, p.Column, p.Text)
		}
	}

	return out.String()
}

func TestTypedRecords(t *testing.T) {
	s := newServer(t, storetest.New(t))
	form := func(name, typ, data string) parseBody {
		return parseBody{Zone: "a.test", Records: []fieldsBody{{Name: name, Type: typ, Data: data}}}
	}
	parts := func(typ string, values ...string) parseBody {
		return parseBody{Zone: "a.test", Records: []fieldsBody{{Type: typ, Parts: values}}}
	}
	text := func(lines string) parseBody { return parseBody{Zone: "a.test", Text: lines} }

	tests := []struct {
		rule string
		body parseBody
		want string
	}{
		{rule: "no name is the apex", body: form("", "a", "192.0.2.1"), want: "a.test. - A 192.0.2.1"},
		{rule: "a name is relative", body: form(" www ", "", ""), want: "| www.a.test. "},
		{rule: "a name that ends with the zone is absolute", body: form("www.a.test", "", ""), want: "| www.a.test. "},
		{
			rule: "an absolute name must be in the zone",
			body: form("www.b.test.", "", ""),
			want: "error name 1:1 www.b.test. is not in the zone",
		},
		{
			rule: "a name of another domain is suspicious",
			body: form("www.example.com", "", ""),
			want: "warning name 1:1 www.example.com is not in this zone",
		},
		{rule: "a name selects a view", body: form("intra@office", "A", "10.0.0.1"), want: "intra.a.test.office - A"},
		{rule: "a view is at the end", body: form("intra@office.a.test", "", ""), want: "error name"},
		{rule: "a name has no space", body: form("www 5m", "", ""), want: "error name"},
		{
			rule: "two views conflict",
			body: parseBody{Zone: "a.test", Records: []fieldsBody{{Name: "x@lab", View: "office"}}},
			want: "error view",
		},
		{rule: "a view hides records", body: form("x@lab", "NOTHING", ""), want: "x.a.test.lab - NOTHING"},
		{
			rule: "names are internationalized",
			body: parseBody{Zone: "Müller.example", Text: "café CNAME www"},
			want: "xn--caf-dma.xn--mller-kva.example. - CNAME www.xn--mller-kva.example. | café.müller.example. www.müller.example.",
		},
		{
			rule: "a target with dots is absolute", body: form("", "MX", "10 mail.b.test"),
			want: `MX 10 mail.b.test. | a.test. 10 mail.b.test. ["10" "mail.b.test."]`,
		},
		{rule: "a text is whole", body: form("_dmarc", "TXT", "v=DMARC1 ; p=reject"), want: `TXT "v=DMARC1 ; p=reject"`},
		{rule: "a text is readable", body: form("", "TXT", `Köln #1 "x"`), want: `"K\195\182ln #1 \"x\"" | a.test. "Köln #1 \"x\""`},
		{rule: "strings span lines", body: form("", "TXT", "( \"a\"\n \"b\" )"), want: `TXT "a" "b" |`},
		{rule: "a quoted text is not cut", body: form("", "TXT", `"v=DMARC1"; p=reject`), want: "error data 1:11 a semicolon"},
		{rule: "a CAA value is not cut", body: form("", "CAA", "0 issue ca.test; policy=ev"), want: "error data2"},
		{rule: "an error names its part", body: form("", "SRV", "1 2 x www"), want: "error data2 1:5 expected a port"},
		{rule: "a missing part is named", body: form("", "MX", "10"), want: "error data1"},
		{rule: "parts are quoted", body: parts("CAA", "0", "issue", "ca.test; policy=ev"), want: `["0" "issue" "ca.test; policy=ev"]`},
		{rule: "an empty part is named", body: parts("MX", "", "mail"), want: "error data0"},
		{rule: "an invalid part comes before an empty one", body: parts("SRV", "1", "x", "", ""), want: "error data1"},
		{rule: "an address is no host name", body: form("www", "CNAME", "192.0.2.1"), want: "warning data"},
		{
			rule: "a private key is reported",
			body: form("", "TXT", "-----BEGIN PRIVATE KEY-----"),
			want: "warning data 1:1 this is a private key",
		},
		{
			rule: "a line has a whole text",
			body: text("_dmarc 5m TXT v=DMARC1; p=reject\r\n"),
			want: `_dmarc.a.test. 300 TXT "v=DMARC1; p=reject"`,
		},
		{rule: "a possible comment is refused", body: text("é TXT v=DMARC1 ; p=reject"), want: "error  1:7 a semicolon"},
		{rule: "a text in parentheses is not cut", body: text("x TXT ( v=DMARC1; p=reject\n)"), want: "error  1:17 a semicolon"},
		{rule: "a line inherits the name but no TTL", body: text("www 5m A 192.0.2.1 ; web\n  AAAA ::1"), want: "www.a.test. - AAAA ::1"},
		{rule: "the comment of a line is not dropped silently", body: text("www A 192.0.2.1 ; web"), want: "warning  1:17 a semicolon"},
		{rule: "the comment of a field is not dropped silently", body: form("", "TXT", `"one"; two`), want: "warning data 1:6 a semicolon"},
		{rule: "an RRset has one TTL", body: text("x 5m A 192.0.2.1\nx 1h A 192.0.2.2"), want: "error  2:1 expected the TTL 300"},
		{rule: "all lines are checked", body: text("x A 1\ny TXT \"open\n\nz A 2"), want: "error  4:5"},
		{rule: "directives are refused", body: text("$ORIGIN b.test."), want: "error  1:1 expected a record"},
		{
			rule: "each zone gets the record",
			body: parseBody{Zones: []string{"a.test", "b.test."}, Text: "@ MX 1 mx"},
			want: "b.test. - MX 1 mx.b.test.",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got := describeParsed(t, s, tt.body)

			isProblem := strings.HasPrefix(tt.want, "error") || strings.HasPrefix(tt.want, "warning")
			assert.Contains(t, got, tt.want)
			if !isProblem {
				assert.NotContains(t, got, "error ")
			}
		})
	}
}

func TestOnlyLikelyMistakesInNamesAreReported(t *testing.T) {
	a := newTestAPI(t)
	tests := []struct{ zone, name, want string }{
		{zone: "other.example", name: "www.example.com", want: "is not in this zone"},
		{zone: "other.example", name: "www.Shop.Example", want: "is not in this zone"},
		{zone: "other.example", name: "www.a.test", want: "is not in this zone"},
		{zone: "other.example", name: "www.b.test", want: `"warnings":[]`},
		{zone: "other.example", name: "api.dev", want: `"warnings":[]`},
		{zone: "other.example", name: "db.app", want: `"warnings":[]`},
		{zone: "other.example", name: "net", want: `"warnings":[]`},
	}

	for _, tt := range tests {
		a.expect(a.send("POST", "/parse", fmt.Sprintf(`{"zone":%q,"records":[{"name":%q}]}`, tt.zone, tt.name)), tt.want)
	}
}

func TestZoneOfFile(t *testing.T) {
	const soa = " 60 SOA ns. h. 1 2 3 4 5\n"
	a := newTestAPI(t)
	tests := []struct{ name, text, want string }{
		{name: "", text: "$ORIGIN b.test.\n@" + soa, want: `"zones":[{"name":"b.test."`},
		{name: "c.test.zone", text: "; $ORIGIN d.test.\nb.test." + soa + "www A cut", want: `"zones":[{"name":"b.test."`},
		{name: "db.müller.example", text: "@" + soa, want: `"readable":"müller.example."`},
		{name: "example.com.txt", text: ";; Exported\nexample.com" + soa, want: `"zones":[{"name":"example.com."`},
		{name: "", text: "example.com" + soa, want: `"zones":[{"name":"example.com."`},
		{name: "export.txt", text: "b.test. 60 NS ns.\nb.test." + soa, want: `"zones":[{"name":"b.test."`},
		{name: "notes.txt", text: "www.b.test. A 192.0.2.1\n", want: `"zones":[],"records":[],"errors":[]`},
	}

	for _, tt := range tests {
		a.expect(a.send("POST", "/parse", fmt.Sprintf(`{"file":{"name":%q,"text":%q}}`, tt.name, tt.text)), tt.want)
	}
}

func TestErrorsNameTheirField(t *testing.T) {
	a := newTestAPI(t)
	a.expect(a.send("GET", "/explain?name=a.test&from=x", ""), `"error":"from: invalid`, `"message":"invalid address`, `"field":"from"`)
	a.send("POST", "/views", `{"name":"one","prefixes":["10.0.0.0/8"],"countries":["AS"],"continents":["EU"]}`)
	for field, value := range map[string]string{"prefixes": "10.0.0.0/8", "countries": "AS", "continents": "EU"} {
		a.expect(a.send("POST", "/views", fmt.Sprintf(`{"name":"two",%q:[%q]}`, field, value)), "already in", `"field":"`+field+`"`)
	}
}

func TestAddressIsANameInItsReverseZone(t *testing.T) {
	s := newServer(t, storetest.New(t))
	tests := []struct{ name, zone, typed, want string }{
		{name: "IPv4", zone: "192.0.2.0/24", typed: "192.0.2.77", want: "| 77.2.0.192.in-addr.arpa. "},
		{name: "a classless zone", zone: "192.0.2.64/26", typed: "192.0.2.77", want: "| 77.64-127.2.0.192.in-addr.arpa. "},
		{name: "IPv6", zone: "2001:db8::/32", typed: "2001:db8::7", want: "| 7." + strings.Repeat("0.", 23) + "8.b.d.0.1.0.0.2.ip6.arpa. "},
		{name: "another network", zone: "192.0.2.0/24", typed: "10.0.0.1", want: "the address 10.0.0.1 does not belong"},
		{name: "four nibbles", zone: "2001:db8::/32", typed: "1.0.0.0", want: "| 1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa. "},
		{name: "the zone of all addresses", zone: "in-addr.arpa", typed: "77.2.0.192", want: "| 77.2.0.192.in-addr.arpa. "},
		{name: "a block list", zone: "bl.test", typed: "77.2.0.192", want: "| 77.2.0.192.bl.test. "},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Contains(t, describeParsed(t, s, parseBody{Zone: tt.zone, Records: []fieldsBody{{Name: tt.typed}}}), tt.want)
		})
	}
}

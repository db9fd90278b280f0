package api

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// describeParsed returns the response to a request to parse records in a short form.
func describeParsed(t *testing.T, s *Server, body parseBody) string {
	encoded, _ := json.Marshal(body)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest("POST", "/eider/v1/parse", string(encoded)))
	var got parseResult
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 {
		t.Fatalf("parsing: got %d %s, want 200 with JSON", w.Code, w.Body)
	}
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
	s := New(Options{Door: &storeBackend{store: storetest.New(t)}})
	form := func(name, typ, data string) parseBody {
		return parseBody{Zone: "a.test", Records: []fieldsBody{{Name: name, Type: typ, Data: data}}}
	}
	parts := func(typ string, values ...string) parseBody {
		return parseBody{Zone: "a.test", Records: []fieldsBody{{Type: typ, Parts: values}}}
	}
	text := func(lines string) parseBody { return parseBody{Zone: "a.test", Text: lines} }
	for _, tt := range []struct {
		rule string
		body parseBody
		want string
	}{
		{"no name is the apex", form("", "a", "192.0.2.1"), "a.test. - A 192.0.2.1"},
		{"a name is relative", form(" www ", "", ""), "| www.a.test. "},
		{"a name that ends with the zone is absolute", form("www.a.test", "", ""), "| www.a.test. "},
		{"an absolute name must be in the zone", form("www.b.test.", "", ""), "error name 1:1 www.b.test. is not in the zone"},
		{"a name of another domain is suspicious", form("www.example.com", "", ""), "warning name 1:1 www.example.com is not in this zone"},
		{"a name selects a view", form("intra@office", "A", "10.0.0.1"), "intra.a.test.office - A"},
		{"a view is at the end", form("intra@office.a.test", "", ""), "error name"},
		{"a name has no space", form("www 5m", "", ""), "error name"},
		{"two views conflict", parseBody{Zone: "a.test", Records: []fieldsBody{{Name: "x@lab", View: "office"}}}, "error view"},
		{"a view hides records", form("x@lab", "NOTHING", ""), "x.a.test.lab - NOTHING"},
		{
			"names are internationalized",
			parseBody{Zone: "Müller.example", Text: "café CNAME www"},
			"xn--caf-dma.xn--mller-kva.example. - CNAME www.xn--mller-kva.example. | café.müller.example. www.müller.example.",
		},
		{
			"a target with dots is absolute", form("", "MX", "10 mail.b.test"),
			`MX 10 mail.b.test. | a.test. 10 mail.b.test. ["10" "mail.b.test."]`,
		},
		{"a text is whole", form("_dmarc", "TXT", "v=DMARC1 ; p=reject"), `TXT "v=DMARC1 ; p=reject"`},
		{"a text is readable", form("", "TXT", `Köln #1 "x"`), `"K\195\182ln #1 \"x\"" | a.test. "Köln #1 \"x\""`},
		{"strings span lines", form("", "TXT", "( \"a\"\n \"b\" )"), `TXT "a" "b" |`},
		{"a quoted text is not cut", form("", "TXT", `"v=DMARC1"; p=reject`), "error data 1:11 a semicolon"},
		{"a CAA value is not cut", form("", "CAA", "0 issue ca.test; policy=ev"), "error data2"},
		{"an error names its part", form("", "SRV", "1 2 x www"), "error data2 1:5 expected a port"},
		{"a missing part is named", form("", "MX", "10"), "error data1"},
		{"parts are quoted", parts("CAA", "0", "issue", "ca.test; policy=ev"), `["0" "issue" "ca.test; policy=ev"]`},
		{"an empty part is named", parts("MX", "", "mail"), "error data0"},
		{"an invalid part comes before an empty one", parts("SRV", "1", "x", "", ""), "error data1"},
		{"an address is no host name", form("www", "CNAME", "192.0.2.1"), "warning data"},
		{"a private key is reported", form("", "TXT", "-----BEGIN PRIVATE KEY-----"), "warning data 1:1 this is a private key"},
		{"a line has a whole text", text("_dmarc 5m TXT v=DMARC1; p=reject\r\n"), `_dmarc.a.test. 300 TXT "v=DMARC1; p=reject"`},
		{"a possible comment is refused", text("é TXT v=DMARC1 ; p=reject"), "error  1:7 a semicolon"},
		{"a text in parentheses is not cut", text("x TXT ( v=DMARC1; p=reject\n)"), "error  1:17 a semicolon"},
		{"a line inherits the name but no TTL", text("www 5m A 192.0.2.1 ; web\n  AAAA ::1"), "www.a.test. - AAAA ::1"},
		{"the comment of a line is not dropped silently", text("www A 192.0.2.1 ; web"), "warning  1:17 a semicolon"},
		{"the comment of a field is not dropped silently", form("", "TXT", `"one"; two`), "warning data 1:6 a semicolon"},
		{"an RRset has one TTL", text("x 5m A 192.0.2.1\nx 1h A 192.0.2.2"), "error  2:1 expected the TTL 300"},
		{"all lines are checked", text("x A 1\ny TXT \"open\n\nz A 2"), "error  4:5"},
		{"directives are refused", text("$ORIGIN b.test."), "error  1:1 expected a record"},
		{"each zone gets the record", parseBody{Zones: []string{"a.test", "b.test."}, Text: "@ MX 1 mx"}, "b.test. - MX 1 mx.b.test."},
	} {
		got := describeParsed(t, s, tt.body)
		isProblem := strings.HasPrefix(tt.want, "error") || strings.HasPrefix(tt.want, "warning")
		if !strings.Contains(got, tt.want) || (!isProblem && strings.Contains(got, "error ")) {
			t.Errorf("%s: got %s, want %s", tt.rule, got, tt.want)
		}
	}
}

func TestOnlyLikelyMistakesInNamesAreReported(t *testing.T) {
	a := newTestAPI(t, record.LatestLevel())
	for _, tt := range []struct{ zone, name, want string }{
		{"other.example", "www.example.com", "is not in this zone"},
		{"other.example", "www.Shop.Example", "is not in this zone"},
		{"other.example", "www.a.test", "is not in this zone"},
		{"other.example", "www.b.test", `"warnings":[]`},
		{"other.example", "api.dev", `"warnings":[]`},
		{"other.example", "db.app", `"warnings":[]`},
		{"other.example", "net", `"warnings":[]`},
	} {
		a.expect(a.send("POST", "/parse", fmt.Sprintf(`{"zone":%q,"records":[{"name":%q}]}`, tt.zone, tt.name)), tt.want)
	}
}

func TestZoneOfFile(t *testing.T) {
	const soa = " 60 SOA ns. h. 1 2 3 4 5\n"
	a := newTestAPI(t, record.LatestLevel())
	for _, tt := range []struct{ name, text, want string }{
		{"", "$ORIGIN b.test.\n@" + soa, `"zones":[{"name":"b.test."`},
		{"c.test.zone", "; $ORIGIN d.test.\nb.test." + soa + "www A cut", `"zones":[{"name":"b.test."`},
		{"db.müller.example", "@" + soa, `"readable":"müller.example."`},
		{"notes.txt", "www.b.test. A 192.0.2.1\n", `"zones":[],"records":[],"errors":[]`},
	} {
		a.expect(a.send("POST", "/parse", fmt.Sprintf(`{"file":{"name":%q,"text":%q}}`, tt.name, tt.text)), tt.want)
	}
}

func TestErrorsNameTheirField(t *testing.T) {
	a := newTestAPI(t, record.LatestLevel())
	a.expect(a.send("GET", "/explain?name=a.test&from=x", ""), `"error":"from: invalid`, `"message":"invalid address`, `"field":"from"`)
	a.send("POST", "/views", `{"name":"one","prefixes":["10.0.0.0/8"],"countries":["AS"],"continents":["EU"]}`)
	for field, value := range map[string]string{"prefixes": "10.0.0.0/8", "countries": "AS", "continents": "EU"} {
		a.expect(a.send("POST", "/views", fmt.Sprintf(`{"name":"two",%q:[%q]}`, field, value)), "already in", `"field":"`+field+`"`)
	}
}

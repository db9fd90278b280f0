package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Records are returned in the text form that the client sent, as long as their data is unchanged.
// Comments stay.
func TestOriginalTextIsPreserved(t *testing.T) {
	backend := &storeBackend{store: storetest.New(t)}
	backend.store.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	s := New(Options{Door: backend})
	const path = "/api/v1/servers/localhost/zones/example.org."
	set := func(change, rest string) string {
		return `{"rrsets":[{"name":"a.example.org.","type":"TXT","changetype":"` + change + `",` + rest + `}]}`
	}
	for _, tt := range []struct{ rule, body, want string }{
		{
			"text form of the client",
			set("REPLACE", `"ttl":60,"records":[{"content":"\"ü\\;\""}],"comments":[{"content":"why","account":"me","modified_at":5}]`),
			`"records":[{"content":"\"ü\\;\"","disabled":false}],"comments":[{"content":"why","account":"me","modified_at":5}]`,
		},
		{"add a record", set("EXTEND", `"records":[{"content":"\"a\" \"b\""}]`), `{"content":"\"ü\\;\""`},
		{
			"replace by another text form", set("REPLACE", `"ttl":60,"records":[{"content":"\"\\195\\188;\""}]`),
			`"records":[{"content":"\"\\195\\188;\"","disabled":false}],"comments":[{"content":"why"`,
		},
		{
			"disabled record", set("REPLACE", `"ttl":60,"records":[{"content":"\"\\a\"","disabled":true}]`),
			`"records":[{"content":"\"\\a\"","disabled":true}],"comments":[{"content":"why"`,
		},
		{
			"keep the TTL", set("EXTEND", `"records":[{"content":"\"\\b\"","disabled":true}]`),
			`"ttl":60,"records":[{"content":"\"\\a\"","disabled":true},{"content":"\"\\b\"","disabled":true}]`,
		},
		{"remove a record", set("PRUNE", `"records":[{"content":"\"b\""}]`), `"records":[{"content":"\"\\a\"","disabled":true}]`},
		{"remove comments", set("REPLACE", `"comments":[]`), `"records":[{"content":"\"\\a\"","disabled":true}],"comments":[]`},
		{
			"enable the record", set("REPLACE", `"ttl":60,"records":[{"content":"\"\\a\""}]`),
			`"records":[{"content":"\"\\a\"","disabled":false}],"comments":[]`,
		},
		{
			"reserved comment account", set("REPLACE", `"comments":[{"content":"x","account":"\u0000as sent"}]`),
			`"records":[{"content":"\"\\a\"","disabled":false}],"comments":[]`,
		},
		{
			"data takes precedence if the note would be too long",
			set("REPLACE", `"ttl":60,"records":[{"content":"`+strings.Repeat(`\"\\a\" `, 4000)+`"}]`), `"records":[{"content":"\"a\" \"a\"`,
		},
		{
			"order of the client",
			set("REPLACE", `"ttl":60,"records":[{"content":"\"c\""},{"content":"\"b\"","disabled":true},`+
				`{"content":"\"a\""}],"comments":[{"content":"of c"},{"content":""},{"content":"of a"}]`),
			`"records":[{"content":"\"c\"","disabled":false},{"content":"\"b\"","disabled":true},` +
				`{"content":"\"a\"","disabled":false}],"comments":[{"content":"of c"`,
		},
		{"remove comments again", set("REPLACE", `"comments":[]`), `"comments":[]`},
		{
			"line break", set("REPLACE", `"ttl":60,"records":[{"content":"\"a\nb\""}]`),
			`"records":[{"content":"\"a\nb\"","disabled":false}]`,
		},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("PATCH", path, tt.body))
		sent := w.Code
		w = httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("GET", path, ""))
		if !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: status %d, got\n%.900s\nwant %s", tt.rule, sent, w.Body, tt.want)
		}
	}
	// By a client that does not know comments.
	backend.store.Must(record.Op{Kind: record.OpRemoveRRset, Owner: record.MustName("a.example.org"), Type: record.TypeTXT})
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest("GET", path, ""))
	if strings.Contains(w.Body.String(), "a.example.org.") {
		t.Errorf("the records were removed, but the zone has %s", w.Body)
	}
}

// Records that only PowerDNS would reject are accepted with a warning.
func TestPowerDNSIncompatibilityWarning(t *testing.T) {
	backend := &storeBackend{store: storetest.New(t)}
	backend.store.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	s := New(Options{Door: backend})
	for content, want := range map[string]string{`0 issue \"\"`: "PowerDNS", `0 issue \";\"`: ""} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("PATCH", "/api/v1/servers/localhost/zones/example.org.",
			`{"rrsets":[{"name":"example.org.","type":"CAA","ttl":60,"changetype":"REPLACE","records":[{"content":"`+content+`"}]}]}`))
		got := w.Header().Get("Eider-Warning")
		if w.Code != http.StatusNoContent || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s, warning %q", content, w.Code, w.Body, got)
		}
	}
}

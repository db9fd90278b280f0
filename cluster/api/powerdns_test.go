package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Records are returned in the text form that the client sent, as long as their data is unchanged.
// Comments stay.
func TestOriginalTextIsPreserved(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	s := newServer(t, st)
	set := func(change, rest string) string {
		return `{"rrsets":[{"name":"a.example.org.","type":"TXT","changetype":"` + change + `",` + rest + `}]}`
	}

	steps := []struct{ rule, body, want string }{
		{
			rule: "text form of the client",
			body: set("REPLACE",
				`"ttl":60,"records":[{"content":"\"ü\\;\""}],"comments":[{"content":"why","account":"me","modified_at":5}]`),
			want: `"records":[{"content":"\"ü\\;\"","disabled":false}],"comments":[{"content":"why","account":"me","modified_at":5}]`,
		},
		{rule: "add a record", body: set("EXTEND", `"records":[{"content":"\"a\" \"b\""}]`), want: `{"content":"\"ü\\;\""`},
		{
			rule: "replace by another text form", body: set("REPLACE", `"ttl":60,"records":[{"content":"\"\\195\\188;\""}]`),
			want: `"records":[{"content":"\"\\195\\188;\"","disabled":false}],"comments":[{"content":"why"`,
		},
		{
			rule: "disabled record", body: set("REPLACE", `"ttl":60,"records":[{"content":"\"\\a\"","disabled":true}]`),
			want: `"records":[{"content":"\"\\a\"","disabled":true}],"comments":[{"content":"why"`,
		},
		{
			rule: "keep the TTL", body: set("EXTEND", `"records":[{"content":"\"\\b\"","disabled":true}]`),
			want: `"ttl":60,"records":[{"content":"\"\\a\"","disabled":true},{"content":"\"\\b\"","disabled":true}]`,
		},
		{
			rule: "remove a record",
			body: set("PRUNE", `"records":[{"content":"\"b\""}]`),
			want: `"records":[{"content":"\"\\a\"","disabled":true}]`,
		},
		{
			rule: "remove comments",
			body: set("REPLACE", `"comments":[]`),
			want: `"records":[{"content":"\"\\a\"","disabled":true}],"comments":[]`,
		},
		{
			rule: "enable the record", body: set("REPLACE", `"ttl":60,"records":[{"content":"\"\\a\""}]`),
			want: `"records":[{"content":"\"\\a\"","disabled":false}],"comments":[]`,
		},
		{
			rule: "reserved comment account", body: set("REPLACE", `"comments":[{"content":"x","account":"\u0000as sent"}]`),
			want: `"records":[{"content":"\"\\a\"","disabled":false}],"comments":[]`,
		},
		{
			rule: "data takes precedence if the note would be too long",
			body: set("REPLACE", `"ttl":60,"records":[{"content":"`+strings.Repeat(`\"\\a\" `, 4000)+`"}]`),
			want: `"records":[{"content":"\"a\" \"a\"`,
		},
		{
			rule: "order of the client",
			body: set("REPLACE", `"ttl":60,"records":[{"content":"\"c\""},{"content":"\"b\"","disabled":true},`+
				`{"content":"\"a\""}],"comments":[{"content":"of c"},{"content":""},{"content":"of a"}]`),
			want: `"records":[{"content":"\"c\"","disabled":false},{"content":"\"b\"","disabled":true},` +
				`{"content":"\"a\"","disabled":false}],"comments":[{"content":"of c"`,
		},
		{rule: "remove comments again", body: set("REPLACE", `"comments":[]`), want: `"comments":[]`},
		{
			rule: "line break", body: set("REPLACE", `"ttl":60,"records":[{"content":"\"a\nb\""}]`),
			want: `"records":[{"content":"\"a\nb\"","disabled":false}]`,
		},
	}

	for _, step := range steps {
		t.Run(step.rule, func(t *testing.T) {
			patched := serveRequest(s, "PATCH", powerDNSZone, step.body)

			zone := serveRequest(s, "GET", powerDNSZone, "")
			assert.Contains(t, zone.Body.String(), step.want, "after a PATCH with status %d", patched.Code)
		})
	}

	// By a client that does not know comments.
	st.Must(record.Op{Kind: record.OpRemoveRRset, Name: record.MustName("a.example.org"), Type: record.TypeTXT})
	assert.NotContains(t, serveRequest(s, "GET", powerDNSZone, "").Body.String(), "a.example.org.")
}

// Records that only PowerDNS would reject are accepted with a warning.
func TestPowerDNSIncompatibilityWarning(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	s := newServer(t, st)
	warningFor := func(content string) string {
		w := serveRequest(s, "PATCH", powerDNSZone,
			`{"rrsets":[{"name":"example.org.","type":"CAA","ttl":60,"changetype":"REPLACE","records":[{"content":"`+content+`"}]}]}`)
		assert.Equal(t, http.StatusNoContent, w.Code, content)
		return w.Header().Get("Eider-Warning")
	}

	assert.Contains(t, warningFor(`0 issue \"\"`), "PowerDNS")
	assert.Empty(t, warningFor(`0 issue \";\"`))
}

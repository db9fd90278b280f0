package api

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/storetest"
)

// Misspelled or unsupported input is rejected instead of being ignored, and nothing is changed.
func TestUnknownInputIsRejected(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\na 60 A 192.0.2.1\na 60 A 192.0.2.2\n")
	s := newServer(t, st)
	const (
		changes = "/eider/v1/changes"
		zones   = "/api/v1/servers/localhost/zones"
		patch   = `{"rrsets":[{"name":"a.example.org.","type":"A","changetype":"DELETE"}]}`
	)
	step := func(rest string) string { return `{"ops":[{"name":"a.example.org.","type":"A",` + rest }
	for _, tt := range []struct {
		rule, method, path, body string
		status                   int
		want                     string
	}{
		{"misspelled precondition", "POST", changes, step(`"do":"delete"}],"expects":[]}`), 422, `\"expects\"`},
		{"unknown member of a step", "POST", changes, step(`"do":"delete","record":"192.0.2.1"}]}`), 422, `\"record\"`},
		{"delete with a record", "POST", changes, step(`"do":"delete","records":["192.0.2.1"]}]}`), 422, "use remove for single records"},
		{
			"settings in another step than set-zone", "POST", changes,
			step(`"do":"delete","settings":{"dnssec":"on"}}]}`), 422, "only set-zone and create-zone have settings",
		},
		{
			"unknown zone setting", "POST", changes,
			`{"ops":[{"do":"set-zone","name":"example.org.","settings":{"colour":"blue"}}]}`, 422, "colour",
		},
		{
			"delete-zone with a record type", "POST", changes,
			`{"ops":[{"do":"delete-zone","name":"example.org.","type":"A"}]}`, 422, "use separate steps for records",
		},
		{
			"settings in delete-zone", "POST", changes,
			`{"ops":[{"do":"delete-zone","name":"b.test.","settings":{"dnssec":"on"}}]}`, 422, "only set-zone",
		},
		{"comments in add", "POST", changes, step(`"do":"add","records":["192.0.2.3"],"comments":["rack 7"]}]}`), 422, "comment step"},
		{"another TTL in remove", "POST", changes, step(`"do":"remove","ttl":5,"records":["192.0.2.1"]}]}`), 422, "only add and replace"},
		{"another TTL in delete", "POST", changes, step(`"do":"delete","ttl":5}]}`), 422, "has the TTL 60, not 5"},
		{"force in delete", "POST", changes, step(`"do":"delete","force":true}]}`), 422, "force=1"},
		{
			"a serial of an RRset", "POST", changes,
			step(`"do":"delete"}],"expect":[{"name":"b.example.org.","type":"A","serial":9}]}`), 422, "a zone with its serial",
		},
		{
			"misspelled records of a precondition", "POST", changes,
			step(`"do":"delete"}],"expect":[{"name":"b.example.org.","type":"A","record":["192.0.2.1"]}]}`), 422, `\"record\"`,
		},
		{
			"a misspelled TTL in a precondition", "POST", changes,
			step(`"do":"delete"}],"expect":[{"name":"b.example.org.","type":"A","tll":1}]}`), 422, `\"tll\"`,
		},
		{"dry_run in the body", "POST", "/eider/v1/zones/example.org/rollback?serial=1", `{"dry_run":true}`, 422, "takes no body"},
		{"a filter in the body", "GET", changes, `{"zone":"example.org"}`, 422, "takes no body"},
		{"an empty object as the body", "GET", changes, "{ }\n", 200, "changes"},
		{"null as the body", "GET", changes, "null", 200, "changes"},
		{"within without wait", "POST", changes + "?within=5s", step(`"do":"delete"}]}`), 422, "wait=secondaries"},
		{"within with wait=all", "POST", changes + "?within=5s&wait=all", `{"ops":[]}`, 422, "ops is empty"},
		{"an invalid within with wait=all", "POST", changes + "?within=5&wait=all", step(`"do":"delete"}]}`), 422, "invalid duration"},
		{"the parameter that bypasses caches", "GET", "/eider/v1/rrsets?_=1700000000&_=1", "", 200, "192.0.2.1"},
		{"that parameter in a change", "POST", changes + "?_=1", step(`"do":"delete"}]}`), 422, "has no parameter"},
		{"misspelled filter", "GET", "/eider/v1/rrsets?owner=git", "", 422, "owned_by"},
		{"repeated filter", "GET", "/eider/v1/rrsets?type=A&type=MX", "", 422, "several values"},
		{"malformed query", "POST", changes + "?dry_run=1;force=1", step(`"do":"delete"}]}`), 422, "invalid query"},
		{"the filter for a zone", "GET", changes + "?zone=example.org", "", 200, "changes"},
		{"unknown parameter of a PowerDNS client", "GET", zones + "?x=1", "", 200, "example.org."},
		{
			"misspelled limit of an access rule", "POST", "/eider/v1/rules",
			`{"zone":"*","token":"acme","allow":["update"],"owner":"any","type":["TXT"]}`, 422, `\"type\"`,
		},
		{"misspelled dry_run", "POST", changes + "?dryrun=1", step(`"do":"delete"}]}`), 422, "dry_run"},
		{"unknown parameter", "POST", changes + "?preview=1", step(`"do":"delete"}]}`), 422, "preview"},
		{"invalid value of wait", "POST", changes + "?wait=every", step(`"do":"delete"}]}`), 422, "every"},
		{"misspelled dry_run in the PowerDNS API", "PATCH", zones + "/example.org.?dry-run=1", patch, 422, "dry_run"},
		{
			"If-Match for a missing zone", "POST", zones,
			`{"name":"new.test.","kind":"Native","nameservers":["ns."]}`, 412, "zone new.test. does not exist",
		},
		{
			"current records after a failed precondition", "POST", changes,
			step(`"do":"delete"}],"expect":[{"name":"a.example.org.","type":"A","ttl":60,"records":["192.0.2.1"],"by":"x"}]}`),
			412, `"192.0.2.2"`,
		},
		{
			"extra members and parameters of PowerDNS clients", "PATCH", zones + "/example.org.?rectify=true",
			`{"id":"x",` + patch[1:], 204, "",
		},
	} {
		r := newRequest(tt.method, tt.path, tt.body)
		w := httptest.NewRecorder()
		if tt.path == zones {
			r.Header.Set("If-Match", `"1"`)
		}
		s.ServeHTTP(w, r)
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: %d %s, want %d and %s", tt.rule, w.Code, w.Body, tt.status, tt.want)
		}
	}
}

// A client may send back an RRset that it has read, with its TTL, and may repeat the request.
func TestRemovalAcceptsTheTTLOfItsRRset(t *testing.T) {
	const rrset = `"name":"a.example.org.","type":"A",`
	for _, tt := range []struct{ rule, ops, want string }{
		{"remove", `{"do":"remove",` + rrset + `"ttl":60,"records":["192.0.2.1"]}`, `"records":["192.0.2.2"]`},
		{"delete", `{"do":"delete",` + rrset + `"ttl":60}`, `"rrsets":[]`},
		{
			"another step changes the TTL",
			`{"do":"delete",` + rrset + `"ttl":60},{"do":"add",` + rrset + `"ttl":90,"records":["192.0.2.3"]}`, `"records":["192.0.2.3"]`,
		},
	} {
		st := storetest.New(t)
		st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\na 60 A 192.0.2.1\na 60 A 192.0.2.2\n")
		s := newServer(t, st)
		for range 2 {
			w := httptest.NewRecorder()
			s.ServeHTTP(w, newRequest("POST", "/eider/v1/changes", `{"ops":[`+tt.ops+`]}`))
			if w.Code != 200 {
				t.Errorf("%s: got %d %s, want 200", tt.rule, w.Code, w.Body)
			}
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("GET", "/eider/v1/rrsets?type=A", ""))
		if !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: %s, want %s", tt.rule, w.Body, tt.want)
		}
	}
}

package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// storeBackend is a Backend with a store and nothing else.
type storeBackend struct {
	endpoint.Backend
	store *storetest.Store
}

func (d *storeBackend) Redeem(string, string) (operator.Caller, error) {
	return operator.Caller{Who: "test", Role: tokens.Admin}, nil
}

func (d *storeBackend) View(context.Context) (operator.Reader, bool, error) {
	return d.store.View(), true, nil
}

func (d *storeBackend) Here() operator.Reader { return d.store.View() }

func (d *storeBackend) Different(record.Result) []history.ChangeEntry { return nil }

func (d *storeBackend) Do(_ context.Context, _ operator.Caller, c record.Change) (record.Result, error) {
	if _, err := c.AppendBinary(nil); err != nil {
		return record.Result{}, err
	}
	return d.store.Apply(c)[0], nil
}

// electionBackend is a node without a leader. It only receives the zone example.org if the request
// waits for the election.
type electionBackend struct {
	*storeBackend
	elected bool
}

func (d electionBackend) View(ctx context.Context) (operator.Reader, bool, error) {
	end, _ := ctx.Deadline()
	if patient := time.Until(end) > time.Second; !patient || !d.elected {
		return d.store.View(), false, nil
	}
	d.store.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	return d.store.View(), true, nil
}

func (electionBackend) Status() monitor.NodeStatus { return monitor.NodeStatus{} }

// During an election, a change of a zone that another node has just created must not fail with "not
// found": the client would create the zone again.
func TestMissingZoneDuringElection(t *testing.T) {
	for _, tt := range []struct {
		rule, method string
		elected      bool
		status       int
	}{
		{"a read shows the data of this node", "GET", false, http.StatusNotFound},
		{"a change fails without a leader", "PATCH", false, http.StatusServiceUnavailable},
		{"a change waits for the leader", "PATCH", true, http.StatusNoContent},
	} {
		s := New(Options{Door: electionBackend{&storeBackend{store: storetest.New(t)}, tt.elected}})
		r := httptest.NewRequest(tt.method, "http://127.0.0.1/api/v1/servers/localhost/zones/example.org.",
			strings.NewReader(`{"rrsets":[{"name":"a.example.org.","type":"A","ttl":60,"changetype":"REPLACE","records":[`+
				`{"content":"192.0.2.1"}]}]}`))
		r.Header.Set("X-API-Key", "key")
		r.RemoteAddr = "127.0.0.1:1"
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.rule, w.Code, w.Body, tt.status)
		}
	}
}

// patchBody contains RRsets in the format of PowerDNS.
type patchBody struct {
	RRsets []rrset `json:"rrsets"`
}

type rrset struct {
	Name       string            `json:"name"`
	Type       string            `json:"type"`
	TTL        seconds           `json:"ttl"`
	ChangeType string            `json:"changetype,omitempty"`
	Records    []dnsData         `json:"records"`
	Comments   []json.RawMessage `json:"comments"`
}

type dnsData struct {
	Content  string `json:"content"`
	Disabled bool   `json:"disabled"`
}

// seconds is a number that may be quoted, as the server accepts it.
type seconds float64

func (s *seconds) UnmarshalJSON(b []byte) error {
	text, err := strconv.Unquote(string(b))
	if err != nil {
		text = string(b)
	}
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // null is 0
	*s = seconds(n)
	return nil
}

// Accepted records are returned with the same data, and sending them back changes nothing.
func FuzzBodies(f *testing.F) {
	set := func(rest string) string {
		return `{"rrsets":[{"name":"www.example.org.","changetype":"REPLACE","ttl":60,` + rest + `}]}`
	}
	for _, body := range []string{
		set(`"type":"A","records":[{"content":"192.0.2.1"},{"content":"192.0.2.2","disabled":true}],` +
			`"comments":[{"content":"a","account":"b"}]`),
		set(`"type":"TXT","records":[{"content":"\"a\\\"b\\;\" \"\\195ä\""}]`),
		set(`"type":"HTTPS","records":[{"content":"1 . alpn=h3,h2 port=443 key65000=\"a b\" no-default-alpn"}]`),
		set(`"type":"LOC","records":[{"content":"52 22 23 N 4 53 32 E -2m 0m 10000m 10m"}]`),
		set(`"type":"TYPE65300","records":[{"content":"\\# 3 010203"}]`),
		set(`"type":"CNAME","records":[{"content":"WWW.example.net."}]`),
		`{"rrsets":[{"name":"example.org.","type":"SOA","changetype":"REPLACE","ttl":60,"records":[{"content":"a. b. 0 1 2 3 4"}]},` +
			`{"name":"a.example.org.","type":"A","changetype":"EXTEND","records":[{"content":"192.0.2.1"}]}]}`,
		`{"rrsets":[{"name":"old.example.org.","type":"A","changetype":"DELETE","records":null},` +
			`{"name":"old.example.org.","type":"MX","changetype":"REPLACE","ttl":4294967295,"records":[{"content":"0 ."}]}]}`,
	} {
		f.Add(true, []byte(body))
	}
	for _, body := range []string{
		`{"ops":[{"do":"replace","name":"www.example.org.","type":"CAA","ttl":300,"records":["0 issue \"a\""]}],` +
			`"expect":[{"zone":"example.org.","serial":1}]}`,
		`{"ops":[{"do":"add","name":"a.example.org.","type":"NS","records":["b."]},` +
			`{"do":"remove","name":"old.example.org.","type":"A","records":["192.0.2.7"]}],"reason":"x"}`,
		`{"ops":[{"do":"delete-zone","name":"example.org."},{"do":"create-zone","name":"example.org."}]}`,
	} {
		f.Add(false, []byte(body))
	}
	backend := &storeBackend{}
	s := New(Options{Door: backend})
	send := func(method, path, body string) (int, string, http.Header) {
		r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
		r.Header.Set("X-API-Key", "key")
		r.RemoteAddr = "127.0.0.1:1"
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		return w.Code, w.Body.String(), w.Header()
	}
	const zones = "/api/v1/servers/localhost/zones"
	const path = zones + "/example.org."
	f.Fuzz(func(t *testing.T, patch bool, body []byte) {
		backend.store = storetest.New(t)
		if status, text, _ := send("POST", zones, `{"name":"example.org.","nameservers":["ns."],"rrsets":[`+
			`{"name":"old.example.org.","type":"A","ttl":60,"records":[{"content":"192.0.2.7"}]}]}`); status != http.StatusCreated {
			t.Fatalf("create the zone: %d %s", status, text)
		}
		var status int
		var text string
		if patch {
			status, text, _ = send("PATCH", path, string(body))
		} else {
			status, text, _ = send("POST", "/eider/v1/changes", string(body))
		}
		if status >= http.StatusInternalServerError {
			t.Fatalf("posting the changes: got %d %s, want no server error", status, text)
		}
		accepted := status < 300
		status, text, _ = send("GET", path, "")
		if status == http.StatusNotFound {
			return
		}
		var read patchBody
		if err := json.Unmarshal([]byte(text), &read); status != http.StatusOK || err != nil {
			t.Fatalf("reading back: status %d, error %v; want 200 with JSON: %s", status, err, text)
		}
		if patch && accepted {
			checkReplaced(t, body, read.RRsets)
		}
		read.RRsets = slices.DeleteFunc(read.RRsets, func(set rrset) bool { return set.Type == "SOA" })
		for i := range read.RRsets {
			read.RRsets[i].ChangeType = "REPLACE"
		}
		resent, err := json.Marshal(read)
		if err != nil {
			t.Fatal(err)
		}
		status, message, head := send("PATCH", path, string(resent))
		if status != http.StatusNoContent || head.Get("X-PDNS-Old-Serial") != head.Get("X-PDNS-New-Serial") {
			t.Fatalf("sending the zone back changed the serial from %s to %s: %d %s\n%s",
				head.Get("X-PDNS-Old-Serial"), head.Get("X-PDNS-New-Serial"), status, message, resent)
		}
		if _, after, _ := send("GET", path, ""); after != text {
			t.Fatalf("before sending the zone back:\n%s\nafter:\n%s", text, after)
		}
	})
}

// checkReplaced compares the RRsets that a PATCH has replaced with the current ones.
func checkReplaced(t *testing.T, body []byte, now []rrset) {
	t.Helper()
	var sent patchBody
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&sent); err != nil {
		t.Fatalf("an accepted body is invalid: %v", err)
	}
	same := func(a, b *rrset) bool {
		ta, _ := zonefile.ParseType(a.Type)
		tb, _ := zonefile.ParseType(b.Type)
		na, _ := record.ParseName(a.Name)
		nb, _ := record.ParseName(b.Name)
		return ta == tb && na.Equal(nb)
	}
	for i := range sent.RRsets {
		want := &sent.RRsets[i]
		times := 0
		for k := range sent.RRsets {
			if same(want, &sent.RRsets[k]) {
				times++
			}
		}
		typ, _ := zonefile.ParseType(want.Type)
		if times > 1 || !strings.EqualFold(want.ChangeType, "REPLACE") || len(want.Records) == 0 || typ == record.TypeSOA {
			continue
		}
		at := slices.IndexFunc(now, func(set rrset) bool { return same(want, &set) })
		if at < 0 || now[at].TTL != want.TTL || len(now[at].Records) != len(want.Records) {
			t.Fatalf("%+v was accepted, but the zone has %+v", *want, now)
		}
		for _, rec := range want.Records {
			data, _ := zonefile.ParseRData(typ, rec.Content)
			if !slices.ContainsFunc(now[at].Records, func(existing dnsData) bool {
				d, err := zonefile.ParseRData(typ, existing.Content)
				return err == nil && existing.Disabled == rec.Disabled && record.EqualRData(typ, d, data)
			}) {
				t.Fatalf("%+v was accepted, but the zone has %+v", rec, now[at])
			}
		}
	}
}

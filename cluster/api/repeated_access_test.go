package api

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	transferRule = `{"zone":"example.org.","prefixes":["10.1.0.0/16"],"allow":["transfer"]}`
	queryRule    = `{"zone":"example.org.","prefixes":["10.0.0.0/8"],"allow":["query"]}`
)

// sendLocal sends "METHOD PATH BODY" as at the admin socket, where a node does not catch up first.
func (n *laggingNode) sendLocal(key, line string, want int) string {
	n.t.Helper()
	words := strings.SplitN(line+" ", " ", 3)
	w := httptest.NewRecorder()
	r := newRequest(words[0], EiderPrefix+words[1], words[2])
	r.Header.Set("Idempotency-Key", key)
	n.api.ServeHTTP(w, r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Who: "root", Role: tokens.Admin})))
	if w.Code != want {
		n.t.Fatalf("%s: %d %s, want %d", line, w.Code, w.Body, want)
	}
	return w.Body.String()
}

func TestRepeatedAccessChangeIsAppliedOnce(t *testing.T) {
	for _, lags := range []bool{false, true} {
		n := newLaggingNode(t)
		lists := func() (all string) {
			for _, list := range []string{"rules", "tokens", "people", "templates"} {
				all += n.sendLocal("", "GET "+list, 200)
			}
			return all
		}
		for _, tt := range []struct {
			request         string
			first, repeated int
			between         string // a request of another client
			betweenStatus   int
		}{
			{"POST rules " + transferRule, 201, 201, "POST rules " + queryRule, 201},
			{"DELETE rules/1", 204, 204, "POST rules " + queryRule, 201},
			{"DELETE rules/2", 204, 204, "", 0},
			{`POST tokens {"name":"a","role":"read"}`, 201, 409, "", 0},
			{`POST tokens {"name":"b","role":"read"}`, 201, 409, "DELETE tokens/b", 204},
			{`POST tokens/a/rotate {"keep":"0"}`, 200, 409, "", 0},
			{"DELETE tokens/a", 204, 204, `POST tokens {"name":"a","role":"read"}`, 201},
			{`POST people {"name":"eve","role":"read"}`, 201, 409, "", 0},
			{`POST people/eve/role {"role":"admin"}`, 200, 200, `POST people/eve/role {"role":"read"}`, 200},
			{"POST people/eve/reset", 200, 409, "", 0},
			{`POST templates {"name":"t"}`, 200, 200, "DELETE templates/t", 204},
		} {
			before := n.snapshot()
			first := n.sendLocal("key", tt.request, tt.first)
			if tt.between != "" {
				n.sendLocal("", tt.between, tt.betweenStatus)
			}
			want := lists()
			if lags {
				n.fallBack(before)
			}
			repeated := n.sendLocal("key", tt.request, tt.repeated)
			if repeated != first && !strings.Contains(repeated, `"already_applied"`) {
				t.Errorf("%s: %s, then %s", tt.request, first, repeated)
			}
			if got := lists(); got != want {
				t.Errorf("%s was applied again:\n%s\n%s", tt.request, want, got)
			}
		}
	}
}

func TestRepetitionFindsItsResultAfterALostRace(t *testing.T) {
	n := newLaggingNode(t)
	before := n.snapshot()
	n.sendLocal("", "POST rules "+queryRule, 201)
	n.fallBack(before)
	for range 2 {
		if got := n.sendLocal("key", "POST rules "+transferRule, 201); !strings.Contains(got, `"id":2`) {
			t.Errorf("the repetition returned %s, want the rule with the ID 2", got)
		}
	}
}

// The response to a repeated POST of a variant does not depend on what has happened to the zone since.
func TestRepeatedVariantCreationGetsTheFirstStatus(t *testing.T) {
	t.Parallel()
	const soa = "ns.example.net. admin.example.org. 1 3600 600 86400 60"
	const body = `{"name":"example.org..office","rrsets":[
		{"name":"example.org.","type":"SOA","ttl":60,"records":[{"content":"` + soa + `"}]},
		{"name":"www.example.org.","type":"A","ttl":60,"records":[{"content":"10.0.0.1"}]}]}`
	touch := record.TouchOp(record.MustName("example.org."))

	n := newLaggingNode(t)
	post := func(rule, key string, want int) {
		t.Helper()
		w := httptest.NewRecorder()
		r := newRequest("POST", "/api/v1/servers/localhost/zones", body)
		r.Header.Set("Idempotency-Key", key)
		n.api.ServeHTTP(w, r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Who: "root", Role: tokens.Admin})))
		if w.Code != want {
			t.Errorf("%s: got %d %s, want %d", rule, w.Code, w.Body, want)
		}
	}

	n.store.Must(storetest.Op(t, record.OpReplaceRRset, "example.org. 60 SOA "+soa))
	before := n.snapshot()
	n.store.Must(touch)
	n.fallBack(before)
	post("the first request, which loses a race", "first", 201)
	post("its repetition", "first", 201)

	n.competing = []record.Op{touch}
	post("its repetition in a busy zone", "first", 201)
	post("another request in a busy zone", "second", 409)
	n.competing = nil
	post("the repetition of the other request", "second", 409)

	n.store.Must(storetest.Op(t, record.OpReplaceRRset, "example.org. 300 SOA "+soa))
	post("a repetition whose body has become invalid", "first", 201)

	before = n.snapshot()
	n.store.Must(record.DeleteZoneSettingOp(touch.Owner, record.ZoneClient),
		record.RemoveRRsetOp(touch.Owner, record.MustName("www.example.org."), record.TypeView),
		storetest.Op(t, record.OpReplaceRRset, "example.org. 60 SOA "+soa))
	n.fallBack(before)
	post("a new request at a node that has missed the deletion", "third", 201)
}

func TestRemovalChecksTheExpectedRule(t *testing.T) {
	n := newLaggingNode(t)
	expect := "?expect=" + url.QueryEscape(n.sendLocal("", "POST rules "+transferRule, 201))
	before := n.snapshot()
	n.sendLocal("", "DELETE rules/1?expect=", 422)
	n.sendLocal("", "DELETE rules/1"+expect, 204)
	n.sendLocal("", "DELETE rules/1"+expect, 404)
	n.sendLocal("", "POST rules "+queryRule, 201)
	for _, path := range []string{"rules/1", "rules/1/zones/example.org"} {
		n.fallBack(before)
		n.sendLocal("", "DELETE "+path+expect, 412)
	}
}

func TestUnknownCredentialIsRefusedOnlyWithCurrentData(t *testing.T) {
	n := newLaggingNode(t)
	empty := n.snapshot()
	old := n.addToken()
	session := n.addUser()
	unrotated := n.snapshot()
	rotated, err := n.admin.RotateToken(t.Context(), "robot", accounts.TokenRotation{Keep: "0"})
	noError(t, err)
	for _, tt := range []struct {
		name       string
		data       *store.View
		credential string
		withQuorum int
	}{
		{"no data", empty, rotated.Token, 200},
		{"behind a rotation", unrotated, rotated.Token, 200},
		{"an invalid token", empty, old, 401},
		{"a session", empty, session.Text, 200},
	} {
		for _, want := range []int{http.StatusServiceUnavailable, tt.withQuorum} {
			n.fallBack(tt.data)
			n.noQuorum = want != tt.withQuorum
			if status, body := n.send(tt.credential, "GET", EiderPrefix+"types", ""); status != want {
				t.Errorf("%s: %d %s, want %d", tt.name, status, body, want)
			}
		}
	}
	n.fallBack(empty)
	n.noQuorum = true
	for _, in := range []string{`{"token":"` + old + `"}`, `{"invite":"` + old + `"}`, `{"name":"alice","password":"any"}`} {
		if status, body := n.send("", "POST", EiderPrefix+"session", in); status != http.StatusServiceUnavailable {
			t.Errorf("sign-in with %s: %d %s", in, status, body)
		}
	}
}

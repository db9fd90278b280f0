package api

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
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
	n.api.ServeHTTP(w, r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Who: "root", Role: callers.Admin})))
	require.Equal(n.t, want, w.Code, line)
	return w.Body.String()
}

func TestRepeatedAccessChangeIsAppliedOnce(t *testing.T) {
	steps := []struct {
		request         string
		first, repeated int
		between         string // a request of another client
		betweenStatus   int
	}{
		{request: "POST rules " + transferRule, first: 201, repeated: 201, between: "POST rules " + queryRule, betweenStatus: 201},
		{request: "DELETE rules/1", first: 204, repeated: 204, between: "POST rules " + queryRule, betweenStatus: 201},
		{request: "DELETE rules/2", first: 204, repeated: 204, betweenStatus: 0},
		{request: `POST tokens {"name":"a","role":"read"}`, first: 201, repeated: 409, betweenStatus: 0},
		{request: `POST tokens {"name":"b","role":"read"}`, first: 201, repeated: 409, between: "DELETE tokens/b", betweenStatus: 204},
		{request: `POST tokens/a/rotate {"keep":"0"}`, first: 200, repeated: 409, betweenStatus: 0},
		{request: "DELETE tokens/a", first: 204, repeated: 204, between: `POST tokens {"name":"a","role":"read"}`, betweenStatus: 201},
		{request: `POST people {"name":"eve","role":"read"}`, first: 201, repeated: 409, betweenStatus: 0},
		{
			request:       `POST people/eve/role {"role":"admin"}`,
			first:         200,
			repeated:      200,
			between:       `POST people/eve/role {"role":"read"}`,
			betweenStatus: 200,
		},
		{request: "POST people/eve/reset", first: 200, repeated: 409, betweenStatus: 0},
		{request: `POST templates {"name":"t"}`, first: 200, repeated: 200, between: "DELETE templates/t", betweenStatus: 204},
	}

	for _, lags := range []bool{false, true} {
		n := newLaggingNode(t)
		lists := func() (all string) {
			for _, list := range []string{"rules", "tokens", "people", "templates"} {
				all += n.sendLocal("", "GET "+list, 200)
			}
			return all
		}

		for _, step := range steps {
			before := n.snapshot()
			first := n.sendLocal("key", step.request, step.first)
			if step.between != "" {
				n.sendLocal("", step.between, step.betweenStatus)
			}

			want := lists()
			if lags {
				n.fallBack(before)
			}

			repeated := n.sendLocal("key", step.request, step.repeated)
			if repeated != first {
				assert.Contains(t, repeated, `"already_applied"`, step.request)
			}
			assert.Equal(t, want, lists(), "%s was applied again", step.request)
		}
	}
}

func TestRepetitionFindsItsResultAfterALostRace(t *testing.T) {
	n := newLaggingNode(t)
	before := n.snapshot()
	n.sendLocal("", "POST rules "+queryRule, 201)
	n.fallBack(before)
	for range 2 {
		assert.Contains(t, n.sendLocal("key", "POST rules "+transferRule, 201), `"id":2`)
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
		n.api.ServeHTTP(w, r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Who: "root", Role: callers.Admin})))
		assert.Equal(t, want, w.Code, rule)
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
	n.store.Must(record.DeleteZoneSettingOp(touch.Name, record.ZoneClient),
		record.RemoveRRsetOp(touch.Name, record.MustName("www.example.org."), record.TypeView),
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

	tests := []struct {
		name       string
		data       *store.View
		credential string
		withQuorum int
	}{
		{name: "no data", data: empty, credential: rotated.Token, withQuorum: 200},
		{name: "behind a rotation", data: unrotated, credential: rotated.Token, withQuorum: 200},
		{name: "an invalid token", data: empty, credential: old, withQuorum: 401},
		{name: "a session", data: empty, credential: session.Text, withQuorum: 200},
	}

	for _, tt := range tests {
		for _, want := range []int{http.StatusServiceUnavailable, tt.withQuorum} {
			n.fallBack(tt.data)
			n.noQuorum = want != tt.withQuorum
			status, _ := n.send(tt.credential, "GET", EiderPrefix+"types", "")
			assert.Equal(t, want, status, tt.name)
		}
	}

	n.fallBack(empty)
	n.noQuorum = true
	for _, in := range []string{`{"token":"` + old + `"}`, `{"invite":"` + old + `"}`, `{"name":"alice","password":"any"}`} {
		status, _ := n.send("", "POST", EiderPrefix+"session", in)
		assert.Equal(t, http.StatusServiceUnavailable, status, "sign-in with %s", in)
	}
}

package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestDeclarationsDecideWhatIsRepeated(t *testing.T) {
	for request, want := range map[string]repeatRule{
		"GET /eider/v1/views":                 {repetition: harmless},
		"POST /eider/v1/views":                {repetition: byRequest},
		"DELETE /eider/v1/views/a%2Fb":        {repetition: byRequest},
		"PUT /eider/v1/countries":             {repetition: ifNotSent},
		"POST /eider/v1/undeclared":           {repetition: ifNotSent},
		"POST /eider/v1/members/recover?id=1": {repetition: never},
		"POST /v1/members/leave":              {repetition: never},
		"POST /v1/members/promote":            {repetition: ifNotSent},
		"POST /v1/trials/end?id=1":            {repetition: byRequest},
		"POST /v1/trials/end?id=1&undo=1":     {byRequest, lostOmissions},
		"POST /v1/people":                     {byRequest, lostInvitation},
		"POST /v1/sandboxes":                  {repetition: harmless},
		"GET /debug/pprof/heap":               {repetition: never},
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := ruleFor(method, path); got != want {
			t.Errorf("%s: %v, want %v", request, got, want)
		}
	}
}

// requestOf returns the request that a node receives for a call.
func requestOf[In, Out any](t *testing.T, r JSONRoute[In, Out], params url.Values, in In) string {
	t.Helper()
	received := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, r.RequestURI, body))
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	node := New(server.Listener.Addr().String())
	defer node.Close()
	if _, err := r.Call(t.Context(), node, params, in); err != nil {
		t.Fatal(err)
	}
	return <-received
}

// Nodes of older releases reject unknown members.
func TestRequestsKeepTheirReleasedForm(t *testing.T) {
	comment := Transaction{Ops: []Step{{Do: "comment", Name: "a.", Type: "A", Comments: []string{}}}}
	for _, tt := range []struct{ got, want string }{
		{requestOf(t, RouteRemoveView, url.Values{"name": {"a/b"}}, NoBody{}), "DELETE /eider/v1/views/a%2Fb"},
		{
			requestOf(t, RouteAwaitSecondaries, url.Values{"zone": {"a."}, "within": {"1s"}}, NoBody{}),
			"GET /eider/v1/zones/a./arrived?within=1s",
		},
		{requestOf(t, RouteSetGeoIP, nil, []byte("file")), "PUT /eider/v1/countries file"},
		{
			requestOf(t, RouteTransaction, nil, comment),
			`POST /eider/v1/changes {"ops":[{"do":"comment","name":"a.","type":"A","comments":[]}]}`,
		},
	} {
		if tt.got != tt.want {
			t.Errorf("sent %s, want %s", tt.got, tt.want)
		}
	}
}

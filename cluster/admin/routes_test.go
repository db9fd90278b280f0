package admin

import (
	_ "embed"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

// The role "read" can neither read secrets nor make changes.
func TestRoutesAllowedForReadRole(t *testing.T) {
	secrets := []string{
		"/v1/backup", "/v1/dnssec/keys/export", "/v1/keys/export", "/v1/people", "/v1/secret/export", "/v1/tail", "/v1/tokens",
	}
	reader := operator.Caller{Who: "token r", Role: callers.Read}
	for _, r := range client.Routes() {
		req, err := http.NewRequestWithContext(t.Context(), r.Method, "http://eider"+r.Path, nil)
		if err != nil {
			t.Fatal(err)
		}
		want := r.Method == http.MethodGet && !slices.Contains(secrets, r.Path)
		if err := checkRole(reader, req); (err == nil) != want {
			t.Errorf("%s with the role read: %v, want %v", r.Pattern(), err, want)
		}
	}
	for _, role := range []callers.Role{callers.Metrics, callers.Rules, ""} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://eider/v1/status", nil)
		if checkRole(operator.Caller{Role: role}, req) == nil {
			t.Errorf("the role %q is accepted", role)
		}
	}
}

// The OpenAPI description contains all routes, and each route has a handler.
func TestRoutesAreDescribed(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.org"), func(*Options) {})
	resp, err := c.Request(t.Context(), http.MethodGet, "/v1/openapi.json", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var described struct {
		Paths map[string]map[string]struct{ Summary string }
	}
	if err := json.NewDecoder(resp.Body).Decode(&described); err != nil {
		t.Fatal(err)
	}
	for _, r := range client.Routes() {
		if handlers[r.Pattern()] == nil {
			t.Errorf("%s has no handler", r.Pattern())
		}
		if got := described.Paths[r.Path][strings.ToLower(r.Method)].Summary; got == "" || got != r.Summary {
			t.Errorf("%s is described as %q", r.Pattern(), got)
		}
	}
}

//go:embed testdata/v1_routes.txt
var releasedRoutes string

// Clients of the HTTP API cannot reach the routes below /v1.
func TestNoRouteIsAddedToV1(t *testing.T) {
	needSocket := []string{
		"POST /v1/rekey", // a thief with an operator certificate must not record or end a rekey
	}
	allowed := append(strings.Split(releasedRoutes, "\n"), needSocket...)
	for pattern := range handlers {
		if !slices.Contains(allowed, pattern) {
			t.Errorf("%s is new; add it below /eider/v1 in package api, unless it needs the admin socket", pattern)
		}
	}
}

package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// warningBackend reports a warning for each change, as the write path of a node can.
type warningBackend struct{ *admin.Server }

func (b warningBackend) Do(ctx context.Context, caller operator.Caller, change record.Change) (record.Result, error) {
	operator.Warn(ctx, "exposed")
	return b.Server.Do(ctx, caller, change)
}

func TestPowerDNSClientGetsTheWarningsOfACatalogMember(t *testing.T) {
	n := newLaggingNode(t)
	n.sendLocal("", `POST changes {"ops":[{"do":"create-zone","name":"catalog.test.","settings":{"catalog":"producer"}}]}`, 200)
	w := httptest.NewRecorder()
	r := newRequest("PUT", "/api/v1/servers/localhost/zones/example.org.", `{"catalog":"catalog.test."}`)
	r.Header.Set("X-API-Key", n.addToken())
	New(Options{Door: warningBackend{n.admin}}).ServeHTTP(w, r)
	if w.Code != http.StatusNoContent || w.Header().Get("Eider-Warning") != "exposed" {
		t.Errorf(`got %d %v %s, want 204 with the warning "exposed"`, w.Code, w.Header(), w.Body)
	}
}

func TestPowerDNSClientGetsTheWarningsOfADeletion(t *testing.T) {
	n := newLaggingNode(t)
	w := httptest.NewRecorder()
	r := newRequest("DELETE", "/api/v1/servers/localhost/zones/example.org.", "")
	r.Header.Set("X-API-Key", n.addToken())
	New(Options{Door: warningBackend{n.admin}}).ServeHTTP(w, r)
	if w.Code != http.StatusNoContent || w.Header().Get("Eider-Warning") != "exposed" {
		t.Errorf("want the warning of the write path: %d %v %s", w.Code, w.Header(), w.Body)
	}
}

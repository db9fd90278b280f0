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

// newWarningServer returns a Server on the data of a node. It reports a warning for each change, as the
// write path of a node can.
func newWarningServer(t *testing.T, n *laggingNode) *Server {
	propose := func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		operator.Warn(ctx, "exposed")
		return n.Propose(ctx, changes)
	}
	return New(Options{Admin: newAdmin(t, admin.Options{Proposer: proposerFunc(propose), Reader: n.view})})
}

func TestPowerDNSClientGetsTheWarningsOfACatalogMember(t *testing.T) {
	n := newLaggingNode(t)
	n.sendLocal("", `POST changes {"ops":[{"do":"create-zone","name":"catalog.test.","settings":{"catalog":"producer"}}]}`, 200)
	w := httptest.NewRecorder()
	r := newRequest("PUT", "/api/v1/servers/localhost/zones/example.org.", `{"catalog":"catalog.test."}`)
	newWarningServer(t, n).ServeHTTP(w, r)
	if w.Code != http.StatusNoContent || w.Header().Get("Eider-Warning") != "exposed" {
		t.Errorf(`got %d %v %s, want 204 with the warning "exposed"`, w.Code, w.Header(), w.Body)
	}
}

func TestPowerDNSClientGetsTheWarningsOfADeletion(t *testing.T) {
	n := newLaggingNode(t)
	w := httptest.NewRecorder()
	r := newRequest("DELETE", "/api/v1/servers/localhost/zones/example.org.", "")
	newWarningServer(t, n).ServeHTTP(w, r)
	if w.Code != http.StatusNoContent || w.Header().Get("Eider-Warning") != "exposed" {
		t.Errorf("want the warning of the write path: %d %v %s", w.Code, w.Header(), w.Body)
	}
}

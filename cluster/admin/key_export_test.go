package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// exportSigner is a Signer that only exports keys.
type exportSigner struct{ Signer }

func (exportSigner) Export(record.Name) ([]dnssec.Key, error) { return nil, nil }

// countedView counts the open views.
type countedView struct {
	store.Reader
	open *atomic.Int32
}

func (v countedView) Close() {
	v.open.Add(-1)
	v.Reader.Close()
}

// Logging the export of keys closes the view from which it reads the index.
func TestKeyExportClosesViews(t *testing.T) {
	auditLog, err := audit.Open("0", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	f := newFakeCluster("example.org")
	var open atomic.Int32
	s := newServer(t, f, func(o *Options) {
		o.Signer = exportSigner{}
		o.Audit = auditLog
		o.Reader = func() store.Reader {
			open.Add(1)
			return countedView{f.view(), &open}
		}
	})
	w := httptest.NewRecorder()
	s.mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/dnssec/keys/export?zone=example.org", nil))
	if w.Code != http.StatusOK || open.Load() != 0 {
		t.Errorf("status %d, %d views are still open", w.Code, open.Load())
	}
}

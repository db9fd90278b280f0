package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// signingLimitBackend rejects changes because they require too many signatures, so that the whole
// zone must be signed. Other clients change the zone during the first attempts.
type signingLimitBackend struct {
	*storeBackend
	remaining int
	signed    map[record.RequestID]bool
}

func (d *signingLimitBackend) Do(ctx context.Context, caller operator.Caller, c record.Change) (record.Result, error) {
	if d.signed[c.ID] {
		return d.storeBackend.Do(ctx, caller, c)
	}
	return record.Result{Status: record.Refused, Cause: record.CauseSignatures, Reason: "too many"}, nil
}

func (d *signingLimitBackend) DoWhole(
	ctx context.Context, caller operator.Caller, c record.Change, _ record.Result,
) (record.Result, error) {
	apex := record.MustName("example.org.")
	view := d.store.View()
	zone, _ := view.ZoneOf(apex)
	view.Close()
	if d.remaining > 0 {
		d.remaining--
		d.store.Must(record.Op{Kind: record.OpTouch, Owner: apex})
	}
	d.signed[c.ID] = true
	c.Pre = append(c.Pre, record.Precondition{Kind: record.PreSerialIs, Owner: apex, Serial: zone.Serial})
	return d.storeBackend.Do(ctx, caller, c)
}

// A change that requires signing the whole zone is repeated after concurrent changes, and applied
// only once if the client sends it again.
func TestWholeZoneSigningDuringConcurrentChanges(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		others int
		match  string
		status []int // for repetitions of the same request
	}{
		{"no concurrent change", 0, "", []int{200, 200}},
		{"two concurrent changes", 2, "", []int{200, 200}},
		{"continuous concurrent changes", 6, "", []int{503, 200, 200}}, // a request makes five attempts
		{"If-Match", 1, `"1"`, []int{412, 412}},
	} {
		st := storetest.New(t)
		st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
		s := New(Options{Door: &signingLimitBackend{&storeBackend{store: st}, tt.others, map[record.RequestID]bool{}}})
		for i, status := range tt.status {
			r := newRequest("POST", "/eider/v1/changes",
				`{"ops":[{"do":"add","name":"a.example.org.","type":"A","ttl":60,"records":["192.0.2.1"]}]}`)
			r.Header.Set("Idempotency-Key", "once")
			if tt.match != "" {
				r.Header.Set("If-Match", tt.match)
			}
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if w.Code != status || (status == http.StatusOK && !strings.Contains(w.Body.String(), `"OK"`)) {
				t.Errorf("%s: request %d: %d %s, want %d", tt.rule, i+1, w.Code, w.Body, status)
			}
		}
	}
}

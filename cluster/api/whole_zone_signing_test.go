package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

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

func (b *signingLimitBackend) Do(ctx context.Context, caller operator.Caller, c record.Change) (record.Result, error) {
	if b.signed[c.ID] {
		return b.storeBackend.Do(ctx, caller, c)
	}
	return record.Result{Status: record.Refused, Cause: record.CauseSignatures, Reason: "too many"}, nil
}

func (b *signingLimitBackend) DoWhole(
	ctx context.Context, caller operator.Caller, c record.Change, _ record.Result,
) (record.Result, error) {
	apex := record.MustName("example.org.")
	view := b.store.View()
	zone, _ := view.ZoneOf(apex)
	view.Close()
	if b.remaining > 0 {
		b.remaining--
		b.store.Must(record.Op{Kind: record.OpTouch, Owner: apex})
	}

	b.signed[c.ID] = true
	c.Pre = append(c.Pre, record.Precondition{Kind: record.PreSerialIs, Owner: apex, Serial: zone.Serial})
	return b.storeBackend.Do(ctx, caller, c)
}

// A change that requires signing the whole zone is repeated after concurrent changes, and applied
// only once if the client sends it again.
func TestWholeZoneSigningDuringConcurrentChanges(t *testing.T) {
	tests := []struct {
		rule   string
		others int
		match  string
		status []int // for repetitions of the same request
	}{
		{rule: "no concurrent change", others: 0, status: []int{200, 200}},
		{rule: "two concurrent changes", others: 2, status: []int{200, 200}},
		{rule: "continuous concurrent changes", others: 6, status: []int{503, 200, 200}}, // a request makes five attempts
		{rule: "If-Match", others: 1, match: `"1"`, status: []int{412, 412}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := storetest.New(t)
			st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
			s := New(Options{
				Door: &signingLimitBackend{
					storeBackend: &storeBackend{store: st},
					remaining:    tt.others,
					signed:       map[record.RequestID]bool{},
				},
			})

			for i, status := range tt.status {
				r := newRequest("POST", "/eider/v1/changes",
					`{"ops":[{"do":"add","name":"a.example.org.","type":"A","ttl":60,"records":["192.0.2.1"]}]}`)
				r.Header.Set("Idempotency-Key", "once")
				if tt.match != "" {
					r.Header.Set("If-Match", tt.match)
				}

				w := httptest.NewRecorder()
				s.ServeHTTP(w, r)

				assert.Equal(t, status, w.Code, "request %d", i+1)
				if status == http.StatusOK {
					assert.Contains(t, w.Body.String(), `"OK"`, "request %d", i+1)
				}
			}
		})
	}
}

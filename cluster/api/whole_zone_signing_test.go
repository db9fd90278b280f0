package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// signingLimitProposer rejects changes because they require too many signatures, so that the whole
// zone must be loaded. Other clients change the zone during the first loads.
type signingLimitProposer struct {
	store     *storetest.Store
	remaining int
	loaded    map[record.RequestID]bool // the store has a result for these IDs
}

func (p *signingLimitProposer) Propose(_ context.Context, changes []record.Change) (results []record.Result, _ error) {
	for _, c := range changes {
		results = append(results, p.apply(c))
	}
	return results, nil
}

func (p *signingLimitProposer) apply(c record.Change) record.Result {
	has := func(kind record.OpKind) bool {
		return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == kind })
	}

	switch {
	case has(record.OpAdd) && !p.loaded[c.ID]:
		return record.Result{Status: record.Refused, Cause: record.CauseSignatures, Reason: "too many"}
	case has(record.OpLoadCommit):
		p.loaded[c.ID] = true
		if p.remaining > 0 {
			p.remaining--
			p.store.Must(record.Op{Kind: record.OpTouch, Name: record.MustName("example.org.")})
		}
	}
	return p.store.Apply(c)[0]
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
			options := optionsOn(st)
			options.Proposer = &signingLimitProposer{store: st, remaining: tt.others, loaded: map[record.RequestID]bool{}}
			s := New(Options{Admin: newAdmin(t, options)})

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

package endpoint

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestOnlyUnconditionalRequestsAreBuiltAgain(t *testing.T) {
	const releasedAttempts = 17 // of 0.5.0, on which a request may be repeated
	tests := []struct {
		rule          string
		isConditional bool
		cause         record.Cause
		attempts      int
	}{
		{rule: "a changed RRset", isConditional: false, cause: record.CauseNXRRset, attempts: releasedAttempts},
		{rule: "a changed setting", isConditional: false, cause: record.CauseSetting, attempts: releasedAttempts},
		{rule: "a precondition of the client", isConditional: true, cause: record.CauseNXRRset, attempts: 1},
		{rule: "an existing zone", isConditional: false, cause: record.CauseExists, attempts: 1},
		{rule: "a missing zone", isConditional: false, cause: record.CauseNoZone, attempts: 1},
		{rule: "a guard", isConditional: false, cause: record.CauseGuard, attempts: 1},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := &Call{R: httptest.NewRequest(http.MethodPost, "/", nil), bodyHash: sha256.New()}
			ids := map[record.RequestID]bool{}

			err := c.Retry(tt.isConditional, func() error {
				ids[c.RequestID("key")] = true
				return RefusalError(record.Result{Status: record.Refused, Cause: tt.cause})
			})
			require.Error(t, err)
			assert.Len(t, ids, tt.attempts, "each attempt has its own ID")
		})
	}
}

func TestSameOpsAreProposedAgainOnlyForASerialOfTheNode(t *testing.T) {
	tests := []struct {
		rule     string
		pre      record.PreKind
		loads    int // in each attempt
		attempts int
	}{
		{rule: "a serial of the client or the handler", pre: record.PreSerialIs, loads: 1, attempts: 1},
		{rule: "an outdated undo", pre: record.PreNamesUnchanged, loads: 0, attempts: 1},
		{rule: "the load of an undo", pre: record.PreNamesUnchanged, loads: 1, attempts: maxWholeZoneAttempts},
		{rule: "stored refusals", pre: record.PreRRsetAbsent, loads: 0, attempts: 1 + maxRaces},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := &Call{}
			attempts := 0
			next := record.RequestID{1}
			change := record.Change{ID: next, Pre: []record.Precondition{{Kind: tt.pre}}, Ops: []record.Op{{Kind: record.OpAdd}}}

			_, _ = c.propose(change, operator.ChangeOptions{}, func(change record.Change) (record.Result, error) {
				assert.Equal(t, next, change.ID)
				assert.Len(t, change.Pre, 1)
				attempts++
				next = operator.NextRequestID(next)
				c.wholeZoneAttempts += tt.loads
				return record.Result{Status: record.Refused, Cause: record.CauseSerial}, nil
			})

			assert.Equal(t, tt.attempts, attempts)
		})
	}
}

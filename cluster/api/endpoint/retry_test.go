package endpoint

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestOnlyUnconditionalRequestsAreBuiltAgain(t *testing.T) {
	const releasedAttempts = 17 // of 0.5.0, on which a request may be repeated
	for _, tt := range []struct {
		rule          string
		isConditional bool
		cause         record.Cause
		attempts      int
	}{
		{"a changed RRset", false, record.CauseNXRRset, releasedAttempts},
		{"a changed setting", false, record.CauseSetting, releasedAttempts},
		{"a precondition of the client", true, record.CauseNXRRset, 1},
		{"an existing zone", false, record.CauseExists, 1},
		{"a missing zone", false, record.CauseNoZone, 1},
		{"a guard", false, record.CauseGuard, 1},
	} {
		c := &Call{R: httptest.NewRequest(http.MethodPost, "/", nil), bodyHash: sha256.New()}
		ids := map[record.RequestID]bool{}
		err := c.Retry(tt.isConditional, func() error {
			ids[c.RequestID("key")] = true
			return RefusalError(record.Result{Status: record.Refused, Cause: tt.cause})
		})
		if err == nil || len(ids) != tt.attempts {
			t.Errorf("%s: %d attempts with their own ID, want %d; error %v", tt.rule, len(ids), tt.attempts, err)
		}
	}
}

func TestSameOpsAreProposedAgainOnlyForASerialOfTheNode(t *testing.T) {
	for _, tt := range []struct {
		rule     string
		pre      record.PreKind
		loads    int // in each attempt
		attempts int
	}{
		{"a serial of the client or the handler", record.PreSerialIs, 1, 1},
		{"an outdated undo", record.PreNamesUnchanged, 0, 1},
		{"the load of an undo", record.PreNamesUnchanged, 1, maxWholeZoneAttempts},
		{"stored refusals", record.PreRRsetAbsent, 0, 1 + maxRaces},
	} {
		c := &Call{}
		attempts := 0
		next := record.RequestID{1}
		change := record.Change{ID: next, Pre: []record.Precondition{{Kind: tt.pre}}, Ops: []record.Op{{Kind: record.OpAdd}}}
		_, _ = c.propose(change, operator.ChangeOptions{}, func(change record.Change) (record.Result, error) {
			if change.ID != next || len(change.Pre) != 1 {
				t.Errorf("%s: attempt %d has the ID %x and the preconditions %v", tt.rule, attempts, change.ID, change.Pre)
			}
			attempts, next = attempts+1, operator.NextRequestID(next)
			c.wholeZoneAttempts += tt.loads
			return record.Result{Status: record.Refused, Cause: record.CauseSerial}, nil
		})
		if attempts != tt.attempts {
			t.Errorf("%s: %d attempts, want %d", tt.rule, attempts, tt.attempts)
		}
	}
}

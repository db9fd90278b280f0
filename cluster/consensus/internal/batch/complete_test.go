package batch

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Changes that do not fit into an entry return to the front of the queue in their order. A change
// that cannot be signed fails without affecting the others.
func TestRequeue(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	var proposals []*proposal
	for _, names := range []string{"ab", "cde", "f"} {
		p := &proposal{done: make(chan struct{})}
		for _, name := range names {
			p.changes = append(p.changes, []byte{byte(name)})
		}
		proposals = append(proposals, p)
		require.NoError(t, b.submit(p))
	}

	takeFirst := func(want string, n int) []entryPart {
		t.Helper()
		changes, parts := b.nextEntry()
		got := ""
		for _, c := range changes {
			got += string(c)
		}
		require.Equal(t, want, got)
		return b.requeue(parts, n)
	}

	ok := []record.Result{{Status: record.OK}, {Status: record.OK}, {Status: record.OK}}
	deliverResults(takeFirst("abcdef", 3), ok, 5, nil)
	require.Len(t, proposals[0].results, 2)
	require.Len(t, proposals[1].results, 1)
	require.False(t, proposals[1].inFlight)

	takeFirst("def", 0)
	b.refuseFirst(&record.Refusal{Cause: record.CauseRule, Reason: "too large"})
	takeFirst("ef", 0)
	b.refuseFirst(errors.New("no key"))

	outcome := proposals[1].outcome()
	require.Len(t, outcome.Results, 2)
	assert.Equal(t, "too large", outcome.Results[1].Reason)
	assert.Zero(t, outcome.Unsure)
	require.Error(t, outcome.Err)
	assert.EqualValues(t, 5, outcome.Index)

	deliverResults(takeFirst("f", 1), ok, 6, nil)
	outcome = proposals[2].outcome()
	assert.Len(t, outcome.Results, 1)
	assert.NoError(t, outcome.Err)
	assert.Zero(t, b.queuedBytes)
	assert.Zero(t, b.queuedChanges)
	assert.Empty(t, b.queue)
}

// A change that was not made because of missing signatures is retried. Later changes of the same
// entry may have been made.
func TestUnsignedChangesAreRetried(t *testing.T) {
	done := record.Result{Status: record.OK}
	undone := record.Result{Status: record.Refused, Cause: record.CauseSigning, Reason: "missing key"}
	tests := []struct {
		rule                string
		results             []record.Result
		wantResults, unsure int
	}{
		{rule: "no later change was made", results: []record.Result{done, undone, undone}, wantResults: 1, unsure: 0},
		{rule: "the last change was made", results: []record.Result{undone, undone, done}, wantResults: 0, unsure: 3},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := &proposal{changes: make([][]byte, 3), proposed: 3, inFlight: true, done: make(chan struct{})}

			deliverResults([]entryPart{{proposal: p, count: 3}}, tt.results, 7, nil)

			outcome := p.outcome()
			assert.Len(t, outcome.Results, tt.wantResults)
			assert.Equal(t, tt.unsure, outcome.Unsure)
			assert.ErrorIs(t, outcome.Err, ErrUnsigned)
			assert.ErrorContains(t, outcome.Err, "missing key")
		})
	}
}

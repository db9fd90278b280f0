package batch

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestAbandonedPendingChangesHaveAnUnknownOutcome(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	p := &proposal{
		changes: [][]byte{make([]byte, record.MaxEntry/2), make([]byte, record.MaxEntry/2), make([]byte, 10)},
		done:    make(chan struct{}),
	}
	require.NoError(t, b.submit(p))

	changes, parts := b.nextEntry()
	require.Len(t, changes, 1)
	require.Len(t, parts, 1)

	deliverResults(parts, []record.Result{{Status: record.OK}}, 9, nil)
	_, parts = b.nextEntry()
	require.Len(t, parts, 1, "second entry")
	require.Equal(t, 2, parts[0].count)

	outcome := p.abandon(context.DeadlineExceeded)

	assert.Equal(t, 3, outcome.Unsure)
	assert.Len(t, outcome.Results, 1)
	assert.Zero(t, b.queuedBytes)
	assert.EqualValues(t, 9, outcome.Index)
}

func TestAbandonedChangeOfAFailedEntryHasAnUnknownOutcome(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	failed := &proposal{changes: [][]byte{{1}}, done: make(chan struct{})}
	require.NoError(t, b.submit(failed))
	_, parts := b.nextEntry()
	deliverResults(parts, nil, 0, ErrUnknown)

	outcome := failed.abandon(context.Canceled)

	assert.Equal(t, 1, outcome.Unsure)
	assert.Zero(t, b.queuedBytes)
	assert.Zero(t, b.queuedChanges)
}

func TestAbandonedQueuedChangeIsNotProposed(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	queued := &proposal{changes: [][]byte{{1}}, done: make(chan struct{})}
	require.NoError(t, b.submit(queued))

	outcome := queued.abandon(context.DeadlineExceeded)

	assert.Zero(t, outcome.Unsure)
	changes, _ := b.nextEntry()
	assert.Empty(t, changes)
	assert.Zero(t, b.queuedBytes)
	assert.Zero(t, b.queuedChanges)
}

func TestQueueLimit(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	big := make([]byte, record.MaxChange)
	n := 0
	for ; n < maxQueueBytes/len(big)+2; n++ {
		if err := b.submit(&proposal{changes: [][]byte{big}, done: make(chan struct{})}); err != nil {
			require.ErrorIs(t, err, ErrBusy)
			break
		}
	}
	assert.Equal(t, maxQueueBytes/len(big), n, "queued %d changes of %d bytes", n, len(big))
	b.refuseAll(context.Canceled, new(pendingEntries))
}

// The times of entries increase, except when a clock that was ahead is corrected.
func TestNextEntryTime(t *testing.T) {
	const last = int64(1000 * time.Hour)
	for now, want := range map[int64]int64{last + 5: last + 5, last: last + 1, last - int64(time.Second): last + 1, 7: 7} {
		assert.Equal(t, want, nextEntryTime(last, now), "at %d", now)
	}
}

package batch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// submitChanges queues one change for each of the given number of callers.
func submitChanges(t *testing.T, b *Batcher, callers int) {
	t.Helper()
	for range callers {
		require.NoError(t, b.submit(&proposal{changes: [][]byte{{1}}, done: make(chan struct{})}))
	}
}

func TestGather(t *testing.T) {
	const took = time.Millisecond // duration of the previous entry
	for _, tt := range []struct {
		name        string
		callers     int // callers of the previous entry and the queue
		there, late int // callers that return before the wait, and 100 us after its start
		want        time.Duration
	}{
		{"a single caller never waits", 1, 0, 1, 0},
		{"a few callers never wait", minGatherCallers - 1, 0, minGatherCallers - 1, 0},
		{"all callers are present", 16, 16, 0, 0},
		{"most callers are present, the others return", 16, 14, 2, 100 * time.Microsecond},
		{"most callers are present, the others do not return", 16, 14, 1, took / remainingFraction},
		{"all callers return", 16, 5, 11, 100 * time.Microsecond},
		{"most callers return", 16, 5, 9, 100*time.Microsecond + took/remainingFraction},
		{"many more callers than required", 200, fullGatherCallers, 0, 0},
		{"too few callers return", 16, 5, 8, gatherFactor * took},
		{"no caller returns", 16, 0, 0, gatherFactor * took},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := New(t.Context(), [16]byte{}, 1, nil)
				submitChanges(t, b, tt.there)
				time.AfterFunc(100*time.Microsecond, func() { submitChanges(t, b, tt.late) })
				start := time.Now()
				b.gather(t.Context(), tt.callers, took)
				assert.Equal(t, tt.want, time.Since(start))
				b.nextEntry()
				select {
				case <-b.wake:
				default:
				}
				submitChanges(t, b, 1)
				assert.NotEmpty(t, b.wake, "after a wait, a single change does not wake the batcher")
			})
		})
	}
}

// If callers do not return, the total time of all waits remains a small fraction.
func TestGatherBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(t.Context(), [16]byte{}, 1, nil)
		const entries, slow = 10_000, 2 * time.Second // a slow disk or network
		start := time.Now()
		for range entries {
			b.gather(t.Context(), 16, slow)
		}
		most := maxGatherTime * (maxGatherFailures + entries>>maxGatherFailures)
		waited := time.Since(start)
		assert.NotZero(t, waited)
		assert.LessOrEqual(t, waited, most)
		submitChanges(t, b, 1)
		b.nextEntry()
		for b.mostCallersBackoff.skip > 0 {
			b.gather(t.Context(), 16, slow)
		}
		time.AfterFunc(time.Microsecond, func() { submitChanges(t, b, 16) })
		b.gather(t.Context(), 16, slow)
		assert.Zero(t, b.mostCallersBackoff.failures, "callers returned, but the backoff was not reset")
	})
}

// The same applies if most callers return, but the last few do not.
func TestGatherBackoffForRemainingCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(t.Context(), [16]byte{}, 1, nil)
		const entries, slow = 10_000, 2 * time.Second
		var waited time.Duration

		for range entries {
			submitChanges(t, b, 14)
			start := time.Now()
			b.gather(t.Context(), 16, slow)
			waited += time.Since(start)
			b.nextEntry()
		}

		limit := maxGatherTime * (maxGatherFailures + entries>>maxGatherFailures)
		assert.NotZero(t, waited)
		assert.LessOrEqual(t, waited, limit)

		// Once all callers return, the backoff ends.
		for b.lastCallersBackoff.skip > 0 {
			submitChanges(t, b, 14)
			b.gather(t.Context(), 16, slow)
			b.nextEntry()
		}

		time.AfterFunc(time.Microsecond, func() { submitChanges(t, b, 2) })
		submitChanges(t, b, 14)
		b.gather(t.Context(), 16, slow)
		assert.Zero(t, b.lastCallersBackoff.failures)
		assert.Zero(t, b.mostCallersBackoff.failures)
	})
}

func TestGatherIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(t.Context(), [16]byte{}, 1, nil)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Microsecond, cancel)
		start := time.Now()
		b.gather(ctx, 16, time.Second)
		assert.Equal(t, time.Microsecond, time.Since(start))
	})
}

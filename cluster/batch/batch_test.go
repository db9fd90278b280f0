package batch

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// A change that is abandoned while queued is certainly not made. The outcome of a pending one is
// unknown.
func TestAbandonedProposals(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	p := &proposal{
		changes: [][]byte{make([]byte, record.MaxEntry/2), make([]byte, record.MaxEntry/2), make([]byte, 10)},
		done:    make(chan struct{}),
	}
	if err := b.submit(p); err != nil {
		t.Fatal(err)
	}
	changes, parts := b.nextEntry()
	if len(changes) != 1 || len(parts) != 1 {
		t.Fatalf("the first entry has %d changes of %d proposals", len(changes), len(parts))
	}
	deliverResults(parts, []record.Result{{Status: record.OK}}, 9, nil)
	_, parts = b.nextEntry()
	if len(parts) != 1 || parts[0].count != 2 {
		t.Fatalf("second entry: %v", parts)
	}
	if o := p.abandon(context.DeadlineExceeded); o.Unsure != 3 || len(o.Results) != 1 || o.Index != 9 {
		t.Errorf("pending entry: %+v", o)
	}
	failed := &proposal{changes: [][]byte{{1}}, done: make(chan struct{})}
	if err := b.submit(failed); err != nil {
		t.Fatal(err)
	}
	_, parts = b.nextEntry()
	deliverResults(parts, nil, 0, ErrUnknown)
	if o := failed.abandon(context.Canceled); o.Unsure != 1 {
		t.Errorf("entry with an unknown outcome: %+v", o)
	}
	queued := &proposal{changes: [][]byte{{1}}, done: make(chan struct{})}
	if err := b.submit(queued); err != nil {
		t.Fatal(err)
	}
	if o := queued.abandon(context.DeadlineExceeded); o.Unsure != 0 {
		t.Errorf("queued change: %+v", o)
	}
	if changes, _ := b.nextEntry(); len(changes) != 0 {
		t.Error("an abandoned change was proposed")
	}
	if b.queuedBytes != 0 || b.queuedChanges != 0 {
		t.Errorf("the empty queue has %d bytes, %d changes", b.queuedBytes, b.queuedChanges)
	}
}

func TestQueueLimit(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	big := make([]byte, record.MaxChange)
	n := 0
	for ; n < maxQueueBytes/len(big)+2; n++ {
		if err := b.submit(&proposal{changes: [][]byte{big}, done: make(chan struct{})}); err != nil {
			if !errors.Is(err, ErrBusy) {
				t.Fatal(err)
			}
			break
		}
	}
	if n != maxQueueBytes/len(big) {
		t.Errorf("queued %d changes of %d bytes", n, len(big))
	}
	b.refuseAll(context.Canceled, new(pendingEntries))
}

// The times of entries increase, except when a clock that was ahead is corrected.
func TestNextEntryTime(t *testing.T) {
	const last = int64(1000 * time.Hour)
	for now, want := range map[int64]int64{last + 5: last + 5, last: last + 1, last - int64(time.Second): last + 1, 7: 7} {
		if got := nextEntryTime(last, now); got != want {
			t.Errorf("at %d: got %d, want %d", now, got, want)
		}
	}
}

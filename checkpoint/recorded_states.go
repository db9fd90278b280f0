package checkpoint

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

// Nodes compare their data at one log index, but apply entries at different times and in different
// batches. So each node first starts to keep its states, and reports its index. The leader then
// chooses the highest of these, which every node has kept or has yet to reach.

const (
	// maxRecordedEntries limits the memory of a recording.
	maxRecordedEntries = 256
	// recordingTimeout ends a recording whose leader has failed.
	recordingTimeout = 30 * time.Second
)

// recording holds the states after the entries from first to last.
type recording struct {
	first, last uint64
	states      map[uint64]record.FrozenState
}

// covers reports whether the state after one of the entries is needed. r may be nil.
func (r *recording) covers(logs []*raft.Log) bool {
	if r == nil || len(logs) == 0 {
		return false
	}
	return logs[len(logs)-1].Index >= r.first && logs[0].Index <= r.last
}

// RecordStates keeps the states at first and at the following indexes, until TakeState. It returns
// the range of indexes for which this succeeds, which is empty if the node is far ahead.
func (f *FSM) RecordStates(ctx context.Context, first uint64) (from, to uint64, err error) {
	if err := f.applying.lockWithin(ctx); err != nil {
		return 0, 0, err
	}
	defer f.applying.unlock()

	r := &recording{first: first, last: first + maxRecordedEntries, states: map[uint64]record.FrozenState{}}
	f.recording.Store(r)
	time.AfterFunc(recordingTimeout, func() {
		if f.recording.CompareAndSwap(r, nil) {
			f.log.Debug("abandoned a comparison of data")
		}
	})

	f.recordState(r)
	return max(first, f.store.Applied()), r.last, nil
}

// TakeState returns the state at an index that has been applied, and ends the recording.
func (f *FSM) TakeState(ctx context.Context, index uint64) (record.FrozenState, error) {
	if err := f.applying.lockWithin(ctx); err != nil {
		return nil, err
	}
	defer f.applying.unlock()

	if r := f.recording.Swap(nil); r != nil {
		defer clear(r.states) // the timer still refers to r
		if state := r.states[index]; state != nil {
			return state, nil
		}
	}
	return nil, fmt.Errorf("the state at index %d was not kept", index)
}

// applyRecorded applies entries one at a time, and keeps the states. The caller holds f.applying.
func (f *FSM) applyRecorded(r *recording, logs []*raft.Log) (responses []any) {
	for i := range logs {
		responses = append(responses, f.applyEntries(logs[i:i+1])...)
		f.recordState(r)
	}
	return responses
}

func (f *FSM) recordState(r *recording) {
	if index := f.store.Applied(); index >= r.first && index <= r.last {
		r.states[index] = f.store.Freeze()
	}
}

// applyLock is a mutex for which a caller can stop waiting, since its holder may wait for a disk.
type applyLock chan struct{}

func (l applyLock) lock()   { l <- struct{}{} }
func (l applyLock) unlock() { <-l }

func (l applyLock) lockWithin(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

package consensus

import (
	"bytes"
	"container/heap"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/replication"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// fsm connects Raft with the state machine. It writes the commit hint and wakes goroutines that
// wait for an index. Raft calls it from one goroutine.
//
// The *commit hint* is a small file with the index up to which this node has applied entries. Raft does not
// store its commit index. With the hint, a node restores its state at a start without a leader (replay).
type fsm struct {
	sm          StateMachine
	hint        *raftlog.Hint
	snaps       raft.SnapshotStore
	log         *slog.Logger
	onApplyStop func(error) // called when the state machine stops applying entries
	waiters     indexWaiters
	// activity is that of the node.
	activity *scheduling.Activity
	// onInstall is called after a snapshot of another node was installed. It must be set before
	// Raft starts.
	onInstall func(index uint64) error
	// onCommit is called with the last entry of each batch before it is applied. It must be set
	// before Raft starts.
	onCommit func(index, term uint64)
	// onApplied is called after each batch and snapshot, to notice revoked certificates. It may be nil, and is
	// set before Raft starts.
	onApplied func()
	// onProgress is called at the same times, to end a catch-up. It may be nil, and is set before the replay.
	onProgress func()

	// configIndex is the index of the latest configuration applied. Raft's
	// GetConfiguration().Index() always returns 0 in version 1.7.3, which silently disables its
	// compare-and-set.
	configIndex atomic.Uint64
	// configEntry is the latest configuration applied from the log, or nil. A snapshot may be newer.
	configEntry atomic.Pointer[raft.Log]

	// votelessAt is configIndex+1 at the time when a leader reported that this node is a non-voter, and
	// otherwise 0. The local configuration may be older, and still list the node as a voter. The report
	// expires with the next configuration that is applied.
	votelessAt atomic.Uint64
}

// setHasVote records whether the leader counts the vote of this node.
func (f *fsm) setHasVote(votes bool) {
	if votes {
		f.votelessAt.Store(0)
	} else {
		f.votelessAt.Store(f.configIndex.Load() + 1)
	}
}

// isVoteless reports whether the leader has declared this node a non-voter since the latest
// configuration.
func (f *fsm) isVoteless() bool { return f.votelessAt.Load() == f.configIndex.Load()+1 }

func (f *fsm) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch writes the commit hint before it applies the entries, since they are committed.
// Otherwise, a process that is killed in between would return to an older state than it has shown.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	last := logs[len(logs)-1]
	if f.onCommit != nil {
		f.onCommit(last.Index, last.Term) // lets followers apply the entries at the same time as this node
	}

	_ = f.hint.Write(last.Index)     // diskErrors reports it
	answers := f.sm.ApplyBatch(logs) //chaos:apply-before
	applied := f.sm.Applied()

	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			f.configIndex.Store(max(f.configIndex.Load(), l.Index))
			f.configEntry.Store(&raft.Log{Index: l.Index, Data: bytes.Clone(l.Data)})
		}
	}

	f.notifyApplied()
	if applied < last.Index {
		f.onApplyStop(fmt.Errorf("the state machine stopped at index %d, before entry %d", applied, last.Index))
	}
	f.waiters.publish(applied) //chaos:apply-after
	f.activity.Record()
	return answers
}

func (f *fsm) notifyApplied() {
	if f.onApplied != nil {
		f.onApplied()
	}
	if f.onProgress != nil {
		f.onProgress()
	}
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	s, err := f.sm.Snapshot()
	if err != nil {
		return nil, err
	}
	return replication.LocalSnapshot{FSMSnapshot: s}, nil
}

func (f *fsm) Restore(r io.ReadCloser) error {
	err := f.sm.Restore(r)
	f.loadConfigIndex()
	f.notifyApplied()
	f.waiters.publish(f.sm.Applied())

	if latest := newestSnapshot(f.snaps); err == nil && latest != nil && f.onInstall != nil {
		err = f.onInstall(latest.Index)
	}
	return err
}

// loadConfigIndex sets configIndex from the latest snapshot.
func (f *fsm) loadConfigIndex() {
	if latest := newestSnapshot(f.snaps); latest != nil {
		f.configIndex.Store(max(f.configIndex.Load(), latest.ConfigurationIndex))
	}
}

// replay applies the entries of the local log that this node had applied before it stopped. Raft
// would apply them only after a leader is elected. It stops at last or at a gap in the log, which
// remains when a snapshot beyond its end was installed. It returns the number of applied entries.
func (f *fsm) replay(logs raft.LogStore, last uint64, batchSize int) (applied int) {
	next := f.sm.Applied() + 1
	end := min(f.hint.Read(), last)
	if latest := newestSnapshot(f.snaps); latest != nil {
		next = max(next, latest.Index+1) // the log may start after the snapshot
	}

	for hasGap := false; next <= end && !hasGap; {
		var entries []*raft.Log
		for ; next <= end && len(entries) < batchSize; next++ {
			e := new(raft.Log)
			if err := logs.GetLog(next, e); err != nil {
				f.log.Warn("replay of the log stopped early", slog.Uint64("index", next), slog.Any("err", err))
				hasGap = true
				break
			}
			if raftlog.Applies(e) {
				entries = append(entries, e)
			}
		}

		if len(entries) > 0 {
			f.ApplyBatch(entries)
			applied += len(entries)
		}
	}
	return applied
}

// indexWaiters wakes goroutines that wait until an index is applied.
type indexWaiters struct {
	applied atomic.Uint64
	mu      sync.Mutex
	list    waiterHeap
}

type waiter struct {
	index     uint64
	heapIndex int // position in the heap; -1: woken
	done      chan struct{}
}

// publish records that all entries up to index are applied, and wakes their waiters. The index never decreases.
func (w *indexWaiters) publish(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index <= w.applied.Load() {
		return
	}

	w.applied.Store(index)
	for len(w.list) > 0 && w.list[0].index <= index {
		next := heap.Pop(&w.list).(*waiter)
		close(next.done)
	}
}

// wait returns nil when index is applied.
func (w *indexWaiters) wait(ctx context.Context, index uint64, stop <-chan struct{}) error {
	if w.applied.Load() >= index {
		return nil
	}

	w.mu.Lock()
	if w.applied.Load() >= index {
		w.mu.Unlock()
		return nil
	}

	self := &waiter{index: index, done: make(chan struct{})}
	heap.Push(&w.list, self)
	w.mu.Unlock()

	var err error
	select {
	case <-self.done:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-stop:
		err = ErrStopped
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if self.heapIndex < 0 { // publish has woken it in the meantime
		return nil
	}
	heap.Remove(&w.list, self.heapIndex)
	return err
}

type waiterHeap []*waiter

func (h waiterHeap) Len() int { return len(h) }

func (h waiterHeap) Less(i, j int) bool { return h[i].index < h[j].index }

func (h waiterHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex = i
	h[j].heapIndex = j
}

func (h *waiterHeap) Push(x any) {
	w := x.(*waiter)
	w.heapIndex = len(*h)
	*h = append(*h, w)
}

func (h *waiterHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	last.heapIndex = -1
	return last
}

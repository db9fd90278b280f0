package consensus

import (
	"errors"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
)

// observedLog is the log as Raft uses it.
type observedLog struct {
	*raftlog.Store
	instance     *raftInstance
	lastSkipped  atomic.Uint64 // damaged entry that was logged last
	isInstalling atomic.Bool   // a snapshot was installed after the last append
}

// onInstall is called when a snapshot was installed, before Raft removes the entries that it replaces.
func (l *observedLog) onInstall(index uint64) error {
	l.isInstalling.Store(true)
	l.instance.stream.Furthest.Reset()
	if terms := l.instance.guard.offered.Swap(nil); terms != nil {
		l.KeepTerms(terms.UpTo(index)) // for the snapshots that this node sends
	}
	return l.DropStale(index)
}

func (l *observedLog) StoreLogs(entries []*raft.Log) error {
	defer l.instance.latencies.recordSync(time.Now())
	l.isInstalling.Store(false)
	l.instance.stream.Furthest.Reset()
	return l.Store.StoreLogs(entries)
}

// GetLog never returns a damaged entry. If a snapshot can replace it, it is not found. Otherwise,
// GetLog ends the calling goroutine of Raft, and the supervisor opens the log again: Raft would panic
// after an error, and must not apply anything after the entry.
func (l *observedLog) GetLog(index uint64, e *raft.Log) error {
	r := l.instance
	err := l.ReadEntry(index, e)
	if !errors.Is(err, raftlog.ErrEntryDamaged) {
		return err
	}
	if r.state.running.Load() != r || index > min(r.durable(), r.raft.AppliedIndex()) { // r.raft may not be set yet
		r.failLog(err)
		runtime.Goexit()
	}
	if l.lastSkipped.Swap(index) != index {
		r.log.Error("damaged entry in the log; nodes that lack it receive a snapshot", slog.Any("err", err))
	}
	return raft.ErrLogNotFound
}

// newRaft calls raft.NewRaft on a goroutine that GetLog may end.
func (l *observedLog) newRaft(c *raft.Config, snaps raft.SnapshotStore) (started *raft.Raft, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		started, err = raft.NewRaft(c, l.instance.fsm, l, voteStore{l.Store, l.instance.resources}, snaps, l.instance.trans)
	}()
	<-done
	if started == nil && err == nil {
		err = <-l.Failed
	}
	return started, err
}

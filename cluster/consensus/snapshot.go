package consensus

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
)

const (
	// snapshotRetry is the pause after a failed snapshot.
	snapshotRetry = 5 * time.Second
	// snapshotCheckInterval is the interval at which runSnapshots checks its triggers.
	snapshotCheckInterval = 500 * time.Millisecond
)

// newestSnapshot returns the newest snapshot of a store, or nil if there is none.
func newestSnapshot(store raft.SnapshotStore) *raft.SnapshotMeta {
	list, err := store.List()
	if err != nil || len(list) == 0 {
		return nil
	}
	return list[0]
}

// runSnapshots takes a snapshot when the log has grown enough since the last one.
func (r *raftInstance) runSnapshots() {
	var retryAt time.Time
	disputed := r.lastDisputedEntry()

	tick := r.activity.NewTicker(min(snapshotCheckInterval, r.tuning.Poll))
	defer tick.Stop()
	job := r.jobs.Add("compacting the log") // works on each node
	defer job.End()

	for tick.Wait(r.ctx) {
		job.Step()
		durable := r.snapshotIndex()
		last := max(r.applied(), r.raft.AppliedIndex()) // the state machine does not see all entries

		r.trimLog(durable)
		if disputed > 0 && r.dropDisputedEntries(disputed, durable) {
			disputed = 0
		}

		// Without new entries, the age for SnapshotAge starts again.
		if last <= durable {
			r.oldestEntry.Store(time.Now().UnixNano())
			continue
		}
		if !r.isSnapshotDue(last-durable) || time.Now().Before(retryAt) {
			continue
		}

		if err := r.takeSnapshot(r.ctx); err != nil {
			r.log.Warn("failed to take a snapshot", slog.Any("err", err))
			retryAt = time.Now().Add(snapshotRetry)
		}
	}
}

// isSnapshotDue reports whether the entries since the last snapshot have reached a limit of number, size or age.
func (r *raftInstance) isSnapshotDue(entries uint64) bool {
	t := r.tuning
	age := time.Since(time.Unix(0, r.oldestEntry.Load()))
	return entries >= t.SnapshotEntries || r.logs.Bytes.Load() >= t.SnapshotBytes || age >= t.SnapshotAge
}

// trimLog removes entries that the checkpoint includes once all live nodes have caught up. Raft
// itself would only do so at the next snapshot.
func (r *raftInstance) trimLog(durable uint64) {
	last := r.raft.LastIndex()
	trailing := r.tuning.TrailingEntries
	if last <= trailing {
		return
	}

	to := min(durable, last-trailing, r.raft.AppliedIndex()) // after a start, Raft reads entries again that this node has already applied
	// Trim does nothing until enough entries can be removed at once.
	if err := r.logs.Trim(to, trailing/2); err != nil {
		r.log.Warn("failed to trim the log", slog.Any("err", err))
	}
}

// takeSnapshot writes a checkpoint through Raft, which then removes the entries that it includes.
func (r *raftInstance) takeSnapshot(ctx context.Context) error {
	bytes := r.logs.Bytes.Load()
	err := batch.Await(ctx, r.raft.Snapshot()) // may wait for a snapshot in progress
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}

	r.logs.Bytes.Add(-bytes)
	r.oldestEntry.Store(time.Now().UnixNano())
	return nil
}

package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/disk"
)

// replayBatch is the number of entries that a repair applies at a time.
const replayBatch = 64

// Repair replaces the store by a state that another node has exported, whose checksum must be sum.
// That state is older than this node's, so Repair first applies the later entries of logs to it:
// queries never see an earlier version. keep is called with the path of the old file just before it is
// replaced. After an error of keep or before it, the store is unchanged.
func (f *FSM) Repair(ctx context.Context, from io.Reader, sum uint64, logs raft.LogStore, keep func(path string) error) error {
	path := f.receivedPath(receivedPrefix + "repair")
	defer func() { _ = disk.RemoveIfThere(f.options.Disk, path) }() // otherwise the next start removes it
	if err := f.receiveVerified(path, from, sum); err != nil {
		return err
	}

	replacement, err := store.Open(path, store.Options{Disk: f.options.Disk, LowMemory: true})
	if err != nil {
		return err
	}
	defer replacement.Close()
	if err := replacement.Load(ctx); err != nil {
		return err
	}

	// The first replay runs without locks, so that new entries wait only for the second one.
	if err := f.replay(ctx, replacement, logs); err != nil {
		return err
	}

	if err := f.applying.lockWithin(ctx); err != nil {
		return err
	}
	defer f.applying.unlock()
	_ = f.writeCheckpoint(store.LogPosition{}) // completes the old file, unless that is damaged

	// With both locks, neither the state nor its file advances. The replacement thus reaches the
	// position of the old file, up to which Raft may have trimmed the log.
	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	if err := f.replay(ctx, replacement, logs); err != nil {
		return err
	}

	// The wrong data may have changed the results of entries that this node has already reported. A
	// repair would hide that.
	if !f.hasSameResults(replacement) {
		return errors.New("later entries have other results with the data of the majority")
	}

	if err := replacement.Close(); err != nil {
		return err
	}
	if err := keep(f.store.Path()); err != nil {
		return err
	}
	return f.replaceStore(path)
}

// receiveVerified writes an exported state to path, and checks that it is intact and has this checksum.
func (f *FSM) receiveVerified(path string, from io.Reader, sum uint64) error {
	if err := f.writeFile(path, from); err != nil {
		return fmt.Errorf("receive the data of the leader: %w", err)
	}

	meta, err := f.store.Verify(path)
	if err != nil {
		return err
	}
	if meta.Sum != sum {
		return errors.New("the data that the leader sent differs from that of the majority")
	}
	return nil
}

// hasSameResults reports whether the hash chain of another store ends at the same index as that of
// this node, and agrees with it.
func (f *FSM) hasSameResults(other *store.Store) bool {
	own := f.Chain()
	replayed := other.Current().Chain
	agreement, _ := own.Compare(&replayed)
	return agreement == record.Agree && own.Index == replayed.Index
}

// writeFile creates or overwrites the file at path with everything in from. It does not sync it.
func (f *FSM) writeFile(path string, from io.Reader) error {
	file, err := f.options.Disk.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, from)
	return errors.Join(err, file.Close())
}

// replay brings another store and its file to the log position of this one.
func (f *FSM) replay(ctx context.Context, to *store.Store, logs raft.LogStore) error {
	target := f.store.Current()

	// applyEntries needs none of the channels and goroutines that New would create.
	replayer := &FSM{store: to, log: slog.New(slog.DiscardHandler)}
	for first := to.Current().Index + 1; first <= target.Index; first += replayBatch {
		entries, err := readLog(logs, first, min(first+replayBatch-1, target.Index))
		if err != nil {
			return err
		}

		replayer.applyEntries(entries)
		if err := errors.Join(replayer.Halted(), ctx.Err()); err != nil {
			return err
		}
	}

	return to.Checkpoint(store.LogPosition{Index: target.Index, Term: target.Term, ConfigIndex: target.ConfigIndex, Config: target.Config})
}

// readLog returns the entries from first to last, inclusive.
func readLog(logs raft.LogStore, first, last uint64) ([]*raft.Log, error) {
	var entries []*raft.Log
	for index := first; index <= last; index++ {
		entry := new(raft.Log)
		if err := logs.GetLog(index, entry); err != nil {
			return nil, fmt.Errorf("read log entry %d: %w", index, err)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

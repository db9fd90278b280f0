package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// Three things tie a log to the identity of its node, so that a lost or outdated log is noticed:
//
//   - The *log ID* is random, and stored in both. An empty log has none (adopt).
//   - The *start mark* is drawn at each start, and stored in both. It differs if one is an older copy (markStart).
//   - The log must continue the checkpoint without a gap (preflight).
//
// If a file is absent, foreign or outdated, a volume may only be mounted late. The node then *holds* its files:
// it changes nothing until a leader has admitted it with a new incarnation (endHold).

// errLogMismatch means that there is a gap or a damaged entry between the checkpoint and the log.
// Raft would panic or silently skip entries.
var errLogMismatch = errors.New("the log does not match the checkpoint")

// logFiles decides whether the log on disk can be trusted, and replaces it otherwise. A replaced
// log always means a new incarnation: with the old one, the node could vote twice in a term, or
// elect a leader that lacks a committed entry.
//
// A method that takes and returns an instance may close it; the caller continues with the result. While
// the node holds its files (datadir.Inspection.Held), the instance has no log.
type logFiles struct {
	*resources
	state     *nodeState
	addresses *addressBook

	openLog    func() (*raftInstance, error)
	withoutLog func() *raftInstance
}

func (l *logFiles) openUnlessHeld() (*raftInstance, error) {
	if l.inspection.Held() != nil {
		return l.withoutLog(), nil
	}
	return l.openLog()
}

// endHold replaces the held files by a new log and identity, after a leader has admitted the node. After an
// error, it returns r, and must be repeated.
func (l *logFiles) endHold(r *raftInstance) (*raftInstance, error) {
	if r.logs != nil {
		return r, nil
	}

	moved, err := l.inspection.LeaveBehind(l.log)
	l.state.addQuarantined(moved...)
	if err != nil {
		return r, err
	}

	l.log.Warn("log lost: rejoining the cluster", slog.Uint64("index", l.fsm.sm.Applied()))
	next, err := l.openLog()
	if err == nil {
		next, err = l.beginLog(next)
	}
	if err != nil {
		return r, err
	}
	return next, nil
}

// ensureUsable checks that Raft can run with the log and the checkpoint. If they do not match,
// probably because the checkpoint is an older one, it gives up the log. Since the votes
// are lost with the log, the node must be readmitted with a new incarnation. In the meantime, it
// answers from the checkpoint. The only node of a cluster keeps its files and gets an error with
// instructions. If the returned instance is nil, the node cannot continue. Raft must not be
// running.
func (l *logFiles) ensureUsable(r *raftInstance) (*raftInstance, error) {
	if r.logs == nil {
		return r, nil
	}

	err := l.preflight(r.logs)
	if err == nil || !errors.Is(err, errLogMismatch) {
		return r, err
	}
	if l.addresses.isAlone() {
		return r, fmt.Errorf("%w; this is the only node of its cluster, so no other node can replace the lost entries: "+
			"stop it and move %s away to continue from the checkpoint; %s",
			err, raftlog.File, datadir.RestoreAdvice)
	}

	if closeErr := r.close(); closeErr != nil {
		l.log.Warn("failed to close the log", slog.Any("err", closeErr))
	}
	if err := l.giveUp(err); err != nil {
		return nil, err
	}

	if r, err = l.reopen(); err != nil || r.logs == nil {
		return r, err
	}
	return r, l.preflight(r.logs)
}

// replaceDamaged replaces a log that turned out to be damaged when it was opened. After a clean
// shutdown, Inspect does not read the whole log. r and err are the results of openLog.
func (l *logFiles) replaceDamaged(r *raftInstance, err error) (*raftInstance, error) {
	if !errors.Is(err, segments.ErrDamaged) && !errors.Is(err, boltfile.ErrDamaged) {
		return r, err
	}
	if l.addresses.isAlone() {
		return nil, fmt.Errorf("%w: %w; this is the only node of its cluster, so no other node can replace the log; "+
			"move %s away to continue from the checkpoint without later changes; %s",
			ErrDamaged, err, raftlog.File, datadir.RestoreAdvice)
	}

	if err := l.quarantine(datadir.Quarantine, err); err != nil {
		return nil, err
	}
	return l.openLog()
}

// saveBeforeDamage writes a checkpoint if Raft has failed at a damaged entry. If the node has applied
// that entry, it then only loses the beginning of its log, and keeps its vote.
func (l *logFiles) saveBeforeDamage(failure error) {
	if sm, ok := l.fsm.sm.(interface{ Checkpoint() error }); ok && errors.Is(failure, raftlog.ErrEntryDamaged) {
		_ = sm.Checkpoint() // the status reports it
	}
}

// reopen opens the log after a failed write, or a new one after it was moved to quarantine. A
// failing disk may also have damaged the log.
func (l *logFiles) reopen() (*raftInstance, error) {
	if err := l.discardLost(); err != nil {
		return nil, err
	}

	r, err := l.openUnlessHeld()
	if err != nil || r.logs == nil {
		return r, err
	}

	// Raft needs a writable log; otherwise it would fail again, possibly after a vote that it could
	// not store.
	if _, hasID := r.logs.ID(); hasID {
		mark := l.identity.Get().StartMark
		if err := r.logs.Mark(mark, mark); err != nil {
			return nil, errors.Join(fmt.Errorf("the log is not writable: %w", err), r.close())
		}
		return r, nil
	}
	return l.beginLog(r)
}

// beginLog assigns an empty log to a new incarnation of this node.
func (l *logFiles) beginLog(r *raftInstance) (*raftInstance, error) {
	logID, err := l.adopt(r.logs, l.fsm.sm)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	l.fsm.hint.Begin(logID)
	return l.markStart(r)
}

// markStart stores a random ID of this start in the log and then in identity.json. If one of them
// is restored from an older copy, the next start detects it; votes would be lost. If a write fails,
// the node starts without the mark. It reopens the log, as after any failed write.
func (l *logFiles) markStart(r *raftInstance) (*raftInstance, error) {
	err := l.writeStartMark(r.logs)
	if err == nil {
		return r, nil
	}

	l.log.Warn("failed to store the start mark in the log", slog.Any("err", err))
	if err := r.close(); err != nil {
		l.log.Warn("failed to close the log", slog.Any("err", err))
	}
	return l.openLog()
}

// writeStartMark returns an error only if a write to the log has failed.
func (l *logFiles) writeStartMark(logs *raftlog.Store) error {
	logErr, identityErr := renewStartMark(logs, l.identity, func(i *datadir.Identity) {
		i.RaftDir = datadir.SeparateLogDir(l.dir, l.raftDir)
		i.Addresses = withAddress(i.Addresses, l.self.RaftLoc)
	})
	if identityErr != nil {
		l.log.Warn("failed to store the start mark", slog.String("file", datadir.IdentityFile), slog.Any("err", identityErr))
	}
	return logErr
}

// renewStartMark stores a new start mark in both files, and makes a change in the same write of the identity.
func renewStartMark(logs *raftlog.Store, identity *datadir.IdentityStore, change func(*datadir.Identity)) (logErr, identityErr error) {
	// The two files cannot be written atomically. The log therefore accepts both marks until the
	// identity has the new one, and a crash between the writes is not mistaken for a restored copy.
	mark := datadir.NewToken()
	if err := logs.Mark(mark, identity.Get().StartMark); err != nil {
		return err, nil
	}

	err := identity.Change(func(i *datadir.Identity) {
		i.StartMark = mark
		change(i)
	})
	if err != nil {
		return nil, err
	}

	return logs.Mark(mark, mark), nil // the previous mark is no longer valid
}

// adopt assigns the log to this identity, and returns the ID of the log. If the log is not the known one,
// its terms and votes were lost, and the node must be readmitted as if its disk were new.
func (l *logFiles) adopt(logs *raftlog.Store, sm StateMachine) (datadir.Token, error) {
	if err := l.inspection.CheckDirectories(); err != nil {
		return datadir.Token{}, err
	}

	id := l.identity.Get()
	logID, hasID := logs.ID()
	if hasID && logID == id.LogID {
		last, err := logs.LastIndex()
		if err == nil && last == bootstrapIndex && !id.Admitted {
			err = l.identity.Change(func(i *datadir.Identity) { i.Admitted = true }) // the bootstrap was interrupted
		}
		return logID, err
	}

	last, err := logs.LastIndex()
	if err != nil {
		return logID, fmt.Errorf("read the log in %s: %w", l.raftDir, err)
	}
	hadOtherLog := id.LogID != (datadir.Token{})
	if last > 0 || (hasID && hadOtherLog) {
		return logID, fmt.Errorf("%w: the log in %s does not match %s of this node; move it away to let this node rejoin",
			ErrForeign, l.raftDir, datadir.IdentityFile)
	}

	if !hasID {
		logID = datadir.NewToken()
		if err := logs.SetID(logID); err != nil {
			return logID, fmt.Errorf("store the ID of the log: %w", err)
		}
	}
	if l.inspection.Held() != nil {
		return logID, l.inspection.StoreIdentity(l.identity, logID)
	}
	if !hadOtherLog {
		return logID, l.identity.Change(func(i *datadir.Identity) { i.LogID = logID })
	}

	// One write stores the new log ID and the new incarnation, so that no crash pairs an empty log
	// with the old incarnation.
	l.log.Warn("log lost: rejoining the cluster", slog.Uint64("index", sm.Applied()))
	return logID, l.identity.Change(func(i *datadir.Identity) {
		i.LogID = logID
		i.LostLogID = id.LogID
		i.Incarnation = datadir.NewToken()
		i.Admitted = false
		i.AdmittedAt = 0
	})
}

// preflight returns an error if entries are missing between the applied state and the log. Raft
// would panic or silently skip them. It also removes a log that ends before the checkpoint, and damaged
// entries that the checkpoint includes.
func (l *logFiles) preflight(logs *raftlog.Store) error {
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	// The log must not have lost its end: it has to reach the index in the commit hint.
	if err := logs.Short(l.fsm.hint.StoredIndex(), last, l.snapshotIndex()); err != nil {
		return fmt.Errorf("%w: %w", errLogMismatch, err)
	}

	if err := logs.DropStale(l.snapshotIndex()); err != nil {
		return fmt.Errorf("remove a log that ends before the checkpoint: %w", err)
	}
	if err := logs.DropDamaged(l.snapshotIndex()); err != nil {
		l.log.Warn("failed to remove damaged entries that the checkpoint includes; they cannot be sent to other nodes",
			slog.Any("err", err))
	}

	first, err := logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	durable := l.snapshotIndex()
	if first > durable+1 {
		return fmt.Errorf("%w: %s", errLogMismatch, datadir.MissingEntries(durable, first))
	}

	switch missing, err := logs.Gap(durable); {
	case err != nil:
		return fmt.Errorf("%w: read the log: %w", errLogMismatch, err)
	case missing != 0:
		return fmt.Errorf("%w: the checkpoint ends at index %d, and entry %d is missing in the log", errLogMismatch, durable, missing)
	}
	return nil
}

// giveUp replaces the closed log of a node. If a leader must readmit the node, only a damaged log is
// moved away before that.
func (l *logFiles) giveUp(reason error) error {
	if l.addresses.isAlone() || !l.identity.Get().Admitted {
		return l.quarantine(datadir.QuarantineFor(reason), reason)
	}
	list, err := l.inspection.GiveUpLog(l.identity, reason, l.log)
	l.state.addQuarantined(list...)
	return err
}

// quarantine moves the log of this node to quarantine and adds it to the status.
func (l *logFiles) quarantine(quarantine datadir.QuarantineFunc, reason error) error {
	if err := l.inspection.CheckDirectories(); err != nil {
		return err
	}

	list, err := datadir.QuarantineLog(quarantine, l.raftDir, reason, l.log)
	l.state.addQuarantined(list...)
	if err != nil {
		return fmt.Errorf("quarantine the log: %w", err)
	}
	return nil
}

// freeSpace removes quarantined files from both directories of this node if the disk is full.
func (l *logFiles) freeSpace(failed error) {
	datadir.FreeQuarantineSpace(l.dir, failed, l.log)
	if l.raftDir != l.dir {
		datadir.FreeQuarantineSpace(l.raftDir, failed, l.log)
	}
}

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

// StoreLogs appends entries and measures the duration. The message that carried them is complete, so the
// progress of the next one counts from its beginning (progress.Furthest).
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

	if !r.isRunning() || index > min(r.snapshotIndex(), r.raft.AppliedIndex()) {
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
	r := l.instance
	votes := &voteStore{stable: l.Store, checkVote: r.checkVote}

	done := make(chan struct{})
	go func() {
		defer close(done)
		started, err = raft.NewRaft(c, r.fsm, l, votes, snaps, r.transport)
	}()
	<-done
	if started == nil && err == nil {
		err = <-l.Failed
	}
	return started, err
}

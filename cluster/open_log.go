package cluster

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/cluster/raftlog/segments"
	"github.com/eider-dns/eider/store/boltfile"
)

// errLogMismatch means that there is a gap or a damaged entry between the checkpoint and the log.
// Raft would panic or silently skip entries.
var errLogMismatch = errors.New("the log does not match the checkpoint")

// ensureLogUsable checks that Raft can run with the log and the checkpoint. If they do not match,
// probably because the checkpoint is an older one, it moves the log to quarantine. Since the votes
// are lost with the log, the node must be readmitted with a new incarnation. In the meantime, it
// answers from the checkpoint. The only node of a cluster keeps its files and gets an error with
// instructions. If the returned instance is nil, the node cannot continue. Raft must not be
// running.
func (n *Node) ensureLogUsable(r *raftInstance) (*raftInstance, error) {
	err := n.preflight(r.logs)
	if err == nil || !errors.Is(err, errLogMismatch) {
		return r, err
	}
	if n.Alone() {
		return r, fmt.Errorf("%w; this is the only node of its cluster, so no other node can replace the lost entries: "+
			"stop it and move %s away to continue from the checkpoint; %s",
			err, raftlog.File, datadir.RestoreAdvice)
	}
	if closeErr := r.close(); closeErr != nil {
		n.log.Warn("failed to close the log", slog.Any("err", closeErr))
	}
	if err := n.quarantineLog(datadir.Quarantine, err); err != nil {
		return nil, err
	}
	if r, err = n.reopenLog(); err != nil {
		return nil, err
	}
	return r, n.preflight(r.logs)
}

// replaceDamagedLog replaces a log that turned out to be damaged when it was opened. After a clean
// shutdown, Inspect does not read the whole log. r and err are the results of openLog.
func (n *Node) replaceDamagedLog(r *raftInstance, err error) (*raftInstance, error) {
	if !errors.Is(err, segments.ErrDamaged) && !errors.Is(err, boltfile.ErrDamaged) {
		return r, err
	}
	if n.Alone() {
		return nil, fmt.Errorf("%w: %w; this is the only node of its cluster, so no other node can replace the log; "+
			"move %s away to continue from the checkpoint without later changes; %s",
			ErrDamaged, err, raftlog.File, datadir.RestoreAdvice)
	}
	if err := n.quarantineLog(datadir.Quarantine, err); err != nil {
		return nil, err
	}
	return n.openLog()
}

// saveBeforeDamage writes a checkpoint if Raft has failed at a damaged entry. If the node has applied
// that entry, it then only loses the beginning of its log, and keeps its vote.
func (n *Node) saveBeforeDamage(failure error) {
	if sm, ok := n.fsm.sm.(interface{ Checkpoint() error }); ok && errors.Is(failure, raftlog.ErrEntryDamaged) {
		_ = sm.Checkpoint() // the status reports it
	}
}

// reopenLog opens the log after a failed write, or a new one after it was moved to quarantine. A
// failing disk may also have damaged the log.
func (n *Node) reopenLog() (*raftInstance, error) {
	if err := n.discardLostLog(); err != nil {
		return nil, err
	}
	r, err := n.openLog()
	if err != nil {
		return nil, err
	}
	// Raft needs a writable log; otherwise it would fail again, possibly after a vote that it could
	// not store.
	if _, hasID := r.logs.ID(); hasID {
		mark := n.identity.Get().StartMark
		if err := r.logs.Mark(mark, mark); err != nil {
			return nil, errors.Join(fmt.Errorf("the log is not writable: %w", err), r.close())
		}
		return r, nil
	}
	logID, err := n.adoptLog(r.logs, n.fsm.sm) // this node has a new incarnation
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	n.fsm.hint.Begin(logID)
	return n.markStart(r)
}

// markStart stores a random ID of this start in the log and then in identity.json. If one of them
// is restored from an older copy, the next start detects it; votes would be lost. If a write fails,
// the node starts without the mark. It reopens the log, as after any failed write.
func (n *Node) markStart(r *raftInstance) (*raftInstance, error) {
	mark, prior := datadir.NewToken(), n.identity.Get().StartMark
	err := r.logs.Mark(mark, prior)
	if err == nil {
		if err := n.identity.Change(func(i *datadir.Identity) {
			i.StartMark, i.RaftDir = mark, datadir.SeparateLogDir(n.dir, n.raftDir)
		}); err != nil {
			n.log.Warn("failed to store the start mark", slog.String("file", datadir.IdentityFile), slog.Any("err", err))
			return r, nil
		}
		err = r.logs.Mark(mark, mark) // the previous mark is no longer valid
	}
	if err == nil {
		return r, nil
	}
	n.log.Warn("failed to store the start mark in the log", slog.Any("err", err))
	if err := r.close(); err != nil {
		n.log.Warn("failed to close the log", slog.Any("err", err))
	}
	return n.openLog()
}

// adoptLog assigns the log to this identity. If the log is not the known one, its terms and votes
// were lost, and the node must be readmitted as if its disk were new.
func (n *Node) adoptLog(logs *raftlog.Store, sm StateMachine) (datadir.Token, error) {
	id := n.identity.Get()
	logID, hasID := logs.ID()
	if hasID && logID == id.LogID {
		last, err := logs.LastIndex()
		if err == nil && last == bootstrapIndex && !id.Admitted {
			err = n.identity.Change(func(i *datadir.Identity) { i.Admitted = true }) // the bootstrap was interrupted
		}
		return logID, err
	}
	if hasID && id.LogID != (datadir.Token{}) {
		return logID, fmt.Errorf("%w: the log in %s does not match %s of this node; move it away to let this node rejoin",
			ErrForeign, n.raftDir, datadir.IdentityFile)
	}
	if !hasID {
		last, err := logs.LastIndex()
		if err != nil {
			return logID, fmt.Errorf("read the log in %s: %w", n.raftDir, err)
		}
		if last > 0 {
			return logID, fmt.Errorf("%w: the log in %s has no ID", ErrForeign, n.raftDir)
		}
		logID = datadir.NewToken()
		if err := logs.SetID(logID); err != nil {
			return logID, fmt.Errorf("store the ID of the log: %w", err)
		}
	}
	lost := id.LogID != (datadir.Token{})
	if lost {
		n.log.Warn("log lost: rejoining the cluster", slog.Uint64("index", sm.Applied()))
	}
	return logID, n.identity.Change(func(i *datadir.Identity) {
		i.LogID = logID
		if lost {
			i.Admitted, i.Incarnation = false, datadir.NewToken()
		}
	})
}

// preflight returns an error if entries are missing between the applied state and the log. Raft
// would panic or silently skip them.
func (n *Node) preflight(logs *raftlog.Store) error {
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	if err := logs.Short(n.fsm.hint.Said(), last, n.durable()); err != nil {
		return fmt.Errorf("%w: %w", errLogMismatch, err)
	}
	if err := logs.DropStale(n.durable()); err != nil {
		return fmt.Errorf("remove a log that ends before the checkpoint: %w", err)
	}
	if err := logs.DropDamaged(n.durable()); err != nil {
		n.log.Warn("failed to remove damaged entries that the checkpoint includes; they cannot be sent to other nodes",
			slog.Any("err", err))
	}
	first, err := logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	durable := n.durable()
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

// quarantineLog moves the log of this node to quarantine and adds it to the status.
func (n *Node) quarantineLog(quarantine datadir.QuarantineFunc, reason error) error {
	list, err := datadir.QuarantineLog(quarantine, n.raftDir, reason, n.log)
	n.mu.Lock()
	n.quarantined = append(n.quarantined, list...)
	n.mu.Unlock()
	if err != nil {
		return fmt.Errorf("quarantine the log: %w", err)
	}
	return nil
}

// freeSpace removes quarantined files from both directories of this node if the disk is full.
func (n *Node) freeSpace(failed error) {
	datadir.FreeQuarantineSpace(n.dir, failed, n.log)
	if n.raftDir != n.dir {
		datadir.FreeQuarantineSpace(n.raftDir, failed, n.log)
	}
}

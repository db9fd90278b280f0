package datadir

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/raftlog"
)

// checkRaftDir returns an error if the log is probably intact, but not in raft_dir. The only node of
// a cluster continues without its volume only if that loses nothing: once it has a new log, the
// entries of the old one no longer fit.
func (in *inspector) checkRaftDir(id Identity, idErr error) error {
	if err := in.checkRaftDirChange(id); err != nil {
		return err
	}
	hadLogHere := idErr == nil && id.Admitted && id.RaftDir != "" && id.RaftDir == SeparateLogDir(in.dir, in.raftDir)
	switch {
	case !hadLogHere:
		return nil
	case !in.needsLog:
		return in.leaveLostLogBehind(id)
	case mayHaveNodeFiles(in.raftDir) || !in.isOnlyNode():
		return nil
	}
	return fmt.Errorf("raft_dir %s has no log, and the checkpoint may lack the last changes; this is the only node of its cluster, "+
		"so mount the volume and start it again; if the log is permanently lost, "+
		"create the empty directory %s to continue without them",
		in.raftDir, filepath.Join(in.raftDir, raftlog.SegmentsDir))
}

// leaveLostLogBehind moves the log away if the node has continued without it.
func (in *inspector) leaveLostLogBehind(id Identity) error {
	if id.LostLogID == (Token{}) || in.hasMetPeers { // with peers, it is replaced like any foreign log
		return nil
	}
	if facts, _ := raftlog.ReadFacts(in.raftDir); facts.ID != id.LostLogID { // readLog reports errors
		return nil
	}
	reason := errors.New("it was missing earlier, as before a late mount, and the node has continued without it")
	list, err := QuarantineLog(QuarantineLeftBehind, in.raftDir, reason, in.log)
	in.result.Aside = append(in.result.Aside, list...)
	if err != nil {
		return fmt.Errorf("quarantine the previous log: %w", err)
	}
	return nil
}

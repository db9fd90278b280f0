package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/suggest"
)

// ErrLogElsewhere means that a directory lacks a log that may be intact in another place.
var ErrLogElsewhere = errors.New("has no log")

// InspectForRecovery returns the identity of a stopped node, or an error unless a cluster can continue
// from its files alone. raftDir is the only directory in which it looks for the log. If hasLog is false,
// the cluster continues from the checkpoint. Nothing is changed.
func InspectForRecovery(dir, raftDir string, checkpoint Checkpoint) (id Identity, hasLog bool, err error) {
	f := &diskFacts{dir: dir, raftDir: raftDir, mayLackChanges: checkpoint.MayLackChanges, isOnlyNode: true}
	err = f.readFiles(false, nil)
	id = f.identity

	switch {
	case f.identityErr != nil:
		return id, false, fmt.Errorf("%s is not the data directory of a node: %s: %w", dir, IdentityFile, f.identityErr)
	case id.Removed:
		return id, false, fmt.Errorf("%w: the disk in %s", ErrRemoved, dir)
	case errors.As(err, new(logInUseError)):
		return id, false, fmt.Errorf("%s is in use; stop the node, or query it while it is running "+
			"(-c and -n, or --socket, and no directory)", filepath.Join(raftDir, raftlog.File))
	case err != nil:
		return id, false, err
	}

	f.logGap = f.log.Short(dir, checkpoint.Index)
	hasLog, err = planRecovery(*f)
	return id, hasLog, err
}

// planRecovery judges the log like the start of the only node of a cluster, which the node is about to
// become. Only the advice differs.
func planRecovery(f diskFacts) (hasLog bool, err error) {
	// The operator has chosen this disk, and the votes that an older copy lacks belong to an epoch that ends.
	f.identity.DiscardReason = ""
	f.identity.StartMark = Token{}

	// An interrupted recovery may have created an empty log.
	if f.log.ID != f.identity.LogID && f.log.Last == 0 && f.log.Term == 0 {
		f.log = raftlog.Facts{}
	}

	plan := planStart(&f)
	problem := cmp.Or(f.logDamage, plan.log.problem)
	path := filepath.Join(f.raftDir, raftlog.File)
	previousDir := f.identity.LogDir(f.dir)
	ifLost := "if the log is permanently lost, continue from the checkpoint after: " +
		suggest.Command("mkdir -p %v", filepath.Join(f.raftDir, raftlog.SegmentsDir))

	switch {
	case problem == nil:
		return f.log.Exists, nil
	case errors.Is(problem, errLogForeign), errors.Is(problem, errLogOutlived):
		return false, fmt.Errorf("the log %s does not match %s of this disk; mount the right volume; "+
			"if you move the log away instead, the disk still has its checkpoint", path, IdentityFile)
	case !errors.Is(problem, errLogMissing):
		return false, fmt.Errorf("the log %s: %w; if you move it away, the disk still has its checkpoint", path, problem)
	case !f.hasSegments && SeparateLogDir(previousDir, f.raftDir) != "":
		return false, fmt.Errorf("%s %w; the node had it in %s; if this is the original data directory, add --raft-dir %s; "+
			"if it is a copy, also copy %s and %s to %[1]s; %[7]s",
			f.raftDir, ErrLogElsewhere, previousDir, suggest.Word(previousDir), raftlog.File, raftlog.SegmentsDir, ifLost)
	case plan.refusal == nil:
		return false, nil
	case f.isLogFileEmpty:
		return false, fmt.Errorf("the log %s is empty; if you move it away, the disk still has its checkpoint", path)
	}
	return false, fmt.Errorf("raft_dir %s %w, and the checkpoint may lack the last changes; "+
		"mount the volume, and repeat the command; %s", f.raftDir, ErrLogElsewhere, ifLost)
}

// RecoveryCommand returns the command that recovers a cluster from the directories of a stopped node.
func RecoveryCommand(dir, raftDir string) string {
	if separate := SeparateLogDir(dir, raftDir); separate != "" {
		return suggest.Command("eider cluster recover --yes --raft-dir=%v %v", separate, dir)
	}
	return suggest.Command("eider cluster recover --yes %v", dir)
}

package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// Files can vanish under a running node, which keeps writing to them without an error. watchFiles finds:
//
//   - A lost identity or commit hint. It is written again from memory.
//   - A deleted or replaced file of the log. The node *disowns* the log: it makes sure that no later start
//     trusts it, and continues with a new one (discardLost).
//   - A missing or foreign directory. It may return with all its files, so the node stops Raft and waits.
//

// fileCheckInterval is the longest interval between checks for deleted or replaced files.
const fileCheckInterval = 5 * time.Second

var errLogReplaced = errors.New("a file of the log was deleted or replaced while the node was running")

// watchFiles repairs the identity and the commit hint, and stops Raft if a file of the log was
// deleted or replaced. Writes to such a file succeed, but are lost at the next start. It also stops
// Raft while another directory has taken the place of the node's own.
func (r *raftInstance) watchFiles() {
	interval := min(cmp.Or(r.config.Limits.VerifyEvery, fileCheckInterval), fileCheckInterval)
	for range r.activity.Ticks(r.ctx, interval) {
		if !r.isRunning() {
			continue
		}

		if err := r.inspection.CheckDirectories(); err != nil {
			r.failLog(err)
			r.waitForDirectories()
			return
		}

		r.repairSmallFiles()
		lost := r.logs.CheckPaths()
		if lost == nil {
			continue
		}

		if dir := r.logFiles.missingDirectory(); dir != "" {
			r.failLog(missingDirectoryError(dir))
			r.waitForDirectories()
			return
		}
		if r.logFiles.disown(r.logs) == nil { // otherwise diskErrors reports it
			r.failLog(lost)
			return
		}
	}
}

// repairSmallFiles restores the identity and the commit hint from memory if their files need it.
func (r *raftInstance) repairSmallFiles() {
	for _, file := range r.identity.Repair(r.log) {
		r.state.addQuarantined(file)
	}

	if r.logFiles.missingDirectory() == "" && r.inspection.CheckDirectories() == nil {
		r.fsm.hint.Repair()
	}
}

// failLog makes the supervisor stop Raft and open the log again.
func (r *raftInstance) failLog(reason error) {
	trySend(r.logs.Failed, reason)
}

// disown stores a start mark that no log has, so that the next start discards the log, too. Its
// files may be older copies, which lack votes. A log that was moved or unmounted has all writes and may
// return, unless the node continues alone with a new one.
func (l *logFiles) disown(logs *raftlog.Store) error {
	if err := l.inspection.CheckDirectories(); err != nil {
		return err
	}

	_, err := os.Lstat(filepath.Join(l.raftDir, raftlog.File))
	if errors.Is(err, fs.ErrNotExist) && logs.HasName() && !l.addresses.isAlone() {
		return nil
	}

	return l.identity.Change(func(i *datadir.Identity) { i.StartMark = datadir.NewToken() })
}

// missingDirectory returns the data directory or that of the log if it does not exist.
func (l *logFiles) missingDirectory() string {
	for _, dir := range []string{l.dir, l.raftDir} {
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			return dir
		}
	}
	return ""
}

func missingDirectoryError(dir string) error {
	return fmt.Errorf("the directory %s was moved or deleted while the node was running; "+
		"keep the node running, and move the directory back or create it again with the same owner", dir)
}

// waitForDirectories waits until both directories are usable, and disowns the log unless its own files have
// returned. In the meantime, r.close has stopped Raft, but keeps the files open for that comparison.
// The node creates no directory: mv would move the original into it.
func (r *raftInstance) waitForDirectories() {
	for range r.activity.Ticks(r.resources.ctx, retryInterval) {
		if err := r.inspection.CheckDirectories(); err != nil {
			r.state.set(stateFailed, err.Error())
			continue
		}
		if r.logFiles.missingDirectory() == "" && (r.logs.CheckPaths() == nil || r.logFiles.disown(r.logs) == nil) {
			return
		}
	}
}

// discardLost gives up a closed log if it is damaged, incomplete or not that of this node. The only
// node of a cluster first saves its state from memory.
func (l *logFiles) discardLost() error {
	if l.inspection.Held() != nil {
		return nil
	}
	if err := l.inspection.CheckDirectories(); err != nil {
		return err
	}
	if dir := l.missingDirectory(); dir != "" { // it may return with the log
		return missingDirectoryError(dir)
	}

	facts, reason := raftlog.ReadFacts(l.raftDir)
	isDamaged := errors.Is(reason, boltfile.ErrDamaged)
	isDisowned := facts.Boot != (datadir.Token{}) && !facts.Follows(l.identity.Get().StartMark)
	switch {
	case isDisowned || !facts.Exists:
		reason = errLogReplaced
	case !isDamaged:
		return nil
	case l.addresses.isAlone():
		return fmt.Errorf("the log in %s: %w; this is the only node of its cluster: move %s away to continue with the data that it serves",
			l.raftDir, reason, raftlog.File)
	}

	if sm, ok := l.fsm.sm.(interface{ Checkpoint() error }); ok && l.addresses.isAlone() {
		if err := sm.Checkpoint(); err != nil {
			return fmt.Errorf("%w, and its changes are only in memory: %w", reason, err)
		}
	}
	return l.giveUp(reason)
}

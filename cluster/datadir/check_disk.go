package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/boltfile"
)

// Finding is the result of checking one file of a data directory.
type Finding struct {
	File string `json:"file"`
	OK   bool   `json:"ok"`
	Says string `json:"says"`
	Then string `json:"then,omitempty"` // what the next start does about it
}

// ErrInUse is returned when a node is running on the data directory, since its files change while
// they are read.
var ErrInUse = errors.New("a node is running on it; stop it first, or use: eider cluster status")

// Actions of the next start.
const (
	actionReplaceFile = "when other nodes exist, the next start moves it to quarantine and the node rejoins as a non-voter until " +
		"it has caught up; in the meantime it answers from its checkpoint. The only node of a cluster does not start"
	actionReplaceUnownedLog = "when other nodes exist, the next start moves raft.db to quarantine and the node rejoins. " +
		"The only node of a cluster does not start"
	actionReplaceLog = "when other nodes exist, the next start moves raft.db to quarantine and the node rejoins; " +
		"in the meantime it answers from its checkpoint. The only node of a cluster answers queries but accepts no changes"
)

// CheckDisk verifies the files of this package in the data directory of a stopped node without
// changing them. checkpoint is zero if there is no valid one. stateCluster is the cluster that the
// state belongs to. An error means that nothing could be checked.
//
// raftDir is the directory of the log. If it is empty, CheckDisk uses the one in identity.json.
func CheckDisk(dir, raftDir string, checkpoint Checkpoint, stateCluster [16]byte) ([]Finding, error) {
	id, idErr := ReadIdentity(filepath.Join(dir, IdentityFile))
	if raftDir == "" {
		raftDir = id.LogDir(dir)
	}
	facts, logErr := raftlog.ReadFacts(raftDir)
	if errors.Is(logErr, boltfile.ErrLocked) {
		return nil, ErrInUse
	}
	if err := cmp.Or(ExplainReadError(idErr), ExplainReadError(logErr)); err != nil {
		return nil, err
	}
	findings := []Finding{checkIdentity(id, idErr, facts.There && logErr == nil, Token(stateCluster))}
	log := checkLog(raftDir, id, idErr, facts, logErr, checkpoint)
	if err := facts.Short(dir, checkpoint.Index); log.OK && err != nil {
		log.OK, log.Says, log.Then = false, err.Error(), actionReplaceLog
	}
	if SeparateLogDir(dir, raftDir) != "" {
		log.File = filepath.Join(raftDir, raftlog.File)
	}
	findings = append(findings, log, checkHint(dir, id))
	if _, err := os.Lstat(filepath.Join(raftDir, raftlog.SegmentsDir)); err == nil && logErr == nil && !facts.InSegments {
		findings = append(findings, Finding{
			File: raftlog.SegmentsDir,
			OK:   true,
			Says: "segments that " + raftlog.File + " does not list",
			Then: segmentsAction(facts),
		})
	}
	findings = append(findings, checkQuarantine(dir)...)
	if SeparateLogDir(dir, raftDir) != "" {
		findings = append(findings, checkQuarantine(raftDir)...)
	}
	return findings, nil
}

// segmentsAction returns what the next start does with segments that the log does not list.
func segmentsAction(log raftlog.Facts) string {
	if log.There {
		return "the next start removes them: a migration of the log was interrupted"
	}
	return "the next start moves them to quarantine"
}

// checkIdentity checks identity.json. hasLog reports whether there is a readable log, and
// stateCluster is the cluster that the state belongs to.
func checkIdentity(id Identity, err error, hasLog bool, stateCluster Token) Finding {
	f := Finding{File: IdentityFile}
	switch {
	case errors.Is(err, fs.ErrNotExist) && !hasLog && stateCluster == (Token{}):
		f.OK, f.Says, f.Then = true, "missing: the directory is empty", "the next start creates it and looks for the other nodes"
	case errors.Is(err, fs.ErrNotExist):
		f.Says, f.Then = "missing: the owner of the other files is unknown", actionReplaceUnownedLog
	case err != nil:
		f.Says, f.Then = err.Error(), actionReplaceFile
	case id.Removed:
		f.Says, f.Then = fmt.Sprintf("node %s was permanently removed from cluster %q", id.ID, id.Name),
			"Raft never starts on this disk again; with an empty directory, the node can join"
	case id.Admitted && stateCluster != (Token{}) && stateCluster != id.Cluster:
		f.Says, f.Then = fmt.Sprintf("it belongs to cluster %v, and the stored state to cluster %v", id.Cluster, stateCluster),
			"when other nodes exist, the next start moves the store to quarantine and copies theirs"
	default:
		f.OK, f.Says = true, fmt.Sprintf("node %s of cluster %q (%v), epoch %d, incarnation %v, knows %d other nodes",
			id.ID, id.Name, id.Cluster, id.Epoch, id.Incarnation, len(id.Nodes))
		if !id.Admitted {
			f.Then = "not a member of a cluster yet: the next start looks for the other nodes"
		}
	}
	return f
}

// checkLog checks the log against identity.json.
func checkLog(dir string, id Identity, idErr error, facts raftlog.Facts, err error, checkpoint Checkpoint) Finding {
	f := Finding{File: raftlog.File}
	foreign := idErr == nil && facts.ID != (Token{}) && id.LogID != (Token{}) && facts.ID != id.LogID
	switch {
	case err != nil && !foreign:
		f.Says, f.Then = err.Error(), actionReplaceFile
	case !facts.There && (idErr != nil || id.LogID == (Token{})):
		f.OK, f.Says, f.Then = true, "no log has been created yet", "the next start creates it"
	case !facts.There:
		f.Says, f.Then = "missing: its terms and votes are lost",
			"the node rejoins as a non-voter until it has caught up; the only node of a cluster continues from its checkpoint"
		if id.RaftDir != "" && !mayHaveNodeFiles(dir) {
			f.Then += " after a clean stop, and otherwise does not start; is raft_dir mounted?"
		}
	case foreign && id.RaftDir != "" && facts.ID == id.LostLogID:
		f.Says, f.Then = "it was missing earlier, and the node has continued without it", actionReplaceFile+" unless it stopped cleanly"
	case facts.OneMeta:
		f.Says, f.Then = lostMetaPage, actionReplaceFile
	case idErr == nil && id.LogID != (Token{}) && facts.ID != id.LogID:
		f.Says, f.Then = "it does not match this directory's "+IdentityFile, actionReplaceFile
	case idErr == nil && !facts.Follows(id.StartMark):
		f.Says, f.Then = "it and "+IdentityFile+" are from different times: one of them was restored from an older copy",
			"when other nodes exist, the next start moves both to quarantine and the node rejoins"
	default:
		checkEntries(dir, facts, checkpoint, &f)
	}
	return f
}

// checkEntries reads all entries and checks that they continue the checkpoint.
func checkEntries(dir string, facts raftlog.Facts, checkpoint Checkpoint, f *Finding) {
	log, err := raftlog.OpenReadOnly(dir)
	if err != nil {
		f.Says, f.Then = err.Error(), actionReplaceFile
		return
	}
	defer log.Close()
	if facts.First > checkpoint.Index+1 {
		f.Says, f.Then = MissingEntries(checkpoint.Index, facts.First), actionReplaceLog
		return
	}
	missing, err := log.Gap(checkpoint.Index, checkpoint.Term)
	switch {
	case err != nil:
		f.Says, f.Then = err.Error(), actionReplaceLog
		return
	case missing != 0:
		f.Says, f.Then = fmt.Sprintf("entry %d is missing", missing), actionReplaceLog
		return
	}
	for i := max(facts.First, 1); i <= min(checkpoint.Index, facts.Last); i++ {
		var e raft.Log
		err := log.GetLog(i, &e)
		if err == nil {
			err = raftlog.VerifyEntry(&e)
		}
		if err != nil {
			f.Says, f.Then = fmt.Sprintf("entry %d, which the checkpoint includes: %v", i, err),
				"the next start removes the log up to it: no change is lost, and nodes that lag behind receive a snapshot"
			return
		}
	}
	f.OK = true
	switch {
	case facts.Last == 0:
		f.Says = fmt.Sprintf("no entries, term %d", facts.Term)
	case facts.Last < checkpoint.Index:
		f.Says, f.Then = fmt.Sprintf("entries %d to %d, term %d; the checkpoint is newer", facts.First, facts.Last, facts.Term),
			"the next start removes them, since the checkpoint includes them"
	default:
		f.Says = fmt.Sprintf("entries %d to %d, term %d, %d of them after the checkpoint",
			facts.First, facts.Last, facts.Term, facts.Last-checkpoint.Index)
	}
	if facts.InSegments {
		f.Says += ", in segments"
	}
}

// checkHint checks the commit hint.
func checkHint(dir string, id Identity) Finding {
	f := Finding{File: raftlog.HintFile}
	const action = "the next start moves it to quarantine; without a leader, the node answers from its checkpoint"
	b, err := os.ReadFile(filepath.Join(dir, raftlog.HintFile))
	applied, log, valid := raftlog.ParseHint(b)
	switch {
	case errors.Is(err, fs.ErrNotExist) || err == nil && len(b) == 0:
		f.OK, f.Says = true, "missing"
	case err != nil:
		f.Says, f.Then = err.Error(), action
	case !valid:
		f.Says, f.Then = "wrong checksum", action
	case id.LogID != (Token{}) && log != id.LogID:
		f.Says, f.Then = "it belongs to another log", action
	default:
		f.OK, f.Says = true, fmt.Sprintf("applied up to index %d", applied)
	}
	return f
}

// checkQuarantine lists quarantined files. They are not a problem of the current files.
func checkQuarantine(dir string) (out []Finding) {
	list, _ := os.ReadDir(filepath.Join(dir, QuarantineDir)) // the directory may not exist
	for _, e := range list {
		if info, err := e.Info(); err == nil {
			text := "quarantined earlier"
			if e.Name() == LeftBehindDir {
				text = "superseded by a repair or a recovery; it may contain the only copy of some changes, so only you can remove it"
			}
			size := sizeOf(filepath.Join(dir, QuarantineDir, e.Name()), info)
			out = append(out, Finding{File: QuarantineDir + "/" + e.Name(), OK: true, Says: fmt.Sprintf("%s, %d bytes", text, size)})
		}
	}
	list, _ = os.ReadDir(dir)
	for _, e := range list {
		if strings.HasSuffix(e.Name(), damagedSuffix) {
			out = append(out, Finding{File: e.Name(), OK: true, Says: "quarantined earlier, when the disk had no space for a directory"})
		}
	}
	return out
}

// Checkpoint describes the checkpoint of a state machine.
type Checkpoint struct {
	Index, Term   uint64 // position in the log
	Applied       uint64 // index of the last command or configuration in it
	Configuration []byte // in Raft's encoding
	Sum           uint64
}

// MissingEntries describes a log that starts after the end of the checkpoint.
func MissingEntries(checkpoint, first uint64) string {
	return fmt.Sprintf("the checkpoint ends at index %d, and the log starts at %d; the entries between them are lost on this node",
		checkpoint, first)
}

package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// Finding is the result of checking one file of a data directory.
type Finding struct {
	File      string `json:"file"`
	OK        bool   `json:"ok"`
	Text      string `json:"says"`
	NextStart string `json:"then,omitempty"` // what the next start does about it
}

// ErrInUse is returned when a node is running on the data directory, since its files change while
// they are read.
var ErrInUse = errors.New("a node is running on it; stop it first, or use: eider cluster status")

// StoreCheck is the result of verifying the store.
type StoreCheck struct {
	Checkpoint     Checkpoint
	Cluster        [16]byte
	Damage         error
	MayLackChanges bool // it is not the last checkpoint of a clean stop
}

// CheckDisk verifies the files of this package in the data directory of a stopped node without changing
// them. ofStore is OK unless the next start refuses to use the store. An error means that nothing could be checked.
//
// raftDir is the directory of the log. If it is empty, CheckDisk uses the one in identity.json.
func CheckDisk(dir, raftDir string, store StoreCheck) (ofStore Finding, findings []Finding, err error) {
	f := &diskFacts{
		dir: dir, raftDir: cmp.Or(raftDir, LogDir(dir)),
		storeDamage: store.Damage, storeCluster: store.Cluster, mayLackChanges: store.MayLackChanges,
	}
	err = f.readFiles(false, nil)
	if _, ok := errors.AsType[logInUseError](err); ok {
		return ofStore, nil, ErrInUse
	}
	if err != nil {
		return ofStore, nil, err
	}

	// Without the configuration, a node counts as one with peers unless its files show otherwise.
	members, _ := raftlog.Decode(store.Checkpoint.Configuration) // an invalid one lists no node
	f.isAlone = f.identity.isAlone(false)
	storeListsOneNode := len(members.Servers) == 1 && len(f.identity.Nodes) == 0
	f.isOnlyNode = storeListsOneNode || (len(members.Servers) == 0 && f.isAlone)

	// describeLog adds damage and gaps to f, so it must run before planStart.
	log := f.describeLog(store.Checkpoint)
	plan := planStart(f)

	ofStore = plan.explain(Finding{File: StoreFile, OK: true}, plan.store, "the node refuses queries until it has its data again")
	if store.Checkpoint.Applied < f.identity.CatchUpTo && ofStore.OK {
		ofStore.NextStart = "the node has not caught up yet; it refuses queries until it has"
	}

	rejoin := "the node answers from its checkpoint, and rejoins as a non-voter until it has caught up"
	if f.isOnlyNode {
		rejoin = "the node continues from its checkpoint"
	}
	log = plan.explain(log, plan.log, rejoin)
	if f.isOnlyNode && f.logGap != nil && plan.refusal == nil {
		log.NextStart = "the only node of a cluster answers queries, but accepts no changes"
	}

	findings = []Finding{
		plan.explain(f.describeIdentity(), plan.identity, rejoin), log,
		plan.explain(f.describeHint(), plan.hint, "without a leader, the node answers from its checkpoint"),
	}
	logIsInFile := f.log.Exists && f.logDamage == nil && !f.log.InSegments
	if f.hasSegments && logIsInFile {
		findings = append(findings, Finding{
			File: raftlog.SegmentsDir, OK: true, Text: "segments that " + raftlog.File + " does not list",
			NextStart: "the next start removes them: a migration of the log was interrupted",
		})
	}

	findings = append(findings, checkQuarantine(dir)...)
	if SeparateLogDir(dir, f.raftDir) != "" {
		findings = append(findings, checkQuarantine(f.raftDir)...)
	}
	return ofStore, findings, nil
}

// explain replaces the description of a file if the verdict has a problem. effect describes the node
// without this file.
func (p *startPlan) explain(f Finding, v verdict, effect string) Finding {
	if v.problem == nil {
		return f
	}

	f.OK = false
	f.Text = v.problem.Error()

	isAbsent := errors.Is(v.problem, errLogMissing) || errors.Is(v.problem, errNoIdentity)
	switch {
	case p.refusal != nil:
		f.NextStart = "the node does not start: " + p.refusal.Error()
	case v.action == moveAfterAdmission:
		f.NextStart = "is a volume late or swapped? The next start changes nothing until a leader admits the node; " + effect
	case v.action == moveNow && !isAbsent:
		f.NextStart = "the next start moves it to quarantine; " + effect
	default:
		f.NextStart = effect
	}
	return f
}

func (f *diskFacts) describeIdentity() Finding {
	id := &f.identity
	found := Finding{File: IdentityFile, OK: true}
	found.Text = fmt.Sprintf("node %s of cluster %q (%v), epoch %d, incarnation %v, knows %d other nodes",
		id.ID, id.Name, id.Cluster, id.Epoch, id.Incarnation, len(id.Nodes))

	switch {
	case f.identityErr != nil && f.storeCluster == (Token{}):
		found.Text = "missing: the directory is empty"

		found.NextStart = "the next start creates it and looks for the other nodes"
	case f.identityErr != nil:
		found.OK = false
		found.Text = errNoIdentity.Error()
		found.NextStart = "the next start creates it, and answers from the checkpoint"
	case id.Removed:
		found.OK = false
		found.Text = fmt.Sprintf("node %s was permanently removed from cluster %q", id.ID, id.Name)
		found.NextStart = "Raft never starts on this disk again; with an empty directory (keep its subdirectory backups), the node can join"
	case !id.Admitted:
		found.NextStart = "not a member of a cluster yet: the next start looks for the other nodes"
	}

	if f.identityErr != nil && f.raftDir == f.dir {
		found.NextStart += ", unless a raft_dir has a log; name that with --raft-dir"
	}
	return found
}

// describeLog reads all entries of the log. It adds their damage or a gap to f.
func (f *diskFacts) describeLog(checkpoint Checkpoint) Finding {
	found := Finding{File: raftlog.File, OK: true, Text: "no log has been created yet", NextStart: "the next start creates it"}
	if SeparateLogDir(f.dir, f.raftDir) != "" {
		found.File = filepath.Join(f.raftDir, raftlog.File)
	}
	if !f.log.Exists || f.logDamage != nil {
		return found
	}

	log, err := raftlog.OpenReadOnly(f.raftDir)
	if err != nil {
		f.logDamage = fmt.Errorf("%w: %w", boltfile.ErrDamaged, err)
		return found
	}
	defer log.Close()

	f.logGap = f.findLogGap(checkpoint, log)

	first := f.log.First
	last := f.log.Last
	term := f.log.Term
	found.NextStart = ""
	switch {
	case last == 0:
		found.Text = fmt.Sprintf("no entries, term %d", term)
	case last < checkpoint.Index:
		found.Text = fmt.Sprintf("entries %d to %d, term %d; the checkpoint is newer", first, last, term)
		found.NextStart = "the next start removes them, since the checkpoint includes them"
	default:
		found.Text = fmt.Sprintf("entries %d to %d, term %d, %d of them after the checkpoint", first, last, term, last-checkpoint.Index)
	}

	if f.log.InSegments {
		found.Text += ", in segments"
	}

	for i := max(first, 1); i <= min(checkpoint.Index, last); i++ {
		var e raft.Log
		err := log.GetLog(i, &e)
		if err == nil {
			err = raftlog.VerifyEntry(&e)
		}
		if err != nil {
			found.OK = false
			found.Text = fmt.Sprintf("entry %d, which the checkpoint includes: %v", i, err)
			found.NextStart = "the next start removes the log up to it: no change is lost, and nodes that lag behind receive a snapshot"
			break
		}
	}
	return found
}

func (f *diskFacts) describeHint() Finding {
	if f.hintLog == (Token{}) {
		return Finding{File: raftlog.HintFile, OK: true, Text: "missing"}
	}
	return Finding{File: raftlog.HintFile, OK: true, Text: fmt.Sprintf("applied up to index %d", f.hintIndex)}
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
			out = append(out, Finding{File: QuarantineDir + "/" + e.Name(), OK: true, Text: fmt.Sprintf("%s, %d bytes", text, size)})
		}
	}
	list, _ = os.ReadDir(dir)
	for _, e := range list {
		if strings.HasSuffix(e.Name(), damagedSuffix) {
			out = append(out, Finding{File: e.Name(), OK: true, Text: "quarantined earlier, when the disk had no space for a directory"})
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

	MayLackChanges bool // it is not the last one of a clean stop; only InspectForRecovery reads this
}

// MissingEntries describes a log that starts after the end of the checkpoint.
func MissingEntries(checkpoint, first uint64) string {
	return fmt.Sprintf("the checkpoint ends at index %d, and the log starts at %d; the entries between them are lost on this node",
		checkpoint, first)
}

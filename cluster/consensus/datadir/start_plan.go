package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// RestoreAdvice ends the messages about a damaged file of the only node of a cluster. A restore needs
// a node that runs and accepts changes.
const RestoreAdvice = "to load a backup instead, start the node with a new data directory and the same secret_file, " +
	"and run `eider restore FILE`; keep the subdirectory backups of the old one, which has the automatic backups"

// Reasons why the identity or the log is unusable.
var (
	errLostMetaPage = fmt.Errorf("%w: one of its two meta pages is damaged, and a vote or an entry may be lost", boltfile.ErrDamaged)
	errLogMissing   = errors.New("missing: its terms and votes are lost")
	errLogForeign   = errors.New("it does not match this directory's " + IdentityFile)
	errLogUnowned   = errors.New("its owner is unknown without " + IdentityFile)
	errLogOutlived  = errors.New("it was missing earlier, as before a late mount, and the node has continued without it")
	errOlderCopy    = errors.New("the log and the identity are from different times: one of them was restored from an older copy")
	errNoIdentity   = errors.New("missing: the owner of the other files is unknown")
)

// action is the way in which a start treats a file.
type action int

const (
	useFile            action = iota // use it, or create it if it is absent
	moveNow                          // move it to quarantine
	moveAfterAdmission               // leave it untouched until a leader has admitted a new incarnation
)

// verdict is the part of a startPlan for one file.
type verdict struct {
	problem error // nil: the file is usable, or its absence is normal
	action  action
}

// startPlan states what a start does with the files of a node. The verdict on the log includes its segments.
type startPlan struct {
	identity, log, hint, store verdict

	// refusal is the reason why the node does not start. No file is changed then.
	refusal error
	// cluster is the cluster to which the store must belong; zero: any.
	cluster Token
}

// waitsForAdmission reports whether the node starts without its identity and log, and changes neither.
func (p *startPlan) waitsForAdmission() bool { return p.log.action == moveAfterAdmission }

// planStart decides what a start does with the files of a node. It does no I/O, so that `eider verify`
// shows the same decision.
//
// Damage is certain, and is repaired at once. An absent or foreign file proves nothing, since a volume may
// be late or swapped. So a node with peers gives up an intact identity or log only once a leader has
// admitted its next incarnation. The only node of a cluster leaves the decision to the operator.
func planStart(f *diskFacts) (p startPlan) {
	id := &f.identity
	p.identity.problem, p.log.problem = judgeIdentityAndLog(f)
	isTrusted := p.identity.problem == nil && f.identityErr == nil
	isTrustedOrOlderCopy := isTrusted || errors.Is(p.identity.problem, errOlderCopy)
	switch {
	case f.identityErr == nil && id.Admitted && isTrustedOrOlderCopy:
		p.cluster = id.Cluster
	case !isTrusted && !f.isOnlyNode:
		p.cluster = f.presumedCluster // do not trust the state of any other cluster
	}

	p.hint.problem = f.hintDamage
	areLogIDsKnown := id.LogID != (Token{}) && f.hintLog != (Token{})
	if isTrusted && areLogIDsKnown && f.hintLog != id.LogID {
		p.hint.problem = errors.New("it belongs to another log")
	}

	p.store.problem = f.storeDamage
	if f.storeCluster != (Token{}) && p.cluster != (Token{}) && f.storeCluster != p.cluster {
		p.store.problem = fmt.Errorf("the store belongs to cluster %.8s, but this node to cluster %.8s", f.storeCluster, p.cluster)
	}

	switch {
	case f.identityErr == nil && id.Removed:
		p.refusal = id.removedError(f.dir)
	case f.identityErr == nil && id.DiscardReason != "": // a leader has confirmed it
		discard := verdict{errors.New(id.DiscardReason), moveNow}
		return startPlan{log: discard, hint: discard, store: discard}
	case f.misplacedLog != nil:
		p.refusal = f.misplacedLog
	case isForeignDirectory(f, &p):
		p.refusal = f.identityErr
	case f.isAlone && p.store.problem != nil:
		p.refusal = onlyStoreError(p.store.problem)
	case f.identityErr == nil && f.readOnlyDir != "":
		return p
	case f.isOnlyNode:
		p.refusal = planOnlyNode(f, &p)
	default:
		planRejoin(f, &p)
	}
	if p.refusal != nil {
		return p
	}

	for _, v := range []*verdict{&p.hint, &p.store} {
		if v.problem != nil {
			v.action = moveNow
		}
	}

	hasOrphanedSegments := f.hasSegments && !f.isLogUnread && !f.log.Exists
	if hasOrphanedSegments && p.log.action == useFile {
		p.log = verdict{cmp.Or(p.log.problem, errors.New("the "+raftlog.File+" that lists them is missing")), moveNow}
	}
	return p
}

// judgeIdentityAndLog returns the reasons why the two files cannot be used. An unusable identity makes
// its log unusable, too.
func judgeIdentityAndLog(f *diskFacts) (identity, log error) {
	id := &f.identity
	hasLogID := f.log.Exists && (f.logDamage == nil || f.log.ID != (Token{})) // segments look damaged next to a foreign raft.db
	// A first start stores the ID of its log in the log before it stores it in the identity.
	isBeingCreated := id.LogID == (Token{}) && f.log.Last == 0 && f.log.Term == 0
	switch {
	case errors.Is(f.identityErr, fs.ErrNotExist) && !f.log.Exists:
		return nil, nil
	case errors.Is(f.identityErr, fs.ErrNotExist):
		return errNoIdentity, cmp.Or(f.logDamage, errLogUnowned)
	case f.identityErr != nil && !f.log.Exists:
		return f.identityErr, nil
	case f.identityErr != nil:
		return f.identityErr, cmp.Or(f.logDamage, errLogUnowned)
	case f.isLogUnread:
		return nil, nil
	case hasLogID && f.log.ID != id.LogID && !isBeingCreated:
		log = errLogForeign
	case f.logDamage != nil:
		log = f.logDamage
	case f.log.OneMeta && !f.isOnlyNode:
		log = errLostMetaPage
	case !f.log.Exists && id.LogID != (Token{}):
		log = errLogMissing
	case f.log.Exists && f.log.ID == id.LogID && !f.log.Follows(id.StartMark):
		return errOlderCopy, errOlderCopy // an older log lacks votes, and an older identity trusts former incarnations
	default:
		return nil, f.logGap
	}
	namesCluster := !f.isOnlyNode && !f.mayJoinAny && f.presumedCluster != (Token{})
	if namesCluster && id.Cluster != f.presumedCluster { // without a matching log, the identity may be the foreign file
		identity = fmt.Errorf("no matching %s, and its cluster differs from that of the configuration", raftlog.File)
	}
	return identity, log
}

// isForeignDirectory reports whether the data directory is that of another node, and was probably
// specified or mounted by mistake.
func isForeignDirectory(f *diskFacts, p *startPlan) bool {
	hasItsLog := f.log.Exists && f.logDamage == nil && f.log.ID == f.identity.LogID
	hasItsStore := p.store.problem != nil && f.storeCluster == f.identity.Cluster
	return errors.Is(f.identityErr, ErrForeign) && (hasItsLog || hasItsStore)
}

// planRejoin sets the actions for the identity and the log of a node that a leader can readmit.
func planRejoin(f *diskFacts, p *startPlan) {
	if p.identity.problem == nil && p.log.problem == nil {
		return
	}
	hasIntactLog := f.log.Exists && !isLogDamage(p.log.problem)
	hasForeignIdentity := p.identity.problem != nil && f.identity.ID != ""
	mayBeLate := errors.Is(p.log.problem, errLogMissing) && f.identity.Admitted
	action := moveNow
	if hasIntactLog || hasForeignIdentity || mayBeLate {
		action = moveAfterAdmission
	}
	p.log.action = action
	if p.identity.problem != nil {
		p.identity.action = action
	}
}

// planOnlyNode returns an error unless the only node of a cluster can start. It continues without its log
// only if the operator has removed that, or if this loses nothing: once it has a new log, the entries
// of the old one no longer fit.
func planOnlyNode(f *diskFacts, p *startPlan) error {
	name := raftlog.File
	problem := p.log.problem
	advice := "if you move it away, the node continues from its checkpoint and loses later changes"
	hadLogHere := f.hadLogHere && f.identity.Admitted
	isLostLogBack := errors.Is(problem, errLogForeign) && hadLogHere && f.log.ID == f.identity.LostLogID
	mayBeUnmounted := errors.Is(problem, errLogMissing) && hadLogHere && f.isRaftDirBlank

	switch {
	case p.identity.problem != nil && !errors.Is(p.identity.problem, errNoIdentity):
		name = IdentityFile
		problem = p.identity.problem
		advice = "if you cannot restore it, move it and " + raftlog.File +
			" away; the node then continues from its checkpoint and loses later changes"
	case isLostLogBack && !f.mayLackChanges:
		p.log = verdict{errLogOutlived, moveNow}
		return nil
	case errors.Is(problem, errLogMissing) && f.isLogFileEmpty: // unlike a missing file, this is not a decision of the operator
		problem = errors.New("the file is empty")
	case mayBeUnmounted && f.mayLackChanges:
		return fmt.Errorf("raft_dir %s has no log, and the checkpoint may lack the last changes; this is the only node of its cluster, "+
			"so mount the volume and start it again; if the log is permanently lost, "+
			"create the empty directory %s to continue without them",
			f.raftDir, filepath.Join(f.raftDir, raftlog.SegmentsDir))
	case problem == nil, errors.Is(problem, errLogMissing), errors.Is(problem, f.logGap):
		return nil
	}

	if f.raftDir != f.dir {
		advice = "first check that data_dir and raft_dir are mounted; " + advice
	}
	return fmt.Errorf("open %s: %w: %w; this is the only node of its cluster, so no other node can replace the file; %s; %s",
		filepath.Join(f.dirOf(name), name), ErrDamaged, problem, advice, RestoreAdvice)
}

// onlyStoreError does not wrap the problem, since a start is repeated after damage of the store.
func onlyStoreError(problem error) error {
	return fmt.Errorf("%s; this is the only node of its cluster, so no other node can restore the data: "+
		"move %s away to rebuild it from the log, if that is complete; %s", problem.Error(), StoreFile, RestoreAdvice)
}

// dirOf returns the directory of a file of the node.
func (f *diskFacts) dirOf(name string) string {
	if name == raftlog.File {
		return f.raftDir
	}
	return f.dir
}

package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// Errors that prevent the start of a node.
var (
	// ErrForeign means that the data directory belongs to another node or cluster.
	ErrForeign = errors.New("foreign data directory")
	// ErrDamaged means that a file is damaged and cannot be moved to quarantine, or belongs to the
	// only node of a cluster.
	ErrDamaged = errors.New("damaged file")
	// ErrRemoved means that an operator removed the node from the cluster.
	ErrRemoved = errors.New("removed from the cluster")
)

// Inspection is the result of Inspect.
type Inspection struct {
	Cluster     [16]byte                  // the cluster to which the state must belong; zero: unknown, or not admitted yet
	Quarantined []clusterinfo.Quarantined // files moved to quarantine
	Discard     string                    // why the checkpoint must be discarded as well; "" if it can be kept
	// ReadOnly is the result of ReadOnlyDir. If it is set, only the identity was checked.
	ReadOnly  string
	IsAlone   bool   // no other node could replace the store
	CatchUpTo uint64 // as in the identity

	DataDir *pathGuard // guards the directory that was inspected
	raftDir *pathGuard // nil if the log is in that directory

	facts *diskFacts
	held  atomic.Pointer[heldFiles]
}

// StoreFacts is what the caller of Inspect knows about the checkpoint. It is zero if there is none.
type StoreFacts struct {
	Membership     membershipReader // its members take precedence over the configured ones
	MayLackChanges bool             // it is not the last one of a clean stop
}

// Inspect checks the files of this package in a data directory before they are used, and follows
// planStart. It moves damaged files to quarantine. If the identity or the log is absent, foreign or an
// older copy, it changes neither: see Held.
//
// The only node of a cluster cannot be readmitted, so Inspect returns an error with instructions
// instead. It also returns an error if the whole directory belongs to another node, which is
// probably a mistake, or if a file cannot be accessed (ExplainReadError).
//
// clean means that the node was shut down cleanly. In this case, Inspect does not read the whole
// log.
func Inspect(dir, id string, c *config.Config, clean bool, log *slog.Logger, store StoreFacts) (*Inspection, error) {
	f := &diskFacts{dir: dir, raftDir: dir, mayLackChanges: store.MayLackChanges}
	if self, err := c.Node(id); err == nil {
		f.raftDir = self.LogDir(dir)
		if clean && self.LogEngine() == config.LogWAL { // the file is small, and rot keeps its size and time
			clean = raftlog.IsFileIntact(f.raftDir)
		}
	}

	in := &Inspection{DataDir: newPathGuard(dir), facts: f}
	if SeparateLogDir(dir, f.raftDir) != "" {
		in.raftDir = newPathGuard(f.raftDir)
	}

	f.readOnlyDir = ReadOnlyDir(dir, f.raftDir)
	if err := f.readFiles(clean, func(i *Identity) error { return i.checkOwner(dir, id, c) }); err != nil {
		return nil, err
	}
	f.addMembers(id, c, store.Membership)
	f.misplacedLog = f.findMisplacedLog()

	plan := planStart(f)
	if plan.refusal != nil {
		return nil, plan.refusal
	}

	in.Cluster = plan.cluster
	in.IsAlone = f.isAlone
	in.CatchUpTo = f.identity.CatchUpTo
	if f.identityErr == nil {
		in.ReadOnly = f.readOnlyDir
		in.Discard = f.identity.DiscardReason
	}

	var err error
	if in.Quarantined, err = f.moveFiles(&plan, moveNow, cmp.Or(log, slog.New(slog.DiscardHandler))); err != nil {
		return nil, err
	}
	if plan.waitsForAdmission() {
		in.hold(plan)
	}
	return in, nil
}

// JudgeStore returns the reason why the caller must move the store to quarantine, or an error if the
// node must not start. damage is the reason why it is unreadable, or nil. cluster is the one that its
// state belongs to.
func (i *Inspection) JudgeStore(damage error, cluster [16]byte) (discard, refusal error) {
	f := *i.facts
	f.storeDamage = damage
	f.storeCluster = cluster
	plan := planStart(&f)
	return plan.store.problem, plan.refusal
}

// moveFiles moves the files for which a plan has an action to quarantine, except for the store. The
// identity is first, since the log would otherwise count as late.
func (f *diskFacts) moveFiles(plan *startPlan, when action, log *slog.Logger) (moved []clusterinfo.Quarantined, err error) {
	for _, file := range []struct {
		name string
		verdict
	}{{IdentityFile, plan.identity}, {raftlog.File, plan.log}, {raftlog.HintFile, plan.hint}} {
		reason := cmp.Or(file.problem, errLogUnowned)
		list := make([]clusterinfo.Quarantined, 1)
		switch {
		case file.action != when, file.name != raftlog.File && !exists(f.dir, file.name):
			continue
		case file.name == IdentityFile:
			list[0], err = quarantineIdentity(f.dir, reason, log)
		case file.name == raftlog.File:
			list, err = QuarantineLog(QuarantineFor(reason), f.raftDir, reason, log)
		default:
			list[0], err = Quarantine(f.dir, file.name, reason, log)
		}
		if err != nil {
			return moved, fmt.Errorf("open %s in %s: %w: %w; it cannot be moved to quarantine: %w",
				file.name, f.dirOf(file.name), ErrDamaged, reason, err)
		}
		moved = append(moved, list...)
	}
	return moved, nil
}

package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A node whose identity or log is absent or foreign *holds* its files: it changes neither of them, and
// asks for admission with an incarnation that exists only in memory. If the right files return first, the
// next start resumes the old incarnation. Otherwise LeaveBehind and StoreIdentity end the hold.

// heldFiles describes a hold. It is immutable.
type heldFiles struct {
	plan   startPlan
	reason error
	found  map[string]fs.FileInfo // the unusable files by path, with nil for absent ones
}

func (i *Inspection) hold(plan startPlan) {
	h := &heldFiles{plan: plan, found: map[string]fs.FileInfo{}}
	for name, v := range map[string]verdict{IdentityFile: plan.identity, raftlog.File: plan.log} {
		if v.action == moveAfterAdmission {
			path := filepath.Join(i.facts.dirOf(name), name)
			h.found[path], _ = os.Stat(path)
		}
	}
	name := raftlog.File
	problem := plan.log.problem
	command := suggest.Command("eider cluster recover %v", i.facts.dir)
	if separate := SeparateLogDir(i.facts.dir, i.facts.raftDir); separate != "" {
		command = suggest.Command("eider cluster recover --raft-dir=%v %v", separate, i.facts.dir)
	}
	advice := "stop the node, move the file away if it exists, and run `" + command + "`"
	if plan.identity.problem != nil && !errors.Is(problem, errOlderCopy) {
		name = IdentityFile
		problem = plan.identity.problem
		advice = "move " + IdentityFile + " and " + raftlog.File + " away, and restart the node"
	}
	h.reason = fmt.Errorf("cannot use %s in %s (%w); if a volume is late or swapped, mount it and restart this node; "+
		"only if most voters have permanently lost it, %s", name, i.facts.dirOf(name), problem, advice)
	i.held.Store(h)
}

// checkReturned returns an error if another file has taken the place of an unusable one. h may be nil.
func (h *heldFiles) checkReturned() error {
	if h == nil {
		return nil
	}

	for path, before := range h.found {
		now, err := os.Stat(path)
		if err != nil {
			continue
		}

		isUnchanged := before != nil && os.SameFile(before, now) && before.ModTime().Equal(now.ModTime())
		if !isUnchanged {
			return fmt.Errorf("%s has returned or changed; restart this node to use it", path)
		}
	}
	return nil
}

// Held returns the reason why the node holds its files, or nil. i may be nil.
func (i *Inspection) Held() error {
	if i == nil {
		return nil
	}
	return cmp.Or(i.held.Load(), &heldFiles{}).reason
}

// OpenIdentity is like the function OpenIdentity, and protects the result. If the files are held, it
// returns a new incarnation, and writes nothing.
func (i *Inspection) OpenIdentity(id string, c *config.Config, log *slog.Logger) (s *IdentityStore, err error) {
	f := i.facts
	if h := i.held.Load(); h == nil {
		if s, err = OpenIdentity(f.dir, f.raftDir, id, c); err != nil {
			return nil, err
		}
	} else {
		s = NewIdentityStore(f.dir, newIdentity(id, c))
		if h.plan.identity.problem == nil {
			s.id = f.identity
			s.id.renew()
		}
		s.id.NeedsAdmission = true
		s.id.CatchUpTo = f.identity.CatchUpTo
	}
	s.inspection = i
	s.Protect(i.DataDir, log)
	return s, nil
}

// renew makes the identity that of a new incarnation without a log, which must be admitted.
func (i *Identity) renew() {
	if i.Admitted {
		i.FormerIncarnation = i.Incarnation
	}
	if i.Nodes == nil {
		i.Nodes = map[string]Token{}
	}
	i.Incarnation = NewToken()
	i.LostLogID = cmp.Or(i.LogID, i.LostLogID)
	i.LogID = Token{}
	i.StartMark = Token{}
	i.Admitted = false
	i.AdmittedAt = 0
	i.NeedsAdmission = true
}

// GiveUpLog makes a running node with peers replace its closed log, as planStart would: a damaged one
// is moved to quarantine at once, and any other is held.
func (i *Inspection) GiveUpLog(s *IdentityStore, reason error, log *slog.Logger) ([]clusterinfo.Quarantined, error) {
	if err := i.CheckDirectories(); err != nil {
		return nil, err
	}
	if isLogDamage(reason) {
		return QuarantineLog(Quarantine, i.facts.raftDir, reason, log)
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	i.hold(startPlan{log: verdict{reason, moveAfterAdmission}})
	return nil, s.changeLocked((*Identity).renew)
}

// LeaveBehind moves the held files to quarantine. Call it only after a leader has admitted the new
// incarnation. It may be repeated.
func (i *Inspection) LeaveBehind(log *slog.Logger) ([]clusterinfo.Quarantined, error) {
	if err := i.CheckDirectories(); err != nil {
		return nil, err
	}
	h := i.held.Load()
	moved, err := i.facts.moveFiles(&h.plan, moveAfterAdmission, log)
	if err == nil {
		i.held.Store(&heldFiles{reason: h.reason})
	}
	return moved, err
}

// StoreIdentity ends the hold: it writes the new incarnation, with the ID of its empty log.
func (i *Inspection) StoreIdentity(s *IdentityStore, logID Token) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()

	h := i.held.Swap(nil)
	err := s.changeLocked(func(id *Identity) {
		id.LogID = logID
		id.FormerIncarnation = Token{}
	})
	if err != nil {
		i.held.Store(h)
	}
	return err
}

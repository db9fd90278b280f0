package datadir

import (
	"errors"
	"io/fs"
	"iter"
	"testing"

	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/boltfile"
)

// fileState is the state of a file at a start.
type fileState string

const (
	current fileState = "current"
	older   fileState = "older"
	absent  fileState = "absent"
	damaged fileState = "damaged"
	foreign fileState = "foreign"
	unread  fileState = "unread"
)

// startCase is the disk of a node that was a member when it stopped.
type startCase struct {
	identity, log, hint, store              fileState
	hasRaftDir, hasPeers, hasStoppedCleanly bool
}

func allStartCases() iter.Seq[startCase] {
	states := []fileState{current, older, absent, damaged, foreign, unread}
	return func(yield func(startCase) bool) {
		for n := range 6 * 6 * 6 * 6 * 8 {
			c := startCase{states[n%6], states[n/6%6], states[n/36%6], states[n/216%6], n/1296&1 != 0, n/1296&2 != 0, n/1296&4 != 0}
			// Only a log and a store can be skipped, and only after a clean stop.
			isPossible := c.identity != unread && c.hint != unread && (c.log != unread || c.identity == current)
			if isPossible && !yield(c) {
				return
			}
		}
	}
}

func (c startCase) facts() *diskFacts {
	ownCluster := Token{1}
	ownLog := Token{2}
	otherLog := Token{3}
	mark := Token{4}
	olderMark := Token{5}
	f := &diskFacts{
		dir: "data", raftDir: "data", isOnlyNode: !c.hasPeers, isAlone: !c.hasPeers, presumedCluster: ownCluster,
		mayLackChanges: !c.hasStoppedCleanly,
		identity:       Identity{ID: "0", Cluster: ownCluster, Admitted: true, LogID: ownLog, StartMark: mark},
		log:            raftlog.Facts{There: true, ID: ownLog, Boot: mark, Prior: mark, First: 1, Last: 9, Term: 2},
		hintLog:        ownLog, storeCluster: ownCluster,
	}
	switch c.identity {
	case older:
		f.identity.StartMark = olderMark
	case absent:
		f.identity = Identity{}
		f.identityErr = fs.ErrNotExist
	case damaged:
		f.identity = Identity{}
		f.identityErr = errors.New("wrong checksum")
	case foreign:
		f.identity.ID = "1"
		f.identity.LogID = otherLog
		f.identityErr = ErrForeign
	}
	switch c.log {
	case older:
		f.log.Boot = Token{6}
		f.log.Prior = Token{6}
	case absent:
		f.log = raftlog.Facts{}
	case damaged:
		f.log = raftlog.Facts{There: true}
		f.logDamage = boltfile.ErrDamaged
	case foreign:
		f.log.ID = otherLog
	case unread:
		f.log = raftlog.Facts{}
		f.isLogUnread = true
	}
	switch c.hint {
	case absent:
		f.hintLog = Token{}
	case damaged:
		f.hintLog = Token{}
		f.hintDamage = errors.New("wrong checksum")
	case foreign:
		f.hintLog = otherLog
	}
	switch c.store {
	case older:
		if c.log == current {
			f.logGap = errors.New(MissingEntries(1, 5))
		}
	case absent, unread:
		f.storeCluster = Token{}
	case damaged:
		f.storeCluster = Token{}
		f.storeDamage = errors.New("damaged")
	case foreign:
		f.storeCluster = Token{7}
	}
	if c.hasRaftDir {
		f.raftDir = "log"
		f.hadLogHere = f.identity.ID != ""
		f.isRaftDirBlank = c.log == absent
	}
	return f
}

func TestEveryStartKeepsItsInvariants(t *testing.T) {
	t.Parallel()
	isIntact := func(s fileState) bool { return s != absent && s != damaged }
	wasChecked := map[string]bool{}
	for c := range allStartCases() {
		f := c.facts()
		p := planStart(f)
		starts, waits := p.refusal == nil, p.waitsForAdmission()
		hasOwnVotes := c.identity == current && (c.log == current || c.log == unread)
		usesLog := starts && p.log.action == useFile && c.log != absent
		for _, rule := range []struct {
			name           string
			applies, holds bool
		}{
			{"a refused start moves nothing", !starts, max(p.identity.action, p.log.action, p.hint.action, p.store.action) == useFile},
			{"a log is only used with its own identity", usesLog, hasOwnVotes},
			{"own files are used", hasOwnVotes && f.logGap == nil, p.identity.action == useFile && p.log.action == useFile},
			{"no intact log is moved before an admission", isIntact(c.log), p.log.action != moveNow},
			{"no intact identity is moved before an admission", isIntact(c.identity), p.identity.action != moveNow},
			{"an absent log may be late", c.hasPeers && c.identity == current && c.log == absent, waits},
			{"an absent identity may be late", c.hasPeers && c.identity == absent && isIntact(c.log), waits},
			{"an identity is not moved while its log waits", waits, p.identity.action != moveNow},
			{"a log does not outlive its identity", p.identity.action != useFile, p.log.action == p.identity.action},
			{"a node with peers starts, except in a foreign directory", c.hasPeers && c.identity != foreign, starts},
			{"a whole foreign directory is refused", c.identity == foreign && c.log == foreign, !starts},
			{"the only node waits for no admission", !c.hasPeers, !waits},
			{"the only node gives up no file but its hint", !c.hasPeers, max(p.identity.action, p.log.action, p.store.action) == useFile},
			{
				"the only node loses no change to a late raft_dir",
				!c.hasPeers && c.hasRaftDir && !c.hasStoppedCleanly && c.identity == current && c.log == absent, !starts,
			},
			{"an own store is kept", c.store != damaged && c.store != foreign, p.store.action == useFile},
			{"a damaged store is not served", starts && c.store == damaged, p.store.action == moveNow},
			{
				"a foreign store is not served", starts && c.store == foreign && (c.hasPeers || c.identity != absent),
				p.store.action == moveNow,
			},
		} {
			if rule.applies && !rule.holds {
				t.Fatalf("%s: %+v has the plan %+v", rule.name, c, p)
			}
			wasChecked[rule.name] = wasChecked[rule.name] || rule.applies
		}
	}
	for name, ok := range wasChecked {
		if !ok {
			t.Errorf("no case has checked that %s", name)
		}
	}
}

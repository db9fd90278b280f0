package datadir

import (
	"errors"
	"io/fs"
	"iter"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/boltfile"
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
			c := startCase{
				identity:          states[n%6],
				log:               states[n/6%6],
				hint:              states[n/36%6],
				store:             states[n/216%6],
				hasRaftDir:        n/1296&1 != 0,
				hasPeers:          n/1296&2 != 0,
				hasStoppedCleanly: n/1296&4 != 0,
			}
			// Only a log and a store can be skipped, and only after a clean stop.
			mayBeSkipped := c.log != unread || c.identity == current
			isPossible := c.identity != unread && c.hint != unread && mayBeSkipped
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
		log:            raftlog.Facts{Exists: true, ID: ownLog, Boot: mark, Prior: mark, First: 1, Last: 9, Term: 2},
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
		f.log = raftlog.Facts{Exists: true}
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
		starts := p.refusal == nil
		waits := p.waitsForAdmission()
		hasOwnVotes := c.identity == current && (c.log == current || c.log == unread)
		usesLog := starts && p.log.action == useFile && c.log != absent
		hasLateLog := c.hasRaftDir && c.identity == current && c.log == absent
		knowsCluster := c.hasPeers || c.identity != absent

		for _, rule := range []struct {
			name           string
			applies, holds bool
		}{
			{
				name:    "a refused start moves nothing",
				applies: !starts,
				holds:   max(p.identity.action, p.log.action, p.hint.action, p.store.action) == useFile,
			},
			{name: "a log is only used with its own identity", applies: usesLog, holds: hasOwnVotes},
			{
				name:    "own files are used",
				applies: hasOwnVotes && f.logGap == nil,
				holds:   p.identity.action == useFile && p.log.action == useFile,
			},
			{name: "no intact log is moved before an admission", applies: isIntact(c.log), holds: p.log.action != moveNow},
			{name: "no intact identity is moved before an admission", applies: isIntact(c.identity), holds: p.identity.action != moveNow},
			{name: "an absent log may be late", applies: c.hasPeers && c.identity == current && c.log == absent, holds: waits},
			{name: "an absent identity may be late", applies: c.hasPeers && c.identity == absent && isIntact(c.log), holds: waits},
			{name: "an identity is not moved while its log waits", applies: waits, holds: p.identity.action != moveNow},
			{name: "a log does not outlive its identity", applies: p.identity.action != useFile, holds: p.log.action == p.identity.action},
			{name: "a node with peers starts, except in a foreign directory", applies: c.hasPeers && c.identity != foreign, holds: starts},
			{name: "a whole foreign directory is refused", applies: c.identity == foreign && c.log == foreign, holds: !starts},
			{name: "the only node waits for no admission", applies: !c.hasPeers, holds: !waits},
			{
				name:    "the only node gives up no file but its hint",
				applies: !c.hasPeers,
				holds:   max(p.identity.action, p.log.action, p.store.action) == useFile,
			},
			{
				name:    "the only node loses no change to a late raft_dir",
				applies: !c.hasPeers && !c.hasStoppedCleanly && hasLateLog,
				holds:   !starts,
			},
			{name: "an own store is kept", applies: c.store != damaged && c.store != foreign, holds: p.store.action == useFile},
			{name: "a damaged store is not served", applies: starts && c.store == damaged, holds: p.store.action == moveNow},
			{
				name:    "a foreign store is not served",
				applies: starts && c.store == foreign && knowsCluster,
				holds:   p.store.action == moveNow,
			},
		} {
			if rule.applies {
				require.True(t, rule.holds, "%s: %+v", rule.name, c)
			}
			wasChecked[rule.name] = wasChecked[rule.name] || rule.applies
		}
	}

	for name, ok := range wasChecked {
		assert.True(t, ok, "no case has checked that %s", name)
	}
}

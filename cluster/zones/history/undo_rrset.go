package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The undo of an RRset is a three-way merge. Its inputs are the RRset before the change, after it,
// and now (current). Its result (wanted) starts as current. Each record, the TTL and the comments
// are then judged by the same basic rule:
//
//	before = after     the change did not touch it: keep it
//	current = after    it is as the change left it: restore before
//	current = before   a later change has already reverted it: keep it
//	otherwise          a later change has set a third value: a conflict
//
// A conflict in a record or in the TTL leaves the whole RRset as it is. The functions below describe
// their exceptions to the rule.
//
// For example, a change has replaced the record a by b, so before is {a} and after is {b}:
//
//	current   wanted
//	{b}       {a}
//	{b, c}    {a, c}   c was added later, and stays
//	{a}       {a}      nothing remains to be undone
//	{c}       {c}      a conflict: c may be the replacement of b, so a does not return next to it
//
// A record is "written" unless the cluster generates it, and "served" unless it is disabled.

// rrsetUndo reverses the effect of one change on one RRset, record by record.
type rrsetUndo struct {
	*Restorer
	t                      record.Type
	before, after, current rrsetState              // before and after the change, and now
	expired                func(rdata []byte) bool // reports whether the end of its lease removed a record
	addedLater             func(rdata []byte) bool // reports whether a later change has added or enabled a record
	commentsExpired        bool                    // the end of a lease removed the comments
	earlierTTL             optionalTTL             // the TTL before the change, without changes that were undone since (ttlWithout)

	// The results of run. endedLeases counts the records that do not return, since their lease has ended.
	wanted      rrsetState
	endedLeases int

	// The steps of run set these flags and never clear them. contentUndo.undoName reports the three
	// conflicts as omissions, the last two only in the absence of the first. changedAgain alone is no
	// omission, but fails the undo if a later unconfirmed change has modified the RRset.
	changedAgain      bool // something that the change wrote or removed is no longer as it left it
	conflict          bool // the whole RRset stays as it is
	commentConflict   bool // only its comments stay
	ownershipConflict bool // a removed record was added again, and keeps other attributes than it had
}

// run computes the results. The records come first, since undoChosenTTL and undoComments depend on
// the wanted ones. undoChosenTTL follows undoTTL, whose wanted.servedTTL it may overwrite.
func (u *rrsetUndo) run() {
	u.wanted = u.current
	overtaken := u.undoRecords()
	u.conflict = u.conflict || (overtaken && u.revertsRecords()) // the last row of the example

	u.undoTTL()
	u.undoChosenTTL()

	if u.conflict {
		u.wanted = u.current
		u.endedLeases = 0
		u.changedAgain = true
		return
	}

	u.undoComments()

	// Signatures by another server have no conflicts: those that the change added go, those that it
	// removed return, and none remain if the undo removes the last served record.
	removed := record.WithoutRData(record.TypeRRSIG, u.before.sigs, u.after.sigs)
	added := record.WithoutRData(record.TypeRRSIG, u.after.sigs, u.before.sigs)
	u.wanted.sigs = record.PatchRData(record.TypeRRSIG, u.current.sigs, added, removed)
	if len(u.wanted.served()) == 0 && len(u.current.served()) > 0 {
		u.wanted.sigs = nil
	}
}

// revertsRecords reports whether the wanted records differ from the current ones.
func (u *rrsetUndo) revertsRecords() bool {
	return !slices.EqualFunc(u.wanted.records, u.current.records, recordState.same)
}

// undoRecords restores the written records that the change affected. overtaken reports whether a later
// change has already reverted a record that the change added or modified.
func (u *rrsetUndo) undoRecords() (overtaken bool) {
	// Records that only later changes have added are not visited, and so stay in wanted. After a
	// conflict, run discards everything that was restored here.
	for _, data := range rdataOf(u.t, &u.before, &u.after) {
		before := u.before.written(u.t, data)
		after := u.after.written(u.t, data)
		current := u.current.written(u.t, data)

		// The first case that matches applies. Two absent records are the same.
		switch {
		case before.same(after) && before.Expires <= after.Expires:
			// The change left the record alone, or only renewed its lease.
		case current.same(after) && after.isServed() && u.addedLater(data):
			// It looks untouched, but a later change that is still in effect has added or enabled it again.
			u.conflict = true
		case current.same(after):
			// It is as the change left it.
			restored, leaseEnded := u.restoredRecord(before, current)
			u.wanted.put(u.t, data, restored)
			if leaseEnded {
				u.endedLeases++
			}
		case after.Expires != 0 && !current.exists && u.expired(data):
			// It is gone because its lease has ended, which is no conflict.
			restored, _ := u.restoredRecord(before, current)
			u.wanted.put(u.t, data, restored)
		case !after.exists:
			// The change removed it, and a later one added it again. It stays as it is now; restored
			// only serves to compare its owner, lease and disabled state with those that it had.
			u.changedAgain = true
			restored, leaseEnded := u.restoredRecord(before, recordState{})
			restored.Shared = current.Shared
			restored.RData = current.RData
			u.ownershipConflict = u.ownershipConflict || (!leaseEnded && !current.same(restored))
		case current.same(before):
			// The change added or modified it, and a later one has reverted that.
			u.changedAgain = true
			overtaken = true
		default:
			// A later change has given it a third state.
			u.conflict = true
		}
	}
	return overtaken
}

// undoTTL restores the TTL of the written records, unless a later change has set it. The value that
// returns is earlierTTL, which equals before.ttl unless earlier changes were undone as well.
//
// For example, a change has raised the TTL from 60 to 300:
//
//	current TTL                        wanted TTL
//	300                                60
//	60                                 60
//	900, set by adding a record        900
//	900, set without adding a record   900, and a conflict
func (u *rrsetUndo) undoTTL() {
	// If no written record is served now, the letter case of the name and the served TTL return, too.
	// The exception is an RRset that serves generated records now, and served no written one before.
	if !u.current.servesWritten() && (u.before.servesWritten() || len(u.current.served()) == 0) {
		u.wanted.owner = u.before.owner
		u.wanted.servedTTL = u.before.servedTTL
	}

	// The change found written records (hadRecords), left some behind (leftRecords), and altered their TTL.
	hadRecords := u.before.hasWritten()
	leftRecords := u.after.hasWritten()
	changedTTL := hadRecords && leftRecords && u.before.ttl != u.after.ttl

	switch {
	case !u.current.hasWritten():
		// No remaining record has a TTL to keep.
		u.wanted.ttl = u.before.ttl
		u.changedAgain = u.changedAgain || changedTTL
		if hadRecords {
			u.wanted.ttl = u.earlierTTL.ttl
		}
	case !leftRecords:
		// All current records were added later, with their own TTL.
	case u.current.ttl == u.after.ttl:
		// The TTL is as the change left it. It is restored if the change altered it, or if the change
		// created the RRset after a removal that was undone since.
		if u.earlierTTL.exists && (changedTTL || !hadRecords) {
			u.wanted.ttl = u.earlierTTL.ttl
		}
	case hadRecords && u.current.ttl == u.before.ttl, u.current.writtenTTL() == u.earlierTTL,
		u.hasLaterRecord():
		// The TTL has changed since, and stays without a conflict: it is back at its old value, or it
		// may have come with a later record, since adding a record sets the TTL of its RRset.
		u.changedAgain = u.changedAgain || changedTTL
	default:
		// A later change has set a third TTL without adding a record. That conflicts with a change that
		// set the TTL itself, or whose records are still served with the new TTL.
		u.conflict = u.conflict || changedTTL || u.servesWrittenByChange()
	}
}

// undoChosenTTL is undoTTL for a DS RRset that serves only generated records. Users can still choose
// its TTL (hasChosenTTL), which is in servedTTL. If no case matches, the TTL stays as undoTTL left it.
func (u *rrsetUndo) undoChosenTTL() {
	before := u.before.servedTTL
	after := u.after.servedTTL
	current := u.current.servedTTL

	switch {
	case !u.before.hasChosenTTL(u.t) || !u.wanted.hasChosenTTL(u.t):
		// The RRset was not of this kind before the change, or will not be after the undo.
	case len(u.after.served()) == 0, current == after && before != after:
		// Either the change removed the records, which the signer adds again, or it set a TTL that the
		// RRset still has.
		u.wanted.servedTTL = before
	case before != after && current != before && !u.after.servesWritten():
		// The change set the TTL of the generated records, which has a third value by now.
		u.conflict = true
	}
}

// hasLaterRecord reports whether a record was added or enabled after the change.
func (u *rrsetUndo) hasLaterRecord() bool {
	return slices.ContainsFunc(u.current.records, func(r recordState) bool {
		at, existed := u.after.search(u.t, r.RData)
		return !existed || (u.after.records[at].disabled && !r.disabled)
	})
}

// servesWrittenByChange reports whether a record that the change added or enabled is still served.
func (u *rrsetUndo) servesWrittenByChange() bool {
	added := record.WithoutRData(u.t, u.after.served(), u.before.served())
	return len(record.WithoutRData(u.t, added, u.current.served())) < len(added)
}

// undoComments merges the comments of the RRset, which count as one value. The first two cases are
// exceptions to the basic rule, since comments also disappear together with their records.
func (u *rrsetUndo) undoComments() {
	before := u.before.comments
	after := u.after.comments
	current := u.current.comments
	lostRecords := len(u.current.records) == 0 && len(u.after.records) > 0
	outlived := lostRecords && len(current) > 0 // they describe the generated addresses that replaced the records

	switch {
	case len(u.wanted.records) == 0 && len(u.before.records) > 0 && !outlived: // they go with the last record
		u.wanted.comments = nil
	case u.commentsExpired && len(current) == 0 && u.revertsRecords():
		// They went with the end of a lease, and return with the restored records.
		u.wanted.comments = before
	case slices.Equal(before, after):
		// The change did not touch them, but they may have gone with the last record since.
		if lostRecords && !outlived {
			u.wanted.comments = before
		}
	case slices.Equal(current, after):
		// They are as the change left them.
		u.wanted.comments = before
	default:
		// They were changed again, and stay. That is no conflict if they have their old texts.
		u.changedAgain = true
		u.commentConflict = !slices.EqualFunc(current, before, haveSameText)
	}
}

// haveSameText reports whether two comments differ at most in their author and time.
func haveSameText(a, b record.Comment) bool { return a.Text == b.Text }

// An undo keeps a TTL that came with a later record. If that later change is undone as well, the TTL
// that it found is one of an undone change, and must not return.
//
// For example, an RRset has the record a with the TTL 60. Change 1 adds b with the TTL 86400, which
// then also applies to a. Change 2 removes a. The undo of 1 removes b. The undo of 2 must restore a
// with the TTL 60, although change 2 found 86400.

// undoneChanges are the changes before some change that were completely undone after it.
type undoneChanges struct {
	*versions
	byRRset map[string][]int   // indexes of their versions, by rrsetKey; "" has loads, which may affect any RRset
	states  map[int]*zoneState // by index; nil if the version is unavailable
}

// undoneBefore returns the undoneChanges up to the version first. status has the later undos.
func (vs *versions) undoneBefore(first int, status undoStatus) *undoneChanges {
	u := &undoneChanges{vs, map[string][]int{}, map[int]*zoneState{}}
	for i := 1; i <= first; i++ {
		d := vs.list[i].entry
		if d == nil || status.undone(d.Change, &d.Attribution) != statusUndone {
			continue
		}
		add := func(key string) { u.byRRset[key] = append(u.byRRset[key], i) }
		if d.Start {
			add("")
		}
		for _, set := range slices.Concat(d.Removed, d.Added) {
			add(rrsetKey(set.Name, set.Type))
		}
		for _, a := range d.Attributes {
			add(rrsetKey(a.Name, a.Type))
		}
	}
	return u
}

// optionalTTL is the TTL of an RRset that may not exist.
type optionalTTL struct {
	ttl    uint32
	exists bool
}

func (s *rrsetState) writtenTTL() optionalTTL {
	if !s.hasWritten() {
		return optionalTTL{}
	}
	return optionalTTL{s.ttl, true}
}

// ttlWithout returns the TTL that an RRset would have had without the undone changes. It follows the
// TTL of set back through these changes, newest first: if one of them left the followed TTL, the
// search continues with the TTL that this change found.
func (u *undoneChanges) ttlWithout(name record.Name, id rrsetID, set rrsetState) optionalTTL {
	result := set.writtenTTL()
	indexes := slices.Concat(u.byRRset[rrsetKey(name, id.storedType())], u.byRRset[""])
	slices.Sort(indexes)

	followed := result // unlike result, it also passes through states in which the RRset did not exist
	for _, i := range slices.Backward(slices.Compact(indexes)) {
		before := u.state(i - 1)
		after := u.state(i)
		if before == nil || after == nil {
			break
		}

		was := before.at(name)[id]
		is := after.at(name)[id]
		if is.writtenTTL() == followed {
			followed = was.writtenTTL()
		}
		if followed.exists {
			result = followed
		}
	}
	return result
}

// state returns the version with the index i, or nil if it is unavailable. It caches both outcomes.
func (u *undoneChanges) state(i int) *zoneState {
	state, known := u.states[i]
	if !known {
		state, _ = u.stateAt(i, "")
		u.states[i] = state
	}
	return state
}

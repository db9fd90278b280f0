package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// rrsetUndo reverses the effect of one change on one RRset, record by record.
type rrsetUndo struct {
	*Restorer
	t                      record.Type
	before, after, current rrsetState              // before and after the change, and now
	expired                func(rdata []byte) bool // reports whether the end of its lease removed a record
	addedLater             func(rdata []byte) bool // reports whether a later change has added or enabled a record
	commentsExpired        bool                    // the end of a lease removed the comments
	earlierTTL             optionalTTL             // the TTL before the change, without changes that were undone since

	wanted            rrsetState
	endedLeases       int
	changedAgain      bool // something that the change wrote or removed is no longer as it left it
	conflict          bool // therefore, the RRset stays as it is
	commentConflict   bool // only its comments stay
	ownershipConflict bool // a removed record was added again, and keeps other attributes than it had
}

// run sets wanted.
func (u *rrsetUndo) run() {
	u.wanted = u.current
	overtaken := u.undoRecords()
	u.conflict = u.conflict || (overtaken && u.revertsRecords()) // the removed record may have a replacement
	u.undoTTL()
	u.undoChosenTTL()
	if u.conflict {
		u.wanted = u.current
		u.endedLeases = 0
		u.changedAgain = true
		return
	}
	u.undoComments()
	removed := record.WithoutRData(record.TypeRRSIG, u.before.sigs, u.after.sigs)
	added := record.WithoutRData(record.TypeRRSIG, u.after.sigs, u.before.sigs)
	u.wanted.sigs = record.PatchRData(record.TypeRRSIG, u.current.sigs, added, removed)
	if len(u.wanted.served()) == 0 && len(u.current.served()) > 0 {
		u.wanted.sigs = nil
	}
}

func (u *rrsetUndo) revertsRecords() bool {
	return !slices.EqualFunc(u.wanted.records, u.current.records, recordState.same)
}

// undoRecords restores the records that the change affected. overtaken reports whether a later
// change has already reverted a record that it wrote.
func (u *rrsetUndo) undoRecords() (overtaken bool) {
	// A three-way merge: wanted starts as the current RRset, so records that only later changes have
	// added stay. After a conflict, run discards everything that was restored here.
	for _, data := range rdataOf(u.t, &u.before, &u.after) {
		before := u.before.written(u.t, data)
		after := u.after.written(u.t, data)
		current := u.current.written(u.t, data)
		switch {
		case before.same(after) && before.Expires <= after.Expires:
			// The change left the record alone, or only renewed its lease.
		case current.same(after) && after.isServed() && u.addedLater(data): // it is no longer the record of the change
			u.conflict = true
		case current.same(after):
			restored, leaseEnded := u.restoredRecord(before, current)
			u.wanted.put(u.t, data, restored)
			if leaseEnded {
				u.endedLeases++
			}
		case after.Expires != 0 && !current.exists && u.expired(data):
			// The end of a lease is no conflict.
			restored, _ := u.restoredRecord(before, current)
			u.wanted.put(u.t, data, restored)
		case !after.exists: // it was added again
			u.changedAgain = true
			restored, leaseEnded := u.restoredRecord(before, recordState{})
			restored.Shared = current.Shared
			restored.RData = current.RData
			u.ownershipConflict = u.ownershipConflict || (!leaseEnded && !current.same(restored))
		case current.same(before):
			u.changedAgain = true
			overtaken = true
		default:
			u.conflict = true
		}
	}
	return overtaken
}

// undoTTL restores the TTL, unless a later change has set it.
func (u *rrsetUndo) undoTTL() {
	if !u.current.servesWritten() && (u.before.servesWritten() || len(u.current.served()) == 0) { // otherwise generated records remain
		u.wanted.owner = u.before.owner
		u.wanted.servedTTL = u.before.servedTTL
	}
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
		if u.earlierTTL.exists && (changedTTL || !hadRecords) {
			u.wanted.ttl = u.earlierTTL.ttl
		}
	case hadRecords && u.current.ttl == u.before.ttl, u.current.writtenTTL() == u.earlierTTL,
		u.hasLaterRecord(): // adding a record sets the TTL of its RRset
		u.changedAgain = u.changedAgain || changedTTL
	default:
		u.conflict = u.conflict || changedTTL || u.servesWrittenByChange()
	}
}

// undoChosenTTL is undoTTL for generated records.
func (u *rrsetUndo) undoChosenTTL() {
	before := u.before.servedTTL
	after := u.after.servedTTL
	current := u.current.servedTTL

	switch {
	case !u.before.hasChosenTTL(u.t) || !u.wanted.hasChosenTTL(u.t):
	case len(u.after.served()) == 0, current == after && before != after: // the signer adds a removed record again
		u.wanted.servedTTL = before
	case before != after && current != before && !u.after.servesWritten():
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
		u.wanted.comments = before
	case slices.Equal(before, after):
		if lostRecords && !outlived {
			u.wanted.comments = before
		}
	case slices.Equal(current, after):
		u.wanted.comments = before
	default:
		u.changedAgain = true
		u.commentConflict = !slices.EqualFunc(current, before, haveSameText)
	}
}

// haveSameText reports whether two comments differ at most in their author and time.
func haveSameText(a, b record.Comment) bool { return a.Text == b.Text }

// An undo keeps a TTL that came with a later record. If that later change is undone as well, the TTL
// that it found is one of an undone change, and must not return.

// undoneChanges are the changes before some change that were completely undone after it.
type undoneChanges struct {
	*versions
	byRRset map[string][]int   // indexes of their versions, by rrsetKey; "" has loads, which may affect any RRset
	states  map[int]*zoneState // by index; nil if the version is unavailable
}

// undoneBefore returns the undoneChanges up to the version first. status has the later undos.
func (s *versions) undoneBefore(first int, status undoStatus) *undoneChanges {
	u := &undoneChanges{s, map[string][]int{}, map[int]*zoneState{}}
	for i := 1; i <= first; i++ {
		d := s.list[i].entry
		if d == nil || status.undone(d.Change, &d.Attribution) != statusUndone {
			continue
		}
		add := func(key string) { u.byRRset[key] = append(u.byRRset[key], i) }
		if d.Start {
			add("")
		}
		for _, set := range slices.Concat(d.Removed, d.Added) {
			add(rrsetKey(set.Owner, set.Type))
		}
		for _, a := range d.Attributes {
			add(rrsetKey(a.Owner, a.Type))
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

// ttlWithout returns the TTL that an RRset would have had without the undone changes.
func (u *undoneChanges) ttlWithout(name record.Name, id rrsetID, set rrsetState) optionalTTL {
	result := set.writtenTTL()
	indexes := slices.Concat(u.byRRset[rrsetKey(name, id.storedType())], u.byRRset[""])
	slices.Sort(indexes)
	followed := result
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

func (u *undoneChanges) state(i int) *zoneState {
	state, known := u.states[i]
	if !known {
		state, _ = u.stateAt(i, "")
		u.states[i] = state
	}
	return state
}

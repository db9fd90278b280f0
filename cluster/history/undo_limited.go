package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The undo of a limited writer's change must not give it more than its access rule does: others may
// have taken a name that it has given up. The automatic undo overrides owners, so the state machine
// does not check this.

// confine removes from wanted what a limited writer could not do to the records of others. It
// returns the RRsets that stay as they are for that reason.
func (c *contentUndo) confine(name record.Name, wanted, after, current nameState) (kept []rrsetID) {
	isOwn := func(r recordState) bool { return r.Owner == c.owner }
	isForeign := func(r recordState) bool { return !r.generated && !isOwn(r) }
	var holdsName, nameTaken, blocked bool
	shared := map[rrsetID]bool{} // its TTL or comments stay
	taken := map[rrsetID]bool{}  // others have added records since the change
	for id, set := range current {
		left := after[id]
		taken[id] = slices.ContainsFunc(set.records, func(r recordState) bool {
			return isForeign(r) && !left.written(id.t, r.RData).exists
		})
		holdsName, nameTaken = holdsName || slices.ContainsFunc(set.records, isOwn), nameTaken || taken[id]
	}
	for id, want := range wanted {
		is := current[id]
		changesTTL := want.ttl != is.ttl
		if slices.ContainsFunc(is.records, isForeign) && (changesTTL || !slices.Equal(want.comments, is.comments)) {
			want.ttl, want.comments = is.ttl, is.comments
			wanted[id], shared[id] = want, true
		}
		if !slices.ContainsFunc(want.records, func(r recordState) bool { return !r.Shared && !is.written(id.t, r.RData).exists }) {
			continue
		}
		hidesNames := id.t == record.TypeNS || id.t == record.TypeDNAME
		blocked = blocked || nameTaken && (!holdsName || hidesNames) || taken[id] && !slices.ContainsFunc(is.records, isOwn) ||
			hidesNames && c.hasLaterRecordsBelow(name)
	}
	for _, id := range rrsetsOf(wanted) {
		if shared[id] || blocked && !slices.EqualFunc(wanted[id].records, current[id].records, recordState.same) {
			kept = append(kept, id)
		}
		if blocked { // a deletion is never applied without its replacement
			wanted[id] = current[id]
		}
	}
	return kept
}

// hasLaterRecordsBelow reports whether others have records at names below a name that have changed
// since the change.
func (c *contentUndo) hasLaterRecordsBelow(name record.Name) bool {
	for below := range c.after.changed {
		if below == name || !below.In(name) {
			continue
		}
		for _, set := range c.restore.current.at(below) {
			if slices.ContainsFunc(set.records, func(r recordState) bool { return r.Owner != c.owner }) {
				return true
			}
		}
	}
	return false
}

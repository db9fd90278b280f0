package history

import (
	"github.com/eider-dns/eider/store/record"
)

// The load of a dump adds records for other owners than its own without an override, so its undo removes
// them without one (record.RestoringFor). Records of the change's own owner still need that owner.

// addOwners adds to the plan the other owners for which the change has added records at a name.
func (c *contentUndo) addOwners(before, after nameState) {
	for id, set := range after {
		was := before[id]
		for _, r := range set.records {
			if !r.Excludes(c.owner) || was.written(id.t, r.RData).exists {
				continue
			}
			if c.plan.addedFor == nil {
				c.plan.addedFor = map[record.OwnerID]bool{}
			}
			c.plan.addedFor[r.Owner] = true
		}
	}
}

// addLoadedOwners is addOwners for a large load, whose names the undo does not visit.
func (c *contentUndo) addLoadedOwners() {
	names := nameSet{}
	names.addByOwnership(c.after, func(ownership record.Ownership) bool { return ownership.Excludes(c.owner) })
	for name := range names {
		c.addOwners(c.before.at(name), c.after.at(name))
	}
}

package history

import (
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file is the entry to the undo of a change by its number. FindChange collects the "parts" of
// the change, which are its entries in the journals of the zones. UndoChange derives from them what
// happened to each zone, and lets a zoneUndo (undo_zone.go) add the reversal to one common plan.
// Nothing is applied here: the caller proposes the change of the plan.

// ErrNoChange is wrapped by errors about a change that is not in the history, or not completely.
var ErrNoChange = errors.New("`eider changes` lists the changes that can be undone")

// Change is a change in the history: its effects on one or more zones.
type Change struct {
	Number      uint64
	Parts       []store.JournalEntry
	Attribution record.Attribution

	// Limited is set by the caller if the owner of the change undoes it, and is limited to its own
	// records.
	Limited bool

	isPartial       bool // Parts lacks zones in which the change stays in effect
	hasDroppedParts bool // the journals no longer have all its zones

	repetitions []store.JournalEntry // see scannedEntry.repetition

	members     []*Change // of a batch (undo_batch.go), newest first; the other fields are those of the first
	names       nameSet   // of a member: the names that it has changed
	isRemainder bool      // see Split
}

// FindChange returns the change with this number.
func FindChange(view store.Reader, number uint64) (Change, error) {
	parts, isComplete := view.ChangeParts(number)
	switch {
	case len(parts) == 0:
		return Change{}, UnknownChangeError(number)
	case !isComplete:
		return Change{}, fmt.Errorf("change %d affected several zones, and the history of one no longer contains it; "+
			"use `eider zone rollback`: %w", number, ErrNoChange)
	}
	return Change{Number: number, Parts: parts, Attribution: parts[0].Attribution}, nil
}

// UnknownChangeError returns the error about a change that is not in the history.
func UnknownChangeError(number uint64) error {
	return fmt.Errorf("change %d is not in the history, or only a part of it: %w", number, ErrNoChange)
}

// Unconfirmed returns the change as an unconfirmed change, if it is waiting for confirmation.
func (c *Change) Unconfirmed(view store.Reader) (UnconfirmedChange, bool) {
	for _, change := range UnconfirmedChanges(view) {
		if change.ID == c.Attribution.UnconfirmedID && change.Index == c.Parts[0].Index {
			return change, true
		}
	}
	return UnconfirmedChange{}, false
}

// Entries describes what the change did in each zone, without its records and its status.
func (c *Change) Entries(view store.Reader) (entries []ChangeEntry) {
	for _, part := range c.Parts {
		if d, ok := part.Diff(); ok {
			e := visibleChange(view, part.Zone, &d, false)
			e.setAgain(view, part.Zone, part.Again)
			e.Confirmation = ""
			entries = append(entries, e)
		}
	}
	return entries
}

// oldestIndex returns the log index of the change, or of the oldest member of a batch.
func (c *Change) oldestIndex() uint64 {
	if len(c.members) > 0 {
		return c.members[len(c.members)-1].Parts[0].Index
	}
	return c.Parts[0].Index
}

// effects returns the effects of the change on each zone. The history has no settings.
func (c *Change) effects(view store.Reader) (zones []record.UnconfirmedZone) {
	positions := map[record.Name]int{}
	for _, part := range c.Parts {
		if i := slices.IndexFunc(c.repetitions, func(e store.JournalEntry) bool { return e.Zone.Equal(part.Zone) }); i >= 0 {
			part = c.repetitions[i]
		}

		d, _ := part.Diff()
		at, isKnown := positions[part.Zone]
		if !isKnown {
			at = len(zones)
			positions[part.Zone] = at
			zones = append(zones, record.UnconfirmedZone{Zone: part.Zone.String(), From: d.From, Made: startsZone(view, &part, &d)})
		}
		zones[at].To = d.To
		zones[at].Deleted = d.Deleted
	}
	return zones
}

// UndoChange returns the plan that reverses a change, except for RRsets in which a later change
// conflicts with it. If the change is waiting for confirmation, the plan also ends the wait. The
// caller adds the owner and the override to the change.
func (r *Restorer) UndoChange(c *Change) (Plan, error) {
	if change, pending := c.Unconfirmed(r.View); pending {
		if c.isPartial {
			return Plan{}, fmt.Errorf("change %d is waiting for confirmation, and can only be undone in all its zones: `%s`",
				c.Number, suggest.Command("eider undo %v", c.Number))
		}
		return r.UndoUnconfirmed(&change)
	}

	numbers := c.Numbers()
	plan, err := planWithNameServers(func(nameServers nameSet) (Plan, error) {
		plan := Plan{Omissions: Omissions{owner: c.Attribution.Owner}}
		for _, effects := range c.effects(r.View) {
			u := zoneUndo{Restorer: r, plan: &plan, effects: &effects, owner: plan.owner, limited: c.Limited, nameServers: nameServers}
			u.isPart = func(d *store.Diff) bool { return slices.Contains(numbers, d.Change) }
			u.index = c.oldestIndex()
			u.batchNames = c.batchNames()
			if err := u.run(); err != nil {
				return Plan{}, err
			}
		}
		return plan, nil
	})
	if err != nil {
		return Plan{}, fmt.Errorf("cannot undo change %d: %w", c.Number, err)
	}

	if len(plan.Change.Ops) == 0 && len(plan.NotUndone) > 0 {
		return Plan{}, &conflictError{plan.Omissions, func(left *Omissions) error {
			return fmt.Errorf("cannot undo change %d, since all that it did %s; undo the later changes first",
				c.Number, left.explainNotUndone())
		}}
	}

	for _, member := range c.members {
		delete(plan.addedFor, member.Attribution.Owner)
	}
	r.attribute(&plan, record.ChangeRef(c.Number), c.Attribution.String(), numbers...)
	plan.Change.Partly = plan.Change.Partly || c.isPartial
	r.finish(&plan)
	if err := plan.checkSize(); err != nil {
		return Plan{}, fmt.Errorf("cannot undo change %d: %w; use `eider zone rollback --force`, or load a zone file", c.Number, err)
	}
	return plan, nil
}

// The undo of a limited writer's change must not give it more than its access rule does: others may
// have taken a name that it has given up. The automatic undo overrides owners, so the state machine
// does not check this.

// confine removes from wanted what a limited writer could not do to the records of others. It
// returns the RRsets that stay as they are for that reason.
func (c *contentUndo) confine(name record.Name, wanted, after, current nameState) (kept []rrsetID) {
	isOwn := func(r recordState) bool { return r.Owner == c.owner }
	isForeign := func(r recordState) bool { return !r.generated && !isOwn(r) }

	var holdsName, nameTaken bool
	taken := map[rrsetID]bool{} // others have added records since the change
	for id, set := range current {
		left := after[id]
		taken[id] = slices.ContainsFunc(set.records, func(r recordState) bool {
			return isForeign(r) && !left.written(id.t, r.RData).exists
		})
		holdsName = holdsName || slices.ContainsFunc(set.records, isOwn)
		nameTaken = nameTaken || taken[id]
	}

	// isBlocked reports whether the records of others prevent the writer from adding to an RRset.
	isBlocked := func(id rrsetID) bool {
		hidesNames := id.t == record.TypeNS || id.t == record.TypeDNAME
		if nameTaken && (!holdsName || hidesNames) {
			return true
		}
		if taken[id] && !slices.ContainsFunc(current[id].records, isOwn) {
			return true
		}
		return hidesNames && c.hasLaterRecordsBelow(name)
	}

	blocked := false
	shared := map[rrsetID]bool{} // its TTL or comments stay
	for id, want := range wanted {
		is := current[id]
		changesTTL := want.ttl != is.ttl
		if slices.ContainsFunc(is.records, isForeign) && (changesTTL || !slices.Equal(want.comments, is.comments)) {
			want.ttl = is.ttl
			want.comments = is.comments
			wanted[id] = want
			shared[id] = true
		}

		isExclusiveAddition := func(r recordState) bool { return !r.Shared && !is.written(id.t, r.RData).exists }
		if slices.ContainsFunc(want.records, isExclusiveAddition) {
			blocked = blocked || isBlocked(id)
		}
	}

	for _, id := range rrsetsOf(wanted) {
		if shared[id] || (blocked && !slices.EqualFunc(wanted[id].records, current[id].records, recordState.same)) {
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

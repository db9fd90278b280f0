package history

import (
	"errors"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Planning an undo reads the whole journal of its zone, so undoing the changes of a zone one by one
// would take quadratic time. A batch is a Change that also stands for earlier changes of the same zone,
// author and owner. One undo restores their names to the state before the oldest of them.
//
// For example, a script adds a and b, and between these changes a DHCP server adds c. The two changes of
// the script are one batch, whose undo ignores the name c. Had the DHCP server changed a or b, they
// would be undone separately: the undo of a batch cannot tell who has changed one of its names.
// The same holds if a is a delegation and c is below it, since the order of the undos then matters.

const (
	// maxBatchChanges is the number of changes in a batch, whose numbers must fit into record.MaxDetails.
	maxBatchChanges = 256
	// maxBatchNames keeps the undo of a batch within the size of an ordinary change.
	maxBatchNames = 1000
)

// errBrokenBatch means that no diffs lead through the changes of a batch.
var errBrokenBatch = errors.New("the history lacks some of the changes")

// openBatch is a batch that earlier changes may still join.
type openBatch struct {
	batch  *Change
	own    footprint // changed by the batch
	others footprint // changed by others since the current position in the journal
}

// Batches returns the selected changes in the order in which they are undone, as far as possible
// combined into batches.
func (sel *Selected) Batches() (batches []*Change) {
	open := map[record.Name][]*openBatch{}
	var previous *Change
	for i := range sel.journal {
		entry := &sel.journal[i]
		change := entry.selected
		zone := entry.Zone.Lower()
		if change == nil && len(open[zone]) == 0 {
			continue
		}

		changed, isSimple := footprintOf(&entry.JournalEntry)
		var joined *openBatch
		switch {
		case change == nil || change == previous:
		case isSimple && sel.mayJoinBatch(change):
			change.names = changed.names
			joined = joinBatch(open[zone], change, changed)
			if joined == nil {
				joined = &openBatch{batch: newBatch([]*Change{change}), own: newFootprint(), others: newFootprint()}
				joined.own.add(changed)
				open[zone] = append(open[zone], joined)
				batches = append(batches, joined.batch)
			}
		default:
			batches = append(batches, change)
		}
		if change != nil {
			previous = change
		}

		open[zone] = slices.DeleteFunc(open[zone], func(b *openBatch) bool {
			if b == joined {
				return len(b.batch.members) == maxBatchChanges || len(b.own.names) >= maxBatchNames
			}
			b.others.add(changed)
			return !isSimple || changed.overlaps(b.own)
		})
	}
	return batches
}

// mayJoinBatch reports whether a change is complete in one zone, and does not wait for confirmation.
func (sel *Selected) mayJoinBatch(c *Change) bool {
	return len(c.Parts) == 1 && !c.isPartial && sel.status.unconfirmed[c.Attribution.UnconfirmedID] == ""
}

// joinBatch adds a change to the first batch that can take it, and returns that batch or nil.
func joinBatch(open []*openBatch, c *Change, changed footprint) *openBatch {
	for _, b := range open {
		a := &b.batch.Attribution
		if a.Author == c.Attribution.Author && a.Owner == c.Attribution.Owner && !changed.overlaps(b.others) {
			b.batch.members = append(b.batch.members, c)
			b.own.add(changed)
			return b
		}
	}
	return nil
}

// footprint is the part of a zone that changes have affected.
type footprint struct {
	names nameSet // with changed records or attributes, apart from the serial
	cuts  nameSet // those with a changed delegation or DNAME record, which affects all names below
	above nameSet // the ancestors of the names
}

func newFootprint() footprint { return footprint{nameSet{}, nameSet{}, nameSet{}} }

func (f footprint) add(other footprint) {
	maps.Copy(f.names, other.names)
	maps.Copy(f.cuts, other.cuts)
	maps.Copy(f.above, other.above)
}

// overlaps reports whether both affect a common name. The cost depends only on the size of f.
func (f footprint) overlaps(other footprint) bool {
	return f.names.overlaps(other.names) || f.cuts.overlaps(other.above) || f.above.overlaps(other.cuts)
}

// footprintOf returns the footprint of an entry. isSimple is false if it affects the whole zone.
func footprintOf(entry *store.JournalEntry) (f footprint, isSimple bool) {
	d, ok := entry.Diff()
	if !ok || isAboutWholeZone(entry, &d) {
		return f, false
	}

	f = newFootprint()
	for _, set := range slices.Concat(d.Removed, d.Added) {
		isCut := set.Type == record.TypeNS && !set.Name.Equal(entry.Zone)
		if isCut || set.Type == record.TypeDNAME {
			f.cuts[set.Name.Lower()] = true
		}

		isNewSerial := set.Type == record.TypeSOA && !d.ChangesSOA()
		isDigest := set.Type == record.TypeZONEMD && set.Name.Equal(entry.Zone)
		if !isNewSerial && !isDigest {
			f.names[set.Name.Lower()] = true
		}
	}
	for i := range d.Attributes {
		f.names[d.Attributes[i].Name] = true
	}

	for name := range f.names {
		f.above.addAbove(name, entry.Zone)
	}
	return f, true
}

func (names nameSet) overlaps(others nameSet) bool {
	for name := range names {
		if others[name] {
			return true
		}
	}
	return false
}

// newBatch returns the batch of changes, which are ordered newest first.
func newBatch(members []*Change) *Change {
	batch := *members[0]
	batch.members = members
	return &batch
}

func (c *Change) isBatch() bool { return len(c.members) > 1 }

// Numbers returns the number of the change, or those of all changes in a batch, newest first.
func (c *Change) Numbers() []uint64 {
	if !c.isBatch() {
		return []uint64{c.Number}
	}

	numbers := make([]uint64, len(c.members))
	for i, member := range c.members {
		numbers[i] = member.Number
	}
	return numbers
}

// batchNames returns the names that a batch has changed, or nil for a single change.
func (c *Change) batchNames() nameSet {
	if !c.isBatch() {
		return nil
	}

	names := nameSet{}
	for _, member := range c.members {
		maps.Copy(names, member.names)
	}
	return names
}

// Split returns the parts of a batch that must be undone in its place, or nil if the result of
// Restorer.UndoChange for it is final.
func (c *Change) Split(plan *Plan, err error) []*Change {
	if !c.isBatch() || errors.Is(err, ErrConflict) {
		return nil
	}

	// The history has one status for all changes of a batch, so those with omissions are separated.
	if err != nil || len(plan.NotUndone) > 0 {
		half := len(c.members) / 2
		return []*Change{newBatch(c.members[:half]), newBatch(c.members[half:])}
	}

	// Changes that cancel each other would get no undo. They would remain in effect, and conflict with
	// the undo of earlier changes of their records.
	if !plan.HasEffect() && !c.isRemainder {
		remainder := newBatch(c.members[1:])
		remainder.isRemainder = true
		return []*Change{c.members[0], remainder}
	}
	return nil
}

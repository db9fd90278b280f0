package access

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

const (
	// fullChangeSize is the size in bytes above which a slotWriter ends a change. It leaves room
	// for one more step within record.MaxChange.
	fullChangeSize = record.MaxChange - 3*record.MaxSetting
	// settingOverhead is an upper limit for the size of an OpSetting without its value, in bytes.
	settingOverhead = 16
)

// slotWriter modifies keys and rules in steps, and packs the steps into as few changes as possible.
type slotWriter struct {
	slots       map[record.Setting]*slotEntry // after the last step
	fingerprint [8]byte

	changes []record.Change
	edit    *settinglist.Edit      // the state after changes
	pending map[record.Setting]int // size of the op for each slot that differs from that state
	size    int                    // sum of pending
}

// newSlotWriter returns a slotWriter for a view with these keys and rules.
func newSlotWriter(view Reader, entries []*slotEntry) *slotWriter {
	w := &slotWriter{slots: map[record.Setting]*slotEntry{}, edit: keyList.Edit(view), pending: map[record.Setting]int{}}
	w.fingerprint = [8]byte(w.edit.Extra())
	// All slots are read: an interrupted restore by an earlier release leaves values beyond the
	// used ones, which must not take effect when more slots are used.
	for _, list := range []*settinglist.Kind{&keyList.Kind, &ruleList.Kind} {
		for slot := range list.Limit {
			w.set(list.Setting(slot), nil)
		}
	}
	for _, e := range entries {
		w.set(e.slot, e)
	}
	return w
}

// convert changes the keys or the rules to wanted. Entries that are already stored are never
// absent, and an entry takes the place of one that it replaces in one step.
func (w *slotWriter) convert(list *settinglist.Kind, wanted []*slotEntry) error {
	var obsolete []*slotEntry // in the order of their slots
	for slot := range list.Limit {
		if e := w.slots[list.Setting(slot)]; e != nil {
			obsolete = append(obsolete, e)
		}
	}

	// replace gives entries the slots of matching obsolete ones, and returns the other entries.
	replace := func(entries []*slotEntry, matches func(e, old *slotEntry) bool) (rest []*slotEntry) {
		for _, e := range entries {
			i := slices.IndexFunc(obsolete, func(old *slotEntry) bool { return matches(e, old) })
			if i < 0 {
				rest = append(rest, e)
				continue
			}

			w.set(obsolete[i].slot, e)
			w.endStep()
			obsolete = slices.Delete(obsolete, i, i+1)
		}
		return rest
	}

	missing := replace(wanted, (*slotEntry).hasValueOf)
	missing = replace(missing, (*slotEntry).isReplacedBy)

	// A rule for several zones may have no single replacement. It remains until all are stored.
	var deferred []*slotEntry
	restricted := restrictedZones(missing)
	for _, e := range obsolete {
		if e.restrictsQueries && slices.ContainsFunc(e.zones, func(zone record.Name) bool { return restricted[zone] }) {
			deferred = append(deferred, e)
			continue
		}
		w.set(e.slot, nil)
		w.endStep()
	}

	if excess := len(wanted) + len(deferred) - list.Limit; excess > 0 {
		return fmt.Errorf("the %s of the backup cannot replace those of the cluster without a gap; "+
			"remove %d from the cluster", list.Plural, excess)
	}

	for _, e := range missing {
		w.set(w.freeSlot(list, e.slot), e)
		w.endStep()
	}
	for _, e := range deferred {
		w.set(e.slot, nil)
		w.endStep()
	}

	if !keepsSlots(list) {
		w.returnToOwnSlots(list, wanted)
	}
	return nil
}

// returnToOwnSlots moves the entries to the slots from which they were read, because the slot of a
// rule is its ID. If several entries had the same slot, the first one takes precedence.
func (w *slotWriter) returnToOwnSlots(list *settinglist.Kind, entries []*slotEntry) {
	isFinal := map[record.Setting]bool{}
	for _, e := range entries {
		if !isFinal[e.slot] && w.slots[e.slot] != e {
			w.set(w.findSlot(list.First, e), w.slots[e.slot])
			w.set(e.slot, e)
			w.endStep()
		}
		isFinal[e.slot] = true
	}
}

// keepsSlots reports whether the entries of a list stay in their slots. The history would show a key
// that moves as changed.
func keepsSlots(list *settinglist.Kind) bool {
	return list == &keyList.Kind
}

// freeSlot returns a free slot, if possible the preferred one. A key avoids the slots that the same
// change frees, so that the history shows a removal and an addition.
func (w *slotWriter) freeSlot(list *settinglist.Kind, preferred record.Setting) record.Setting {
	isFree := func(slot record.Setting) bool {
		return w.slots[slot] == nil && (!keepsSlots(list) || w.edit.Setting(slot) == nil)
	}
	if isFree(preferred) {
		return preferred
	}
	for i := range list.Limit {
		if isFree(list.Setting(i)) {
			return list.Setting(i)
		}
	}
	return w.findSlot(list.First, nil)
}

// findSlot returns the slot of an entry, or a free one for nil. Such a slot must exist.
func (w *slotWriter) findSlot(slot record.Setting, e *slotEntry) record.Setting {
	for w.slots[slot] != e {
		slot++
	}
	return slot
}

// set puts an entry into a slot; nil frees it.
func (w *slotWriter) set(slot record.Setting, e *slotEntry) {
	var value []byte
	if e != nil {
		value = e.value
	}
	w.slots[slot] = e
	w.size -= w.pending[slot]
	delete(w.pending, slot)
	if !bytes.Equal(value, w.edit.Setting(slot)) {
		w.pending[slot] = settingOverhead + len(value)
		w.size += w.pending[slot]
	}
}

// endStep ends the current change if it is full.
func (w *slotWriter) endStep() {
	if w.size > fullChangeSize {
		w.endChange()
	}
}

// endChange appends a change with the pending slots, unless nothing differs.
func (w *slotWriter) endChange() {
	for _, slot := range slices.Sorted(maps.Keys(w.pending)) {
		var value []byte
		if e := w.slots[slot]; e != nil {
			value = e.value
		}
		w.edit.Write(slot, value)
	}
	if len(w.pending) == 0 && w.fingerprint == [8]byte(w.edit.Extra()) {
		return
	}
	copy(w.edit.Extra(), w.fingerprint[:])
	clear(w.pending)
	w.size = 0
	for _, list := range []*settinglist.Kind{&keyList.Kind, &ruleList.Kind} {
		used := list.Limit
		for used > 0 && w.slots[list.Setting(used-1)] == nil {
			used--
		}
		w.edit.SetUsed(list, used)
	}
	c, _ := w.edit.Change() // Write cannot fail
	w.changes = append(w.changes, c)
}

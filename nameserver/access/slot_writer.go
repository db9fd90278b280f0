package access

import (
	"bytes"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/record"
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
	state   accessState               // after changes
	stored  map[record.Setting][]byte // values of the slots after changes
	pending map[record.Setting]int    // size of the op for each slot that differs from stored
}

// newSlotWriter returns a slotWriter for a view with these keys and rules.
func newSlotWriter(view Reader, entries []*slotEntry) *slotWriter {
	w := &slotWriter{
		slots: map[record.Setting]*slotEntry{}, state: readState(view),
		stored: map[record.Setting][]byte{}, pending: map[record.Setting]int{},
	}
	w.fingerprint = w.state.fingerprint
	// All slots are read: an interrupted restore by an earlier release leaves values beyond the
	// used ones, which must not take effect when more slots are used.
	for i := range record.Setting(record.MaxAccess) {
		for _, slot := range []record.Setting{record.SettingKeys + i, record.SettingRules + i} {
			w.stored[slot] = view.Setting(slot)
			w.set(slot, nil)
		}
	}
	for _, e := range entries {
		w.set(e.slot, e)
	}
	return w
}

// convert changes the keys or the rules, whose slots start at first, to wanted. Entries that are
// already stored are never absent, and an entry takes the place of one that it replaces in one
// step.
func (w *slotWriter) convert(first record.Setting, wanted []*slotEntry) {
	obsolete := make([]*slotEntry, record.MaxAccess)
	for i := range obsolete {
		obsolete[i] = w.slots[first+record.Setting(i)]
	}
	// replace gives entries the slots of matching obsolete ones, and returns the other entries.
	replace := func(entries []*slotEntry, matches func(e, old *slotEntry) bool) (rest []*slotEntry) {
		for _, e := range entries {
			i := slices.IndexFunc(obsolete, func(old *slotEntry) bool { return old != nil && matches(e, old) })
			if i < 0 {
				rest = append(rest, e)
				continue
			}
			obsolete[i] = nil
			w.set(first+record.Setting(i), e)
			w.endStep()
		}
		return rest
	}
	missing := replace(replace(wanted, (*slotEntry).hasValueOf), (*slotEntry).isReplacedBy)
	for _, e := range obsolete {
		if e != nil {
			w.set(e.slot, nil)
			w.endStep()
		}
	}
	for _, e := range missing {
		slot := e.slot
		if w.slots[slot] != nil {
			slot = w.findSlot(first, nil)
		}
		w.set(slot, e)
		w.endStep()
	}
	// The slot of a rule is its ID, so entries return to their slots. The first one takes
	// precedence.
	isFinal := map[record.Setting]bool{}
	for _, e := range wanted {
		if !isFinal[e.slot] && w.slots[e.slot] != e {
			w.set(w.findSlot(first, e), w.slots[e.slot])
			w.set(e.slot, e)
			w.endStep()
		}
		isFinal[e.slot] = true
	}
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
	w.slots[slot], w.pending[slot] = e, settingOverhead+len(value)
	if bytes.Equal(value, w.stored[slot]) {
		delete(w.pending, slot)
	}
}

// endStep ends the current change if it is full.
func (w *slotWriter) endStep() {
	size := 0
	for _, n := range w.pending {
		size += n
	}
	if size > fullChangeSize {
		w.endChange()
	}
}

// endChange appends a change with the pending slots, unless nothing differs.
func (w *slotWriter) endChange() {
	if len(w.pending) == 0 && w.fingerprint == w.state.fingerprint {
		return
	}
	c := record.Change{Pre: []record.Precondition{w.state.precondition()}}
	for _, slot := range slices.Sorted(maps.Keys(w.pending)) {
		op := record.Op{Kind: record.OpSetting, Type: slot}
		w.stored[slot] = nil
		if e := w.slots[slot]; e != nil {
			op.Data, w.stored[slot] = [][]byte{e.value}, e.value
		}
		c.Ops = append(c.Ops, op)
	}
	c.Level = levelOf(c.Ops...)
	clear(w.pending)
	w.state.version++
	w.state.keys, w.state.rules, w.state.fingerprint = w.usedSlots(record.SettingKeys), w.usedSlots(record.SettingRules), w.fingerprint
	w.state.encoded = w.state.encode()
	c.Ops = append(c.Ops, record.Op{Kind: record.OpSetting, Type: record.SettingAccess, Data: [][]byte{w.state.encoded}})
	w.changes = append(w.changes, c)
}

// usedSlots returns the number of slots from first up to the last one that is not free.
func (w *slotWriter) usedSlots(first record.Setting) uint16 {
	n := record.Setting(record.MaxAccess)
	for n > 0 && w.slots[first+n-1] == nil {
		n--
	}
	return uint16(n)
}

package settinglist

import "bytes"

// Decoder reads successive states of a list, and decodes only the values that have changed. The zero
// value is ready for use. It is not safe for concurrent use.
type Decoder[E any] struct {
	values  [][]byte
	entries []*E
}

// Decoded is a state of a list, with its differences from the previous state that a Decoder has read.
type Decoded[E any] struct {
	Entries        []*E // by slot, with nil for an empty one; valid until the next Read
	Removed, Added []*E // a replaced entry is in Removed, and its replacement in Added
}

// Read returns the entries of a view. decode returns nil for an invalid value.
func (d *Decoder[E]) Read(k *Kind, view Reader, decode func(slot int, value []byte) *E) (state Decoded[E]) {
	if missing := k.Used(view) - len(d.values); missing > 0 {
		d.values = append(d.values, make([][]byte, missing)...)
		d.entries = append(d.entries, make([]*E, missing)...)
	}

	// empty drops the entries from the first unvisited slot up to end.
	next := 0
	empty := func(end int) {
		for ; next < end; next++ {
			if d.entries[next] != nil {
				state.Removed = append(state.Removed, d.entries[next])
			}
			d.values[next] = nil
			d.entries[next] = nil
		}
	}

	for slot, value := range k.Values(view) {
		empty(slot)
		if bytes.Equal(value, d.values[slot]) {
			next++
			continue
		}

		empty(slot + 1)
		d.values[slot] = bytes.Clone(value)
		d.entries[slot] = decode(slot, value)
		if d.entries[slot] != nil {
			state.Added = append(state.Added, d.entries[slot])
		}
	}
	empty(len(d.values))

	state.Entries = d.entries
	return state
}

// decodedValue is a value with the results of List.Decode. It is immutable.
type decodedValue[T any] struct {
	value   []byte
	entry   T
	isValid bool
}

// DecodeSlot is Decode for the value of a slot. With List.Clone, it copies its last result for that slot
// if the value is the same. It thus also serves edits, and the states of backups and previews.
func (l *List[T]) DecodeSlot(slot int, value []byte) (T, bool) {
	if slot >= len(l.decoded) {
		return l.Decode(value)
	}

	last := l.decoded[slot].Load()
	if last == nil || !bytes.Equal(last.value, value) {
		last = &decodedValue[T]{value: bytes.Clone(value)}
		last.entry, last.isValid = l.Decode(value)
		l.decoded[slot].Store(last)
	}
	return l.Clone(last.entry), last.isValid
}

package settinglist

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"sync"
)

// Index finds entries of one list in constant time. It stores only their slots, and follows the
// counter of the list. The zero value is ready for use. It is safe for concurrent use.
type Index struct {
	mu      sync.Mutex
	counter []byte
	decoder Decoder[indexEntry]
	entries map[indexTerm][]*indexEntry // in the order of compareEntries
}

// indexTerm is the key of an entry, or one of its List.Terms.
type indexTerm struct {
	text  string
	isKey bool
}

type indexEntry struct {
	slot  int
	key   string
	terms []indexTerm
}

// compareEntries orders entries by key. As in Find, the first slot with a key takes precedence.
func compareEntries(a, b *indexEntry) int {
	return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.slot, b.slot))
}

// slotsWith returns the slots of the entries with a term. It ignores the writes of an Edit.
func (l *List[T]) slotsWith(i *Index, view Reader, term indexTerm) (slots []int) {
	if e, ok := view.(*Edit); ok {
		view = e.view
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	if counter := view.Setting(l.Counter.Setting); !bytes.Equal(i.counter, counter) {
		i.update(i.decoder.Read(&l.Kind, view, l.decodeForIndex))
		i.counter = bytes.Clone(counter)
	}

	for _, e := range i.entries[term] {
		slots = append(slots, e.slot)
	}
	return slots
}

func (i *Index) update(state Decoded[indexEntry]) {
	if i.entries == nil {
		i.entries = map[indexTerm][]*indexEntry{}
	}

	for _, e := range state.Removed {
		for _, term := range e.terms {
			at, _ := slices.BinarySearchFunc(i.entries[term], e, compareEntries)
			i.entries[term] = slices.Delete(i.entries[term], at, at+1)
			if len(i.entries[term]) == 0 {
				delete(i.entries, term)
			}
		}
	}

	for _, e := range state.Added {
		for _, term := range e.terms {
			at, _ := slices.BinarySearchFunc(i.entries[term], e, compareEntries)
			i.entries[term] = slices.Insert(i.entries[term], at, e)
		}
	}
}

func (l *List[T]) decodeForIndex(slot int, value []byte) *indexEntry {
	entry, ok := l.DecodeSlot(slot, value)
	if !ok {
		return nil
	}

	key := l.Key(entry)
	e := &indexEntry{slot: slot, key: key, terms: []indexTerm{{text: key, isKey: true}}}
	if l.Terms != nil {
		for _, text := range l.Terms(entry) {
			e.terms = append(e.terms, indexTerm{text: text})
		}
	}
	return e
}

// Lookup is Find with an index. It does not find the entries that an Edit has added.
func (l *List[T]) Lookup(i *Index, view Reader, key string) (entry T, slot int, ok bool) {
	slots := l.slotsWith(i, view, indexTerm{text: key, isKey: true})
	if len(slots) == 0 {
		return entry, 0, false
	}

	slot = slots[0]
	found, ok := l.Decode(view.Setting(l.Setting(slot)))
	if !ok || l.Key(found) != key {
		return entry, 0, false
	}
	return found, slot, true
}

// WithTerm iterates over the entries that have a term (List.Terms), in the order of their keys.
func (l *List[T]) WithTerm(i *Index, view Reader, term string) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, slot := range l.slotsWith(i, view, indexTerm{text: term}) {
			entry, ok := l.Decode(view.Setting(l.Setting(slot)))
			if ok && slices.Contains(l.Terms(entry), term) && !yield(entry) {
				return
			}
		}
	}
}

// RemoveIndexed is Remove with an index.
func (l *List[T]) RemoveIndexed(i *Index, e *Edit, key string, missing error) error {
	_, slot, ok := l.Lookup(i, e, key)
	if !ok {
		return missing
	}
	e.Write(l.Setting(slot), nil)
	return nil
}

package settinglist

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
)

// Decoder reads successive states of a list, and decodes only the values that have changed. The zero
// value is ready for use. It is not safe for concurrent use.
type Decoder[E any] struct {
	values  [][]byte
	entries []*E
}

// Read returns the entries by slot, with nil for an empty one. decode returns nil for an invalid
// value. The slice is valid until the next call.
func (d *Decoder[E]) Read(k *Kind, view Reader, decode func(slot int, value []byte) *E) []*E {
	used := k.Used(view)
	if missing := used - len(d.values); missing > 0 {
		d.values = append(d.values, make([][]byte, missing)...)
		d.entries = append(d.entries, make([]*E, missing)...)
	}

	for slot := range used {
		value := view.Setting(k.Setting(slot))
		if bytes.Equal(value, d.values[slot]) {
			continue
		}
		d.values[slot] = bytes.Clone(value)
		d.entries[slot] = nil
		if value != nil {
			d.entries[slot] = decode(slot, value)
		}
	}
	return d.entries[:used]
}

// Index finds entries of one list in constant time. It stores only their slots, and follows the
// counter of the list. The zero value is ready for use. It is safe for concurrent use.
type Index struct {
	current atomic.Pointer[indexState]

	mu      sync.Mutex
	decoder Decoder[indexEntry]
}

type indexEntry struct {
	key   string
	terms []string
}

// indexState is immutable.
type indexState struct {
	counter []byte
	byKey   map[string]int
	byTerm  map[string][]int // in the order of their keys
}

// indexAt returns the state of i for a view. It ignores the writes of an Edit.
func (l *List[T]) indexAt(i *Index, view Reader) *indexState {
	if e, ok := view.(*Edit); ok {
		view = e.view
	}
	counter := view.Setting(l.Counter.Setting)
	if s := i.current.Load(); s != nil && bytes.Equal(s.counter, counter) {
		return s
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	if s := i.current.Load(); s != nil && bytes.Equal(s.counter, counter) {
		return s
	}

	entries := i.decoder.Read(&l.Kind, view, l.decodeForIndex)
	s := &indexState{counter: bytes.Clone(counter), byKey: make(map[string]int, len(entries)), byTerm: make(map[string][]int, len(entries))}
	for slot, e := range slices.Backward(entries) { // as in Find, the first entry with a key wins
		if e == nil {
			continue
		}
		s.byKey[e.key] = slot
		for _, term := range e.terms {
			s.byTerm[term] = append(s.byTerm[term], slot)
		}
	}
	for _, list := range s.byTerm {
		slices.SortFunc(list, func(a, b int) int { return cmp.Compare(entries[a].key, entries[b].key) })
	}

	i.current.Store(s)
	return s
}

func (l *List[T]) decodeForIndex(_ int, value []byte) *indexEntry {
	entry, ok := l.Decode(value)
	if !ok {
		return nil
	}
	e := &indexEntry{key: l.Key(entry)}
	if l.Terms != nil {
		e.terms = l.Terms(entry)
	}
	return e
}

// Lookup is Find with an index. It does not find the entries that an Edit has added.
func (l *List[T]) Lookup(i *Index, view Reader, key string) (entry T, slot int, ok bool) {
	slot, ok = l.indexAt(i, view).byKey[key]
	if !ok {
		return entry, 0, false
	}
	found, ok := l.Decode(view.Setting(l.Setting(slot)))
	if !ok || l.Key(found) != key {
		return entry, 0, false
	}
	return found, slot, true
}

// WithTerm iterates over the entries that have a term (List.Terms), in the order of their keys.
func (l *List[T]) WithTerm(i *Index, view Reader, term string) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, slot := range l.indexAt(i, view).byTerm[term] {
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

package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// CheckIndex compares the index of names with the tree of a resident view, and the results of the
// view with both.
func CheckIndex(v *View) error {
	err := namesOf(v).Check(view.StateOf(v).Root)
	for apex, val := range nameindex.EachZone(view.StateOf(v).Root) {
		if ref, ok := v.Zone(apex); !ok || ref.ID != keyformat.ZoneID(val) {
			err = fmt.Errorf("zone %q: got %v %v", apex, ref, ok)
		}

		id := keyformat.ZoneID(val)
		for name, sets := range nameindex.EachNameOf(view.StateOf(v).Root, id, len(apex)) {
			if got, exists := v.Node(id, name, nil); !exists || !slices.EqualFunc(got, sets, sameSet) {
				err = fmt.Errorf("content %d: Node %q gives %v, want %v", id, name, got, sets)
			}

			for _, s := range sets {
				if got := v.Get(id, name, s.Type); !bytes.Equal(got, s.Set) {
					err = fmt.Errorf("content %d: Get %q %v gives %x, want %x", id, name, s.Type, got, s.Set)
				}
			}
		}
	}

	return err
}

// readerOf returns a reader for the keys of a resident view.
func readerOf(v *View) scan.Reader { return scan.Reader{Root: view.StateOf(v).Root} }

// namesOf returns the index of names of a view.
func namesOf(v *View) *nameindex.Index { return new(view.StateOf(v).Names) }

// withIndex returns a view of the same tree with another index of names.
func withIndex(v *View, index nameindex.Index) *View {
	state := view.StateOf(v)
	state.Names = index
	var p view.Publisher
	p.Publish(state, true)
	return p.Acquire()
}

func sameSet(a, b record.TypeSet) bool { return a.Type == b.Type && bytes.Equal(a.Set, b.Set) }

// IndexGarbage returns the number of index entries for dropped content.
func IndexGarbage(v *View) int { return namesOf(v).Garbage(view.StateOf(v).Root) }

// CheckKept checks that all content in the tree of a resident view belongs to a zone, a load or a
// retained version, and that the totals of versions and journals are correct.
func CheckKept(v *View) error {
	uses, err := contentUses(v)
	if err != nil {
		return err
	}

	for id, n := range uses {
		if n != 1 {
			return fmt.Errorf("%[2]d keys refer to content %[1]d", id, n)
		}
	}
	return checkContentKeys(v, uses)
}

// contentUses returns the number of keys that refer to each content. It also checks the totals of
// zones and retained versions.
func contentUses(v *View) (map[uint32]int, error) {
	uses := map[uint32]int{}
	var sum codec.RetainedTotal
	var total Totals

	for _, space := range [3]byte{keyformat.Zone, keyformat.Load, keyformat.Retained} {
		for key, val := range readerOf(v).Prefix([]byte{space}) {
			uses[keyformat.ZoneID(val)]++
			if space == keyformat.Zone {
				total.Zones++
			}
			if space != keyformat.Retained {
				continue
			}

			r, _ := codec.DecodeRetained(val)
			if r.Deleted {
				total.Deleted++
			}

			total.Retained += r.Bytes
			if id := r.AttributesID(); id != 0 {
				uses[id]++
			}
			sum.Count++
			sum.Bytes += r.Bytes
			_, ok := readerOf(v).Get(codec.AppendAgeKey(nil, r.Index, r.ID))
			if !ok || !bytes.Equal(key, codec.AppendRetainedKey(nil, r.Apex.Key(), r.ID)) {
				return nil, fmt.Errorf("content %d is retained under the wrong key", r.ID)
			}
		}
	}

	for key, val := range readerOf(v).Prefix([]byte{keyformat.ZoneSetting}) {
		if _, n, _ := codec.SplitZoneSettingKey(key); n == record.ZoneAttributesID {
			uses[codec.AttributesID(val)]++
		}
	}

	if stored, ok := v.Totals(); !ok || stored != total {
		return nil, fmt.Errorf("there are %+v, counted %+v", total, stored)
	}

	val, _ := readerOf(v).Get([]byte{keyformat.RetainedAge})
	if stored, _ := codec.DecodeRetainedTotal(val); stored != sum {
		return nil, fmt.Errorf("kept are %+v, counted %+v", sum, stored)
	}
	return uses, nil
}

// checkContentKeys checks that all content is in use, and that each journal matches its head.
func checkContentKeys(v *View, uses map[uint32]int) error {
	heads := map[uint32]journal.Head{}
	found := map[uint32]journal.Head{}
	for key, val := range readerOf(v).Prefix(nil) {
		if !keyformat.IsContent(key[0]) {
			continue
		}
		id := binary.BigEndian.Uint32(key[1:])
		if uses[id] == 0 {
			return fmt.Errorf("no key refers to content %d, which has key %x", id, key)
		}

		switch {
		case key[0] != keyformat.Journal:
		case len(key) == keyformat.IDLen:
			if h, _ := journal.DecodeHead(val); h.Count > 0 {
				heads[id] = h
			}

		default:
			h := found[id]
			found[id] = journal.Head{Count: h.Count + 1, Bytes: h.Bytes + uint64(len(val))}
			order, ok := readerOf(v).Get(append([]byte{keyformat.Order}, key[keyformat.IDLen:]...))
			if !ok || binary.BigEndian.Uint32(order) != id {
				return fmt.Errorf("the diff of content %d has %x in the global order", id, order)
			}
		}
	}

	if fmt.Sprint(heads) != fmt.Sprint(found) {
		return fmt.Errorf("journals are %v, counted %v", found, heads)
	}
	return nil
}

// HeldIndexes are the delayed indexes of a store in which all content counts as large. Tests decide
// when they are built.
type HeldIndexes struct{ waiting []func() }

// HoldIndexes delays the indexes of a store that is not loaded yet.
func HoldIndexes(s *Store) *HeldIndexes {
	h := new(HeldIndexes)
	isStopped := func() bool { return false }

	s.largeZoneMinPages = 0
	s.startLargeIndex = func(l *nameindex.Large) {
		h.waiting = append(h.waiting, func() { l.Build(isStopped); s.useLargeIndex(l) })
	}

	s.backgroundMinKeys = 0
	s.startFullIndex = func(w *nameindex.Whole) {
		h.waiting = append(h.waiting, func() { w.Build(isStopped); s.useFullIndex(w) })
	}

	return h
}

// Waiting returns the number of delayed indexes.
func (h *HeldIndexes) Waiting() int { return len(h.waiting) }

// Finish builds one of them and adds it to the store.
func (h *HeldIndexes) Finish(i int) {
	finish := h.waiting[i]
	h.waiting = slices.Delete(h.waiting, i, i+1)
	finish()
}

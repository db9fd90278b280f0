package view

import (
	"bytes"
	"iter"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// The methods in this file compare two views of one Store. Both must be Resident.

// SetChange is an RRset that differs between two versions of a zone, possibly only in its
// signatures.
type SetChange struct {
	Key      []byte // of the owner; valid until the next step
	Type     record.Type
	Old, New record.Set // nil if the version lacks the RRset
}

// ChangedSets iterates over the RRsets that differ between the content oldID in before and the
// content newID in v, without NSEC and NSEC3. ID 0 has no content. If the IDs are equal, the cost
// depends on the size of the difference, otherwise on that of the contents.
func (v *View) ChangedSets(before *View, oldID, newID uint32) iter.Seq[SetChange] {
	return func(yield func(SetChange) bool) {
		more := true
		visit := func(key, old, val []byte) bool {
			_, name, t, _ := layout.SplitSet(key)
			more = bytes.Equal(old, val) || yield(SetChange{name, t, old, val})
			return more
		}
		for _, space := range [...]byte{layout.RRset, layout.Maker} {
			switch {
			case !more:
			case oldID == newID:
				v.diffPrefix(before, layout.AppendID(nil, space, newID), visit)
			default:
				for p := range scan.Pairs(before.data.Root, oldID, v.data.Root, newID, space) {
					if !visit(p.Key, p.Old, p.New) {
						break
					}
				}
			}
		}
	}
}

// ChangedAnnotations iterates over the keys of the names, in any zone, at which the comments, the
// disabled records or the ownerships of the RRset of type t differ from those in before. A key is
// valid until the next step.
func (v *View) ChangedAnnotations(before *View, t record.Type) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		more := true
		for _, space := range [...]byte{layout.Note, layout.Claim} {
			v.diffPrefix(before, []byte{space}, func(key, _, _ []byte) bool {
				_, name, changed, _ := layout.SplitSet(key)
				more = more && (changed != t || yield(name))
				return more
			})
		}
	}
}

// diffPrefix calls fn for the keys with a prefix whose values differ, until it returns false.
func (v *View) diffPrefix(before *View, prefix []byte, fn func(key, old, val []byte) bool) {
	_ = tree.DiffFrom(before.data.Root, v.data.Root, prefix, func(key, old, val []byte, _, _ bool) error {
		if !bytes.HasPrefix(key, prefix) || !fn(key, old, val) {
			return errStop
		}
		return nil
	})
}

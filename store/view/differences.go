package view

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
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
			_, name, t, _ := keyformat.SplitSet(key)
			more = bytes.Equal(old, val) || yield(SetChange{name, t, old, val})
			return more
		}
		for _, space := range [...]byte{keyformat.RRset, keyformat.Source} {
			switch {
			case !more:
			case oldID == newID:
				v.diffPrefix(before, keyformat.AppendID(nil, space, newID), visit)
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
		for _, space := range [...]byte{keyformat.Annotation, keyformat.Ownership} {
			v.diffPrefix(before, []byte{space}, func(key, _, _ []byte) bool {
				_, name, changed, _ := keyformat.SplitSet(key)
				more = more && (changed != t || yield(name))
				return more
			})
		}
	}
}

// ChangedSettings returns the settings of the cluster whose values differ from those in before.
func (v *View) ChangedSettings(before *View) (ids []record.Setting) {
	v.diffPrefix(before, []byte{keyformat.Setting}, func(key, _, _ []byte) bool {
		ids = append(ids, record.Setting(binary.BigEndian.Uint16(key[1:])))
		return true
	})
	return ids
}

// diffPrefix calls fn for the keys with a prefix whose values differ, until it returns false.
func (v *View) diffPrefix(before *View, prefix []byte, fn func(key, old, val []byte) bool) {
	_ = btree.DiffFrom(before.data.Root, v.data.Root, prefix, func(key, old, val []byte, _, _ bool) error {
		if !bytes.HasPrefix(key, prefix) || !fn(key, old, val) {
			return errStop
		}
		return nil
	})
}

// SameAddresses reports whether queries for the addresses of some names certainly have the same answers
// as in before, in every DNS view. names must be in lower case, and include the names to which CNAME and
// DNAME records lead, and the ancestors of all these. The cost depends on the differences between the
// views, not on the names. It returns false if one of the views is not Resident.
func (v *View) SameAddresses(before *View, names map[record.Name]bool) bool {
	if !v.sameSpace(before, keyformat.InView) {
		return false
	}

	same := true
	v.EachZoneSince(before, func(zone record.Zone, exists bool) {
		if same && names[zone.Apex.Lower()] {
			previous, _ := before.FindZone(zone.Apex)
			same = exists && previous.ID == zone.ID && v.sameAddressesIn(before, zone.ID, names)
		}
	})
	return same
}

// sameAddressesIn is SameAddresses for one content, whose apex is among the names.
func (v *View) sameAddressesIn(before *View, id uint32, names map[record.Name]bool) bool {
	for change := range v.ChangedSets(before, id, id) {
		name, err := record.NameFromKey(change.Key)
		if err != nil {
			return false
		}

		closest := closestMatch(name, names)
		redirects := change.Type == record.TypeCNAME || change.Type == record.TypeDNAME || change.Type == record.TypeNS
		if closest == name && (redirects || change.Type.Address()) {
			return false
		}

		// Records of any type at or below a name make it exist, which decides whether a wildcard applies.
		_, existed := before.Node(id, closest.Key(), nil)
		_, exists := v.Node(id, closest.Key(), nil)
		if existed != exists {
			return false
		}
	}
	return true
}

// closestMatch returns the first of a name and its ancestors that is among the names, or is the
// wildcard directly below one of them.
func closestMatch(name record.Name, names map[record.Name]bool) record.Name {
	for ; name != record.Root; name = name.Parent() {
		if names[name] || (name.Wildcard() && names[name.Parent()]) {
			break
		}
	}
	return name
}

package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// AttributeDiff is the effect of a change on the attributes of one RRset. Removed and Added contain
// only the ownerships whose terms differ, and all comments and disabled records if these differ.
type AttributeDiff struct {
	Name           record.Name // in lower case
	Type           record.Type
	Removed, Added record.Attributes
}

// Reversed returns the difference that reverts d.
func (d AttributeDiff) Reversed() AttributeDiff {
	d.Removed, d.Added = d.Added, d.Removed
	return d
}

// Apply returns the attributes after d. It does not modify a.
func (d *AttributeDiff) Apply(a record.Attributes) record.Attributes {
	a.Ownerships = slices.DeleteFunc(slices.Clone(a.Ownerships), func(c record.Ownership) bool {
		_, removed := d.Removed.Ownerships.Search(d.Type, c.RData)
		return removed
	})
	for _, c := range d.Added.Ownerships {
		a.Ownerships = a.Ownerships.With(d.Type, c)
	}
	if !d.Removed.Annotation.Equal(&d.Added.Annotation) {
		a.Annotation = d.Added.Annotation
	}
	return a
}

// StoredAttributes are the values of an RRset in keyformat.Ownership and keyformat.Annotation. Either may be nil.
type StoredAttributes struct{ Ownerships, Note []byte }

// AttributesIn returns the attributes of an RRset under an attributes ID.
func AttributesIn(root *btree.Node, id uint32, name []byte, t record.Type) (a StoredAttributes) {
	key := keyformat.AppendSet(nil, keyformat.Ownership, id, name, t)
	a.Ownerships, _ = root.Get(key)
	key[0] = keyformat.Annotation
	a.Note, _ = root.Get(key)
	return a
}

// AddAttributes adds the change of the attributes of an RRset, unless it only renews leases. It does
// add a shorter lease, and a longer one that an undo restores (isRestored). name is a record key.
func (w *Writer) AddAttributes(name []byte, t record.Type, old, val StoredAttributes, isRestored bool) {
	was, _ := record.DecodeOwnerships(old.Ownerships)
	is, _ := record.DecodeOwnerships(val.Ownerships)
	removed := was.Without(t, is)
	added := is.Without(t, was)
	for _, c := range was {
		now := is.Of(t, c.RData)
		isShortened := now.Expires < c.Expires
		isExtendedByUndo := isRestored && now.Expires > c.Expires
		if c.SameTerms(now) && (isShortened || isExtendedByUndo) {
			removed = removed.With(t, c)
			added = added.With(t, now)
		}
	}

	if bytes.Equal(old.Note, val.Note) {
		if len(removed)+len(added) == 0 {
			return
		}
		old.Note = nil
		val.Note = nil
	}

	for _, field := range [attributeFields][]byte{
		record.AppendTypeKey(bytes.Clone(name), t), removed.Append(nil), old.Note, added.Append(nil), val.Note,
	} {
		w.Attributes = append(binary.AppendUvarint(w.Attributes, uint64(len(field))), field...)
	}
}

// attributeFields is the number of fields of an encoded AttributeDiff: the key of the RRset, then
// attributes before and after.
const attributeFields = 5

// cutField returns the length-prefixed field at the start of v, and the bytes after it.
func cutField(v []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(v)
	if n <= 0 || size > uint64(len(v)-n) {
		return nil, nil, false
	}
	end := n + int(size)
	return v[n:end:end], v[end:], true
}

func decodeAttributeDiffs(v []byte) (list []AttributeDiff, ok bool) {
	for len(v) > 0 {
		var fields [attributeFields][]byte
		for i := range fields {
			if fields[i], v, ok = cutField(v); !ok {
				return nil, false
			}
		}
		_, name, t, ok := keyformat.SplitSet(append(make([]byte, keyformat.IDLen), fields[0]...))
		owner, nameErr := record.NameFromKey(name)
		removed, removedErr := record.DecodeAttributes(fields[1], fields[2])
		added, addedErr := record.DecodeAttributes(fields[3], fields[4])
		if !ok || errors.Join(nameErr, removedErr, addedErr) != nil {
			return nil, false
		}
		list = append(list, AttributeDiff{owner, t, removed, added})
	}
	return list, true
}

// AttributeSource locates the attributes of one version of a zone. ID 0 has none.
type AttributeSource struct {
	Root *btree.Node // must not be written to
	ID   uint32      // the attributes ID
}

// CompareAttributes adds the differences between the attributes of two versions of a zone. It
// returns false if the diff exceeds maxBytes. See AddAttributes for isRestored.
func (w *Writer) CompareAttributes(from, to AttributeSource, maxBytes int, isRestored bool) bool {
	for _, key := range DifferingAttributes(from, to) {
		if w.Size() > maxBytes {
			return false
		}
		_, name, t, _ := keyformat.SplitSet(key)
		w.AddAttributes(name, t, AttributesIn(from.Root, from.ID, name, t), AttributesIn(to.Root, to.ID, name, t), isRestored)
	}
	return w.Size() <= maxBytes
}

var errEndOfSpace = errors.New("end of the key space")

// DifferingAttributes returns the RRsets whose attributes differ, in order, as keys for
// keyformat.SplitSet. If the IDs are equal, the cost depends on the size of the difference.
func DifferingAttributes(from, to AttributeSource) (keys [][]byte) {
	differing := map[string]struct{}{}
	for _, space := range [...]byte{keyformat.Ownership, keyformat.Annotation} {
		if from.ID != to.ID {
			for p := range scan.Pairs(from.Root, from.ID, to.Root, to.ID, space) {
				if !bytes.Equal(p.Old, p.New) {
					differing[string(p.Key[keyformat.IDLen:])] = struct{}{}
				}
			}
			continue
		}
		prefix := keyformat.AppendID(nil, space, to.ID)
		_ = btree.DiffFrom(from.Root, to.Root, prefix, func(key, _, _ []byte, _, _ bool) error {
			if to.ID == 0 || !bytes.HasPrefix(key, prefix) {
				return errEndOfSpace
			}
			differing[string(key[keyformat.IDLen:])] = struct{}{}
			return nil
		})
	}
	for _, suffix := range slices.Sorted(maps.Keys(differing)) {
		keys = append(keys, append(make([]byte, keyformat.IDLen, keyformat.IDLen+len(suffix)), suffix...))
	}
	return keys
}

package view

import (
	"bytes"
	"iter"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// VersionAttributes reads the attributes of one version of a zone. It is valid while the View is
// open. The zero value has none.
type VersionAttributes struct {
	view *View
	id   uint32
}

// AttributesOf returns the attributes of the current or a retained version of a zone, given by its
// zone ID. known is false for content that was replaced below record.AttributesLevel.
func (v *View) AttributesOf(apex record.Name, content uint32) (a VersionAttributes, known bool) {
	if z, ok := v.FindZone(apex); ok && z.ID == content {
		return VersionAttributes{v, v.attributesID(apex)}, true
	}
	val, _ := v.data.Get(codec.AppendRetainedKey(nil, apex.Key(), content))
	r, _ := codec.DecodeRetained(val)
	return VersionAttributes{v, r.AttributesID()}, r.Deleted || len(r.Settings) > 0
}

// At returns the attributes of the RRsets of a name by their type.
func (a VersionAttributes) At(name record.Name) map[record.Type]record.Attributes {
	sets := map[record.Type]record.Attributes{}
	if a.id == 0 {
		return sets
	}
	for _, space := range [...]byte{keyformat.Ownership, keyformat.Annotation} {
		for key, val := range a.view.data.Prefix(append(append(keyformat.AppendID(nil, space, a.id), name.Key()...), 0)) {
			_, _, t, _ := keyformat.SplitSet(key)
			set := sets[t]
			if space == keyformat.Ownership {
				set.Ownerships, _ = record.DecodeOwnerships(val)
			} else {
				set.Annotation, _ = record.DecodeAnnotation(val)
			}
			sets[t] = set
		}
	}
	return sets
}

// Ownerships iterates over the RRsets that have owners or leases, in canonical order.
func (a VersionAttributes) Ownerships() iter.Seq[OwnedSet] {
	if a.id == 0 {
		return func(func(OwnedSet) bool) {}
	}
	return a.view.ownershipFrom(a.id, "")
}

// DifferingNames returns the names at which the attributes of two versions of the same View differ.
// The View must be Resident.
func (a VersionAttributes) DifferingNames(other VersionAttributes) (names []record.Name) {
	if a.id == other.id {
		return nil
	}
	root := a.view.data.Root
	for _, key := range journal.DifferingAttributes(journal.AttributeSource{Root: root, ID: a.id},
		journal.AttributeSource{Root: root, ID: other.id}) {
		_, nameKey, _, _ := keyformat.SplitSet(key)
		if name, err := record.NameFromKey(nameKey); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// AttributesCompleteFrom returns the number of the first change from which on the history of a zone
// lacks no change of attributes.
func (v *View) AttributesCompleteFrom(z record.Zone) uint64 {
	val, _ := v.data.Get(keyformat.AppendID(nil, keyformat.AttributeJournal, z.ID))
	h, _ := journal.DecodeAttributeHead(val)
	return h.CompleteFrom + 1
}

// AnnotationOf returns the comments and disabled records of an RRset
// in the zone with that apex. It may be empty. It is valid while the View is open.
func (v *View) AnnotationOf(apex, owner record.Name, t record.Type) record.Annotation {
	id := v.attributesID(apex)
	if id == 0 {
		return record.Annotation{}
	}
	val, _ := v.data.Get(keyformat.AppendSet(nil, keyformat.Annotation, id, owner.Key(), t))
	n, _ := record.DecodeAnnotation(val) // empty if there is none
	return n
}

// AnnotatedSet is an RRset with its comments and disabled records.
type AnnotatedSet struct {
	record.RRset // without Data and Sigs
	Annotation   record.Annotation
}

// RetainedAnnotations returns the comments and disabled records of a deleted zone.
func (v *View) RetainedAnnotations(zv *ZoneVersion) iter.Seq[AnnotatedSet] {
	return v.commentsFrom(codec.AttributesID(zv.Setting(record.ZoneAttributesID)), "")
}

// Annotations iterates over the comments and disabled records of a zone in canonical order, starting at
// the owner from. An RRset may have them without having data.
func (v *View) Annotations(apex, from record.Name) iter.Seq[AnnotatedSet] {
	return v.commentsFrom(v.attributesID(apex), from)
}

// commentsFrom iterates over the comments and disabled records of a zone id, starting at a name.
func (v *View) commentsFrom(id uint32, from record.Name) iter.Seq[AnnotatedSet] {
	return func(yield func(AnnotatedSet) bool) {
		if id == 0 {
			return
		}
		prefix := keyformat.AppendID(nil, keyformat.Annotation, id)
		start := prefix
		if from != "" {
			start = append(bytes.Clone(prefix), from.Key()...)
		}
		for key, val := range v.data.From(start, prefix) {
			_, name, t, _ := keyformat.SplitSet(key)
			owner, err := record.NameFromKey(name)
			n, bad := record.DecodeAnnotation(val)
			if err == nil && bad == nil && !yield(AnnotatedSet{record.RRset{Name: owner, Type: t}, n}) {
				return
			}
		}
	}
}

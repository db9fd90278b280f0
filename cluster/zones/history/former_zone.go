package history

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A new zone continues the journal of a deleted zone of the same name, which may have belonged to
// another customer.

// FormerZone is the end of a deleted zone whose name another zone has now.
type FormerZone struct {
	Exists bool
	Index  uint64 // of the last log entry that reveals its records: the one that created the new zone
	Serial uint32 // its last one
}

// FindFormerZone returns the predecessor of an existing zone. all must not be restricted by access rules.
func FindFormerZone(all store.Reader, apex record.Name) (former FormerZone) {
	zone, exists := all.FindZone(apex)
	if !exists {
		return former
	}

	// An undelete removes the retained version, so one that remains belongs to another zone.
	for _, version := range all.RetainedOf(apex) {
		if version.Deleted {
			former = FormerZone{Exists: true, Index: version.Index, Serial: version.Serial}
		}
	}

	if !former.Exists && !mayHaveDeletion(all, zone) {
		return former
	}

	// That version may have expired. An undelete differs from a new zone in that it removes no records.
	isData := func(set record.RRset) bool { return set.Type != record.TypeSOA && len(set.Data) > 0 }
	var oldest *store.JournalEntry
	for entry := range all.Recent(apex) {
		if entry.Index < former.Index {
			break
		}
		oldest = &entry
		if !entry.Again {
			continue
		}

		diff, ok := entry.Diff()
		followsRetained := former.Exists && diff.From == former.Serial
		looksLikeNewZone := slices.ContainsFunc(diff.Removed, isData) || (diff.Start && diff.Like == 0)
		if !ok || followsRetained || looksLikeNewZone {
			return FormerZone{Exists: true, Index: entry.Index, Serial: diff.From}
		}
	}

	// If the journal has dropped the deletion, only the serial shows that its oldest change is the creation.
	if former.Exists && oldest != nil {
		if diff, ok := oldest.Diff(); ok && diff.From == former.Serial {
			former.Index = oldest.Index
		}
	}
	return former
}

// mayHaveDeletion reports whether the journal of a zone may have a deletion. It reads only headers, which
// is much faster than Recent.
func mayHaveDeletion(all store.Reader, zone record.Zone) bool {
	stored, ok := all.(*store.View)
	if !ok {
		return true
	}

	for _, e := range stored.EncodedDiffs(zone) {
		if e.IsDeleted() {
			return true
		}
	}
	return false
}

// SerialsAfter returns the serials that a zone has had since it replaced a former one. Their order does
// not show that, since a primary can lower the serial of either zone.
func SerialsAfter(all store.Reader, apex record.Name, former FormerZone) map[uint32]bool {
	zone, _ := all.FindZone(apex) // only an existing zone has a former one
	serials := map[uint32]bool{zone.Serial: true}
	for diff := range all.History(apex) {
		isLater := diff.Index > former.Index
		followsFormer := diff.From == former.Serial
		isCreation := diff.Index == former.Index && followsFormer && diff.To != former.Serial
		if isLater || isCreation {
			serials[diff.To] = true
		}
		if isLater && !followsFormer { // the signer, or a change that the journal has dropped, may have led to it
			serials[diff.From] = true
		}
	}
	return serials
}

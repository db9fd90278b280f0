package endpoint

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A new zone continues the journal of a deleted zone of the same name, which may have belonged to
// another customer. Access rules only reveal the history from the creation of the new zone on.

// formerZone is the end of a deleted zone whose name another zone has now.
type formerZone struct {
	exists bool
	index  uint64 // of the last log entry that reveals its records: the one that created the new zone
	serial uint32 // its last one
}

// formerZoneOf returns the predecessor of a zone. It reads the journal of each zone once.
func (v *restrictedView) formerZoneOf(apex record.Name) formerZone {
	former, isKnown := v.formerZones[apex.Lower()]
	if !isKnown {
		former = findFormerZone(v.all, apex)
		v.formerZones[apex.Lower()] = former
	}
	return former
}

func findFormerZone(all store.Reader, apex record.Name) (former formerZone) {
	zone, exists := all.FindZone(apex)
	if !exists {
		return former
	}

	// An undelete removes the retained version, so one that remains belongs to another zone.
	for _, version := range all.RetainedOf(apex) {
		if version.Deleted {
			former = formerZone{exists: true, index: version.Index, serial: version.Serial}
		}
	}

	if !former.exists && !mayHaveDeletion(all, zone) {
		return former
	}

	// That version may have expired. An undelete differs from a new zone in that it removes no records.
	isData := func(set record.RRset) bool { return set.Type != record.TypeSOA && len(set.Data) > 0 }
	var oldest *store.JournalEntry
	for entry := range all.Recent(apex) {
		if entry.Index < former.index {
			break
		}
		oldest = &entry
		if !entry.Again {
			continue
		}

		diff, ok := entry.Diff()
		followsRetained := former.exists && diff.From == former.serial
		looksLikeNewZone := slices.ContainsFunc(diff.Removed, isData) || (diff.Start && diff.Like == 0)
		if !ok || followsRetained || looksLikeNewZone {
			return formerZone{exists: true, index: entry.Index, serial: diff.From}
		}
	}

	// If the journal has dropped the deletion, only the serial shows that its oldest change is the creation.
	if former.exists && oldest != nil {
		if diff, ok := oldest.Diff(); ok && diff.From == former.serial {
			former.index = oldest.Index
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

// IsOfFormerZone reports whether the view hides the change of a zone at a log index, since it
// concerns a deleted zone of the same name.
func IsOfFormerZone(view store.Reader, apex record.Name, index uint64) bool {
	v, restricted := view.(*restrictedView)
	if !restricted || !v.isVisible(apex) {
		return false
	}
	former := v.formerZoneOf(apex)
	return former.exists && index <= former.index
}

// CheckOwnSerials returns an error if the view hides one of these versions of a zone.
func CheckOwnSerials(view store.Reader, apex record.Name, serials ...uint32) error {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return nil
	}

	former := v.formerZoneOf(apex)
	if !former.exists {
		return nil
	}

	isOwn := serialsAfter(v.all, apex, former)
	for _, serial := range serials {
		if !isOwn[serial] {
			return Errorf(http.StatusForbidden,
				"serial %d is unknown, or from before the creation of the zone %s; use one from its history", serial, apex)
		}
	}
	return nil
}

// serialsAfter returns the serials that a zone has had since it replaced a former one. Their order does
// not show that, since a primary can lower the serial of either zone.
func serialsAfter(all store.Reader, apex record.Name, former formerZone) map[uint32]bool {
	zone, _ := all.FindZone(apex) // only an existing zone has a former one
	serials := map[uint32]bool{zone.Serial: true}
	for diff := range all.History(apex) {
		isLater := diff.Index > former.index
		followsFormer := diff.From == former.serial
		isCreation := diff.Index == former.index && followsFormer && diff.To != former.serial
		if isLater || isCreation {
			serials[diff.To] = true
		}
		if isLater && !followsFormer { // the signer, or a change that the journal has dropped, may have led to it
			serials[diff.From] = true
		}
	}
	return serials
}

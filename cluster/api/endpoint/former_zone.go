package endpoint

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A new zone continues the journal of a deleted zone of the same name, which may have belonged to
// another customer. Access rules only reveal the history from the creation of the new zone on.

// formerZoneOf returns the predecessor of a zone. It reads the journal of each zone once.
func (v *restrictedView) formerZoneOf(apex record.Name) history.FormerZone {
	former, isKnown := v.formerZones[apex.Lower()]
	if !isKnown {
		former = history.FindFormerZone(v.all, apex)
		v.formerZones[apex.Lower()] = former
	}
	return former
}

// IsOfFormerZone reports whether the view hides the change of a zone at a log index, since it
// concerns a deleted zone of the same name.
func IsOfFormerZone(view store.Reader, apex record.Name, index uint64) bool {
	v, restricted := view.(*restrictedView)
	if !restricted || !v.isVisible(apex) {
		return false
	}
	former := v.formerZoneOf(apex)
	return former.Exists && index <= former.Index
}

// CheckOwnSerials returns an error if the view hides one of these versions of a zone.
func CheckOwnSerials(view store.Reader, apex record.Name, serials ...uint32) error {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return nil
	}

	former := v.formerZoneOf(apex)
	if !former.Exists {
		return nil
	}

	isOwn := history.SerialsAfter(v.all, apex, former)
	for _, serial := range serials {
		if !isOwn[serial] {
			return Errorf(http.StatusForbidden,
				"serial %d is unknown, or from before the creation of the zone %s; use one from its history", serial, apex)
		}
	}
	return nil
}

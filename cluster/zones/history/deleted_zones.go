package history

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// DeletedZone is a deleted zone that can be restored, as shown by `zone list --deleted`.
type DeletedZone struct {
	Zone    string    `json:"zone"`
	Serial  uint32    `json:"serial"` // last serial
	Records uint64    `json:"records"`
	Octets  uint64    `json:"octets"` // size that counts towards the limits, in bytes
	Deleted time.Time `json:"deleted"`
	By      string    `json:"by,omitempty"`
	Until   time.Time `json:"until"` // when it is removed, unless newer ones replace it earlier
	Index   uint64    `json:"index"` // index of the log entry that deleted it
}

// DeletedZones returns the deleted zones that can be restored.
func DeletedZones(view store.Reader) iter.Seq[DeletedZone] {
	return func(yield func(DeletedZone) bool) {
		for version := range view.Retained() {
			if version.Deleted && !yield(DeletedZone{
				Zone: version.Apex.String(), Serial: version.Serial, Records: version.Records, Octets: version.Octets, Index: version.Index,
				By: version.By, Deleted: time.Unix(0, version.Time).UTC(), Until: view.RetainedUntil(&version).UTC(),
			}) {
				return
			}
		}
	}
}

// LastDeleted returns the version of a deleted zone that an undelete restores first.
func LastDeleted(view store.Reader, apex record.Name) (store.ZoneVersion, bool) {
	for _, version := range slices.Backward(view.RetainedOf(apex)) {
		if version.Deleted {
			return version, true
		}
	}
	return store.ZoneVersion{}, false
}

// DeletedAncestor returns the closest deleted zone that contained a name without a current zone.
func DeletedAncestor(view store.Reader, owner record.Name) (store.ZoneVersion, bool) {
	for {
		if version, ok := LastDeleted(view, owner); ok || owner == record.Root {
			return version, ok
		}
		owner = owner.Parent()
	}
}

// ZoneDeletedError returns the error for a zone that was deleted, with instructions to restore it.
func ZoneDeletedError(version *store.ZoneVersion) error {
	return fmt.Errorf("the zone %s was deleted at %s; to restore it, run: %s",
		version.Apex, time.Unix(0, version.Time).UTC().Format(time.RFC3339), suggest.Command("eider zone undelete %v", version.Apex))
}

// ZoneNotFoundError returns the error for an unknown zone.
func ZoneNotFoundError(view store.Reader, apex record.Name) error {
	if version, ok := LastDeleted(view, apex); ok {
		return ZoneDeletedError(&version)
	}
	return fmt.Errorf("there is no zone %s; to list all zones, run: eider zone list", apex)
}

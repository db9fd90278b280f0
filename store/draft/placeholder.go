package draft

import (
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// contentView provides the RRsets of zones.
type contentView interface {
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
}

// IsPlaceholder reports whether a zone was created as a secondary zone, and has got no records since.
// It may have become a primary zone. Its serial and generated records do not count, since signing,
// a digest, an undelete and a restore change them. Neither does its MNAME.
func IsPlaceholder(view contentView, zone record.Zone) bool {
	hasSOA := false // it comes first, and ends the loop for nearly all zones
	for set := range (Generated{Digest: true, Signatures: true}).Without(zone.Apex, view.RRsets(zone.ID, "")) {
		if !isInitial(zone.Apex, &set) {
			return false
		}
		hasSOA = true
	}
	return hasSOA
}

// isInitial reports whether a secondary zone has an RRset before its first transfer.
func isInitial(apex record.Name, set *record.RRset) bool {
	if len(set.Data) != 1 || !set.Owner.Equal(apex) {
		return false
	}
	if set.Type == record.TypeSOA {
		return set.TTL == 0 && record.IsPlaceholderSOA(set.Data[0])
	}
	return set.Type == record.TypeNS && record.Name(set.Data[0]) == record.Root
}

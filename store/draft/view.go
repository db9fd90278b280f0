package draft

import (
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// View provides the current state of zones. *store.View implements it.
type View interface {
	record.Zones
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
}

// GeneratedIn returns the records that the cluster generates for a zone. The result is valid while
// the view is open.
func GeneratedIn(view View, apex record.Name) Generated {
	classes := ClassesIn(view, apex)
	return Generated{
		Digest:     classes.Digest,
		Signatures: classes.Signed,
		Catalog:    classes.Catalog,
		Reverse:    classes.Reverse,
		Records:    classes,
	}
}

// WithoutSigning is Generated.Without for a zone in a view. It reads only the settings of the zone.
func WithoutSigning(view View, apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	classifier := record.NewClassifier(view, apex)
	return Generated{Digest: classifier.Digest, Signatures: classifier.Signed}.Without(apex, sets)
}

// On returns a draft that replaces the content of a zone in view with next. ok is false if the zone
// does not exist.
func On(view View, next *Content, flags uint8) (d *Draft, ok bool) {
	zone, ok := record.ZoneAt(view, next.apex)
	if !ok {
		return nil, false
	}
	return Of(view.RRsets(zone.ID, zone.Apex), zone.Serial, GeneratedIn(view, zone.Apex), next, flags), true
}

// filteredView is a View that hides RRsets, so that finding the next name can take long.
type filteredView interface {
	RRsetsAt(zone uint32, name record.Name) iter.Seq[record.RRset]
}

// RRsetsAt iterates over the RRsets of one name in a zone content.
func RRsetsAt(view View, content uint32, owner record.Name) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		sets := view.RRsets
		if v, ok := view.(filteredView); ok {
			sets = v.RRsetsAt
		}
		for set := range sets(content, owner) {
			if !set.Name.Equal(owner) || !yield(set) {
				return
			}
		}
	}
}

// RRsetIn returns an RRset of a zone content. It has no data if it does not exist.
func RRsetIn(view View, content uint32, owner record.Name, t record.Type) record.RRset {
	for set := range RRsetsAt(view, content, owner) {
		if set.Type == t {
			return set
		}
	}
	return record.RRset{Name: owner, Type: t}
}

package draft

import (
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// Generated describes the records that the cluster generates for a zone (record.Classifier).
type Generated struct {
	Digest     bool // the ZONEMD
	Signatures bool // all DNSSEC records
	Catalog    bool // the content of a catalog
	Reverse    bool // PTR records

	// Records identifies the automatic PTR records and the maintained DS records of the current
	// version. It may be nil.
	Records GeneratedRecords
}

// GeneratedRecords identifies generated records.
type GeneratedRecords interface {
	// GeneratedOf returns those records of an existing RRset that have record.ClassGenerated.
	GeneratedOf(set *record.RRset) [][]byte
}

// Without returns sets without the DNSSEC and ZONEMD records that the cluster generates again with
// each change. The results share memory with sets.
func (m Generated) Without(apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !m.Digest && !m.Signatures {
		return sets
	}
	classifier := record.Classifier{Apex: apex, Signed: m.Signatures, Digest: m.Digest}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if classifier.GeneratesRRset(set.Owner, record.TypeRRSIG) {
				set.Sigs = nil
			}
			if len(set.Data)+len(set.Sigs) == 0 || classifier.GeneratesRRset(set.Owner, set.Type) {
				continue
			}
			if !yield(set) {
				return
			}
		}
	}
}

// Classes determines the classes of the records of a zone in a view. It is valid while the view is
// open.
type Classes struct {
	record.Classifier
	view View
}

// ownershipView is a View that has the owners of records.
type ownershipView interface {
	ClaimsOf(apex, name record.Name, t record.Type) record.Claims
}

// sourceView is a View that finds a POOL or an ALIAS without reading the other RRsets of its name.
type sourceView interface {
	HasAddressSource(zone record.Zone, name record.Name) bool
}

// ClassesIn returns the Classes of a zone.
func ClassesIn(view View, apex record.Name) *Classes {
	c := &Classes{record.NewClassifier(view, apex), view}
	if zone, ok := record.ZoneAt(view, apex); ok {
		c.HasAddressSource = func(name record.Name) bool {
			if v, ok := view.(sourceView); ok {
				return v.HasAddressSource(zone, name)
			}
			for set := range view.RRsets(zone.ID, name) {
				if isOwn := set.Owner.Equal(name); !isOwn || set.Type.IsAddressSource() {
					return isOwn
				}
			}
			return false
		}
	}
	return c
}

// GeneratedOf implements GeneratedRecords.
func (c *Classes) GeneratedOf(set *record.RRset) (generated [][]byte) {
	if c.GeneratesRRset(set.Owner, set.Type) {
		return set.Data
	}
	var ownerships record.Claims
	if v, ok := c.view.(ownershipView); ok && c.Reverse { // only then does the owner matter
		ownerships = v.ClaimsOf(c.Apex, set.Owner, set.Type)
	}
	for _, data := range set.Data {
		if c.ClassOf(set.Owner, set.Type, ownerships.Of(set.Type, data)) == record.ClassGenerated {
			generated = append(generated, data)
		}
	}
	return generated
}

package draft

import (
	"cmp"
	"iter"
	"slices"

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
func (g Generated) Without(apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !g.Digest && !g.Signatures {
		return sets
	}
	classifier := record.Classifier{Apex: apex, Signed: g.Signatures, Digest: g.Digest}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if classifier.GeneratesRRset(set.Name, record.TypeRRSIG) {
				set.Sigs = nil
			}
			if len(set.Data)+len(set.Sigs) == 0 || classifier.GeneratesRRset(set.Name, set.Type) {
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
	OwnershipsOf(apex, name record.Name, t record.Type) record.Ownerships
}

// sourceView is a View that finds a POOL or an ALIAS without reading the other RRsets of its name.
type sourceView interface {
	HasAddressSource(zone record.Zone, name record.Name) bool
}

// ClassesIn returns the Classes of a zone.
func ClassesIn(view View, apex record.Name) *Classes {
	c := &Classes{record.NewClassifier(view, apex), view}
	if zone, ok := record.ZoneAt(view, apex); ok {
		c.IsSignedElsewhere = !c.Signed && len(RRsetIn(view, zone.ID, apex, record.TypeSOA).Sigs) > 0
		c.HasAddressSource = func(name record.Name) bool {
			if v, ok := view.(sourceView); ok {
				return v.HasAddressSource(zone, name)
			}
			for set := range view.RRsets(zone.ID, name) {
				if isOwn := set.Name.Equal(name); !isOwn || set.Type.IsAddressSource() {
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
	if c.GeneratesRRset(set.Name, set.Type) {
		return set.Data
	}
	var ownerships record.Ownerships
	if v, ok := c.view.(ownershipView); ok && c.Reverse { // only then does the owner matter
		ownerships = v.OwnershipsOf(c.Apex, set.Name, set.Type)
	}
	for _, data := range set.Data {
		if c.ClassOf(set.Name, set.Type, ownerships.Of(set.Type, data)) == record.ClassGenerated {
			generated = append(generated, data)
		}
	}
	return generated
}

// RecordSet is a set of records. The zero value is empty.
type RecordSet struct{ records map[recordID]struct{} }

type rrsetID struct {
	name record.Name // in lower case
	t    record.Type
}

// recordID is the canonical form of a record.
type recordID struct {
	set  rrsetID
	data string
}

func idOf(name record.Name, t record.Type, data []byte) recordID {
	return recordID{rrsetID{name.Lower(), t}, string(record.Canonical(t, data))}
}

// Add adds a record.
func (s *RecordSet) Add(name record.Name, t record.Type, data []byte) {
	if s.records == nil {
		s.records = map[recordID]struct{}{}
	}
	s.records[idOf(name, t, data)] = struct{}{}
}

// Has reports whether the set contains a record.
func (s *RecordSet) Has(name record.Name, t record.Type, data []byte) bool {
	if len(s.records) == 0 {
		return false
	}
	_, ok := s.records[idOf(name, t, data)]
	return ok
}

// GeneratedOf implements GeneratedRecords for a set of generated records.
func (s *RecordSet) GeneratedOf(set *record.RRset) (generated [][]byte) {
	for _, data := range set.Data {
		if s.Has(set.Name, set.Type, data) {
			generated = append(generated, data)
		}
	}
	return generated
}

// MarkAutomatic records that a dump marks a PTR record of c as automatic. Of omits such records if
// the cluster maintains the PTR records of the zone, since they would become manual records.
func (c *Content) MarkAutomatic(name record.Name, data []byte) {
	if c.automatic == nil {
		c.automatic = new(RecordSet)
	}
	c.automatic.Add(name, record.TypePTR, data)
}

func (c *Content) removeAutomatic() {
	if c.automatic != nil {
		c.entries = slices.DeleteFunc(c.entries, func(e entry) bool { return c.automatic.Has(c.owner(&e), e.dataType(), c.data(&e)) })
	}
}

// WithoutAutomaticPTRs returns the RRsets of the current version without automatic PTR records. New
// content must not repeat these, since they would become manual records.
func (g Generated) WithoutAutomaticPTRs(sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !g.Reverse || g.Records == nil {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if set.Type == record.TypePTR {
				set.Data = record.WithoutRData(set.Type, set.Data, g.Records.GeneratedOf(&set))
				if len(set.Data) == 0 {
					continue
				}
			}
			if !yield(set) {
				return
			}
		}
	}
}

// keepGenerated adds the generated records of one name that survive the replacement of the zone to
// its new RRsets. It records the removal of the other generated records and omits them from the old
// RRsets, so that an equal new record replaces them.
func (d *Diff) keepGenerated(g Generated, prev, next []record.RRset, flags uint8) (_, _ []record.RRset) {
	classifier := record.Classifier{Apex: d.Apex, Catalog: g.Catalog}
	indexOf := func(t record.Type) int {
		return slices.IndexFunc(next, func(s record.RRset) bool { return s.Type == t })
	}
	for i := 0; i < len(prev); i++ {
		var generated [][]byte
		isCatalogContent := classifier.GeneratesRRset(prev[i].Name, prev[i].Type)
		switch set := &prev[i]; {
		case isCatalogContent:
			generated = set.Data
		case g.Records != nil && !set.Type.IsGenerated(): // generated addresses were omitted before
			generated = g.Records.GeneratedOf(set)
		}
		if len(generated) == 0 {
			continue
		}
		set := record.RRset{Name: prev[i].Name, Type: prev[i].Type, TTL: prev[i].TTL, Data: generated}
		switch at := indexOf(set.Type); {
		case !isCatalogContent && !record.SurvivesReplacement(set.Type, func(t record.Type) bool { return indexOf(t) >= 0 }):
			remove := record.RemoveOp(d.Apex, set.Name, set.Type, generated...).WithFlags(flags)
			d.Removed = append(d.Removed, set)
			d.removes = append(d.removes, remove)
			prev[i].Data = record.WithoutRData(set.Type, prev[i].Data, generated)
			if len(prev[i].Data) == 0 {
				prev = slices.Delete(prev, i, i+1)
				i--
			}
		case at >= 0:
			next[at].Data = record.SortRData(set.Type, slices.Concat(next[at].Data, generated))
		default:
			next = append(slices.Clip(next), set)
			slices.SortFunc(next, func(a, b record.RRset) int { return cmp.Compare(a.Type, b.Type) })
		}
	}
	return prev, next
}

package views

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// Source is a snapshot of the store that also provides the records of DNS views.
type Source interface {
	lookup.Reader
	// InView appends the RRsets that a view defines for a name. mayHaveRecords reports whether any
	// view may define records at the name or below it.
	InView(zone uint32, key []byte, view string, dst []record.TypeSet) (sets []record.TypeSet, mayHaveRecords bool)
	// DeepInViews reports whether any view may define a zone cut, a DNAME or a wildcard.
	DeepInViews(zone uint32) bool
	// BelowInView reports whether a name exists in a view because of records below it.
	BelowInView(zone uint32, key []byte, view string) bool
}

// Reader shows the zones as the clients of a view see them. One goroutine may use it at a time, for
// any number of queries.
type Reader struct {
	Source
	view string           // name of the view; empty: none
	own  []record.TypeSet // RRsets that the view defines for the current name

	otherViews []string // the views to compare with
	differs    bool
}

// Reset makes r read from s with the records of a view; an empty name means none.
func (r *Reader) Reset(s Source, view string) {
	r.Source = s
	r.view = view
	r.otherViews = nil
	r.differs = false
}

// CompareWith sets the views with which DiffersInOtherViews compares the data that is read from now
// on.
func (r *Reader) CompareWith(views []string) { r.otherViews = views }

// DiffersInOtherViews reports whether any of the data that was read may be different in one of the
// other views.
func (r *Reader) DiffersInOtherViews() bool { return r.differs }

// readOwn reads the RRsets that the view defines for a name into r.own, and checks those of the
// other views.
func (r *Reader) readOwn(zone uint32, key []byte) (mayHaveRecords bool) {
	for _, view := range r.otherViews {
		if r.differs {
			break
		}
		r.own, _ = r.InView(zone, key, view, r.own[:0])
		r.differs = len(r.own) > 0
	}
	r.own = r.own[:0]
	if r.view != "" {
		r.own, mayHaveRecords = r.InView(zone, key, r.view, r.own)
	}
	return mayHaveRecords
}

// compareExistence checks whether one of the other views creates or hides a name without records.
func (r *Reader) compareExistence(zone uint32, key []byte, exists bool) {
	for _, view := range r.otherViews {
		r.differs = r.differs || r.BelowInView(zone, key, view) != exists
	}
}

// hides reports whether r.own hides the default records of a type at its name.
func (r *Reader) hides(zone uint32, key []byte, t record.Type) bool {
	if t == record.TypeNS && len(r.own) > 0 && r.Source.Get(zone, key, record.TypeSOA) != nil {
		return record.HiddenAtApex(r.own, t)
	}
	return record.HiddenInView(r.own, t)
}

// Zone returns the zone of a name.
func (r *Reader) Zone(key []byte) (record.ZoneRef, bool) {
	ref, ok := r.Source.Zone(key)
	if ok && r.DeepInViews(ref.ID) {
		ref.Depths = record.AnyDepths
	}
	return ref, ok
}

// Get returns an RRset of the view or, if the view does not replace it, of the Source.
func (r *Reader) Get(zone uint32, key []byte, t record.Type) record.Set {
	if t == record.TypeNSEC || t == record.TypeNSEC3 {
		return r.Source.Get(zone, key, t)
	}
	r.readOwn(zone, key)
	if i := slices.IndexFunc(r.own, func(s record.TypeSet) bool { return s.Type == t }); i >= 0 {
		return r.own[i].Set
	}
	if r.hides(zone, key, t) {
		return nil
	}
	return r.Source.Get(zone, key, t)
}

// Node returns all RRsets of a name, with those of the view replacing those of the Source.
func (r *Reader) Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool) {
	start := len(dst)
	dst, exists = r.Source.Node(zone, key, dst)
	if len(dst) == start {
		r.compareExistence(zone, key, exists)
	}
	if mayHaveRecords := r.readOwn(zone, key); !mayHaveRecords {
		return dst, exists
	}
	merged := dst[:start]
	for _, s := range dst[start:] {
		if !r.hides(zone, key, s.Type) {
			merged = append(merged, s)
		}
	}
	for _, s := range r.own {
		if s.Type != record.Nothing {
			merged = append(merged, s)
		}
	}
	return merged, len(merged) > start || r.BelowInView(zone, key, r.view)
}

package history

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Undos and rollbacks compare and combine states of a name. The store has the served records apart
// from their attributes (owners, leases, comments and disabled records), and packs the records of all
// views into one VIEW RRset. A nameState joins the former and unpacks the latter, so that each record
// is one value. addServed, addAttributes and markGenerated build it; servedRRsets and attributes
// convert it back.
//
// A record is "served" unless it is disabled, and "written" unless the cluster generates it.

// nameState contains the RRsets of one name at one time, with their attributes. RRsets that the
// cluster generates as a whole have only their comments.
type nameState map[rrsetID]rrsetState

// rrsetID identifies an RRset of a name. The records of each view and type are an RRset of their own.
type rrsetID struct {
	view string
	t    record.Type
}

// rrsetState is an RRset with its attributes. The zero value is an RRset that does not exist.
type rrsetState struct {
	owner     record.Name   // in its original letter case
	ttl       uint32        // of the records of users, served or disabled
	servedTTL uint32        // applies if only generated records or signatures are served
	records   []recordState // sorted by rdata
	sigs      [][]byte      // by another server
	comments  []record.Comment

	fromAlias [][]byte // the addresses that an ALIAS has generated; they are not in records
}

// recordState is a record with its attributes. The zero value is a record that does not exist.
type recordState struct {
	record.Ownership
	exists, disabled bool
	generated        bool // in an RRset that can also have records of users
}

// same reports whether two states of a record are equal, apart from the renewal of a lease.
func (r recordState) same(other recordState) bool {
	hasSameStatus := r.exists == other.exists && r.disabled == other.disabled
	return hasSameStatus && r.SameTerms(other.Ownership) && bytes.Equal(r.RData, other.RData)
}

func (r recordState) isServed() bool { return r.exists && !r.disabled }

func (s *rrsetState) search(t record.Type, rdata []byte) (at int, found bool) {
	return slices.BinarySearchFunc(s.records, rdata, func(r recordState, d []byte) int { return record.CompareRData(t, r.RData, d) })
}

// written returns the state of a record. A generated record counts as absent.
func (s *rrsetState) written(t record.Type, rdata []byte) recordState {
	if at, found := s.search(t, rdata); found && !s.records[at].generated {
		return s.records[at]
	}
	return recordState{}
}

// put replaces the state of a record. It does not modify the records that s shares with its copies.
func (s *rrsetState) put(t record.Type, rdata []byte, r recordState) {
	at, found := s.search(t, rdata)
	rest := s.records[at:]
	if found {
		rest = rest[1:]
	}
	if r.exists {
		s.records = slices.Concat(s.records[:at], []recordState{r}, rest)
	} else if found && !s.records[at].generated {
		s.records = slices.Concat(s.records[:at], rest)
	}
}

// served returns the rdata of the records that are not disabled.
func (s *rrsetState) served() (data [][]byte) {
	for _, r := range s.records {
		if !r.disabled {
			data = append(data, r.RData)
		}
	}
	return data
}

// servesWritten reports whether the RRset has a served record that is not generated.
func (s *rrsetState) servesWritten() bool {
	return slices.ContainsFunc(s.records, func(r recordState) bool { return !r.disabled && !r.generated })
}

// servesOtherThan reports whether the RRset serves a record of a user that another state of it does
// not serve.
func (s *rrsetState) servesOtherThan(t record.Type, other *rrsetState) bool {
	return slices.ContainsFunc(s.records, func(r recordState) bool {
		return !r.disabled && !r.generated && !other.written(t, r.RData).isServed()
	})
}

// hasWritten reports whether the RRset has a record that is not generated.
func (s *rrsetState) hasWritten() bool {
	return slices.ContainsFunc(s.records, func(r recordState) bool { return !r.generated })
}

// hasChosenTTL reports whether an RRset serves only generated records whose TTL users can change. The
// signer keeps the TTL of a DS RRset.
func (s *rrsetState) hasChosenTTL(t record.Type) bool {
	return t == record.TypeDS && !s.servesWritten() && len(s.served()) > 0
}

// attributes returns the owners, leases and comments of the RRset as the store has them.
func (s *rrsetState) attributes() record.Attributes {
	a := record.Attributes{Annotation: record.Annotation{Comments: s.comments}}
	for _, r := range s.records {
		if r.Owner != "" || r.Expires != 0 {
			a.Ownerships = append(a.Ownerships, r.Ownership)
		}
		if r.disabled {
			a.Annotation.TTL = s.ttl
			a.Annotation.Disabled = append(a.Annotation.Disabled, r.RData)
		}
	}
	return a
}

// rdataOf returns the rdata of the records in any of the states, each once.
func rdataOf(t record.Type, states ...*rrsetState) (data [][]byte) {
	for _, s := range states {
		for _, r := range s.records {
			data = append(data, r.RData)
		}
	}
	return record.SortRData(t, data)
}

// rrsetsOf returns the RRsets in any of the states, in order.
func rrsetsOf(states ...nameState) (ids []rrsetID) {
	for _, s := range states {
		ids = slices.AppendSeq(ids, maps.Keys(s))
	}
	slices.SortFunc(ids, func(a, b rrsetID) int { return cmp.Or(cmp.Compare(a.view, b.view), cmp.Compare(a.t, b.t)) })
	return slices.Compact(ids)
}

// storedType returns the type under which the store has an RRset.
func (id rrsetID) storedType() record.Type {
	if id.view != "" {
		return record.TypeView
	}
	return id.t
}

// describe returns the RRset as users write it.
func (id rrsetID) describe(name record.Name) string {
	text := strings.TrimSuffix(name.String(), ".")
	t := zonefile.TypeString(id.t)
	if id.view != "" {
		text += "@" + id.view
	}
	if id.t == record.Nothing {
		t = record.NothingText
	}
	return text + " " + t
}

// has reports whether the name has served records of a type outside of views.
func (n nameState) has(t record.Type) bool {
	set := n[rrsetID{t: t}]
	return set.servesWritten()
}

func (n nameState) hasAddressSource() bool { return n.has(record.TypePool) || n.has(record.TypeAlias) }

// hasViews reports whether the name has records of views. They share the comments of the type VIEW.
func (n nameState) hasViews() bool {
	for id, set := range n {
		if id.view != "" && len(set.records) > 0 {
			return true
		}
	}
	return false
}

// servedRRsets returns the RRsets as the store has them, sorted by type.
func (n nameState) servedRRsets(name record.Name) (sets []record.RRset) {
	views := record.RRset{Name: name, Type: record.TypeView}
	for _, id := range rrsetsOf(n) {
		set := n[id]
		data := set.served()
		if !set.servesWritten() {
			set.ttl = set.servedTTL
		}
		if id.view == "" && len(data)+len(set.sigs) > 0 {
			sets = append(sets, record.RRset{Name: cmp.Or(set.owner, name), Type: id.t, TTL: set.ttl, Data: data, Sigs: set.sigs})
		}
		for i := 0; id.view != "" && i < len(data); i++ {
			views.Name = cmp.Or(set.owner, name)
			views.Data = append(views.Data, (&record.InView{View: id.view, Type: id.t, TTL: set.ttl, RData: data[i]}).RDataOf())
		}
	}
	views.Data = record.SortRData(record.TypeView, views.Data)
	if len(views.Data) > 0 {
		sets = append(sets, views)
	}
	slices.SortFunc(sets, func(a, b record.RRset) int { return cmp.Compare(a.Type, b.Type) })
	return sets
}

// addServed adds the records of a stored RRset.
func (n nameState) addServed(set *record.RRset) {
	if set.Type != record.TypeView {
		s := rrsetState{owner: set.Name, ttl: set.TTL, servedTTL: set.TTL, sigs: set.Sigs}
		for _, data := range set.Data {
			s.records = append(s.records, recordState{RData: data, exists: true})
		}
		n[rrsetID{t: set.Type}] = s
		return
	}
	for _, data := range set.Data {
		v, _ := record.SplitInView(data)
		id := rrsetID{v.View, v.Type}
		s := n[id]
		s.owner = set.Name
		s.ttl = v.TTL
		s.servedTTL = v.TTL
		s.put(v.Type, v.RData, recordState{RData: v.RData, exists: true})
		n[id] = s
	}
}

// addAttributes adds the attributes of a stored RRset. Ownerships without a record are ignored.
func (n nameState) addAttributes(t record.Type, a *record.Attributes) {
	s := n[rrsetID{t: t}]
	s.comments = a.Annotation.Comments
	if len(a.Annotation.Disabled) > 0 {
		s.ttl = a.Annotation.TTL // unless markGenerated finds served records of users
	}
	for _, data := range a.Annotation.Disabled {
		if _, served := s.search(t, data); !served || (t.Address() && n.hasAddressSource()) { // an equal address may be generated
			s.put(t, data, recordState{RData: data, exists: true, disabled: true})
		}
	}
	for i := range s.records {
		r := &s.records[i]
		ownership := a.Ownerships.Of(t, r.RData)
		ownership.RData = r.RData // in its letter case
		r.Ownership = ownership
	}
	n[rrsetID{t: t}] = s
}

// markGenerated applies the classes of the records of a zone.
func (n nameState) markGenerated(name record.Name, classes record.Classifier) {
	hasSource := n.hasAddressSource()
	classes.HasAddressSource = func(record.Name) bool { return hasSource }
	for id, set := range n {
		if id.view != "" {
			continue
		}
		if id.t.Address() && n.has(record.TypeAlias) {
			set.fromAlias = set.served()
		}
		if classes.GeneratesRRset(name, id.t) {
			set.records = slices.DeleteFunc(set.records, recordState.isServed)
			set.sigs = nil
		}
		if classes.GeneratesRRset(name, record.TypeRRSIG) {
			set.sigs = nil
		}
		for i := range set.records {
			r := &set.records[i]
			r.generated = !r.disabled && classes.ClassOf(name, id.t, r.Ownership) == record.ClassGenerated
		}
		if set.servesWritten() {
			set.ttl = set.servedTTL
		}
		n[id] = set
	}
}

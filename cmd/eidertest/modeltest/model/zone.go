// Package model states the rules for records, their attributes and their history as plain functions
// on maps. It follows the manual and imports nothing from Eider; package modeltest compares the two.
package model

import (
	"maps"
	"slices"
)

// Set identifies an RRset. View is empty for the default records.
type Set struct{ Name, View, Type string }

// Record identifies a record.
type Record struct {
	Set
	Data string
}

// Lease is shared by the versions of a zone between which the attributes of its record have not changed.
// A renewal changes End in place, so it is not in the history, and no undo or rollback reverses it.
type Lease struct{ End int }

// hasEnded reports whether l is a lease that has ended at the time now.
func (l *Lease) hasEnded(now int) bool { return l != nil && l.End <= now }

// Value holds the TTL and the attributes of a record.
type Value struct {
	TTL      int // the same for all records of an RRset
	Owner    string
	Lease    *Lease // nil if the record is permanent
	Disabled bool
}

// Zone is a version of a zone, without its SOA, its NS records and generated records. Exported
// methods return a new version.
type Zone struct {
	Records  map[Record]Value
	Comments map[Set]string
}

// NewZone returns an empty zone.
func NewZone() Zone { return Zone{map[Record]Value{}, map[Set]string{}} }

// Clone returns a copy that shares the leases of z.
func (z Zone) Clone() Zone { return Zone{maps.Clone(z.Records), maps.Clone(z.Comments)} }

// Equal reports whether two versions differ in nothing but renewals.
func (z Zone) Equal(other Zone) bool {
	return maps.Equal(z.Records, other.Records) && maps.Equal(z.Comments, other.Comments)
}

// Has reports whether a record matches.
func (z Zone) Has(match func(Record, Value) bool) bool {
	for r, v := range z.Records {
		if match(r, v) {
			return true
		}
	}
	return false
}

// Served returns the sorted data of the records of an RRset that are not disabled.
func (z Zone) Served(set Set) (data []string) {
	for r, v := range z.Records {
		if r.Set == set && !v.Disabled {
			data = append(data, r.Data)
		}
	}
	slices.Sort(data)
	return data
}

func (z Zone) remove(match func(Record, Value) bool) { maps.DeleteFunc(z.Records, match) }

// exists reports whether an RRset has records, which may be disabled or generated.
func (z Zone) exists(set Set) bool {
	return z.isGenerated(set) || z.Has(func(r Record, _ Value) bool { return r.Set == set })
}

// serves reports whether an RRset has records that are not disabled.
func (z Zone) serves(set Set) bool { return len(z.Served(set)) > 0 }

// ttl returns the TTL of an RRset, or 0 if it has no records. Until a change is complete, its
// disabled records may have another TTL than the served ones.
func (z Zone) ttl(set Set) (ttl int) {
	for r, v := range z.Records {
		if r.Set == set && (!v.Disabled || ttl == 0) {
			ttl = v.TTL
		}
	}
	return ttl
}

// setTTL sets the TTL of all records of an RRset.
func (z Zone) setTTL(set Set, ttl int) {
	z.setPartTTL(set, ttl, false)
	z.setPartTTL(set, ttl, true)
}

// setPartTTL sets the TTL of the served or of the disabled records of an RRset.
func (z Zone) setPartTTL(set Set, ttl int, disabled bool) {
	for r, v := range z.Records {
		if r.Set == set && v.Disabled == disabled {
			v.TTL = ttl
			z.Records[r] = v
		}
	}
}

// copyRecord gives a record the value that it has in another version, or removes it.
func (z Zone) copyRecord(from Zone, r Record) {
	delete(z.Records, r)
	if v, ok := from.Records[r]; ok {
		z.Records[r] = v
	}
}

// copyName gives the name of an RRset the records and comments that its view has in another version.
func (z Zone) copyName(from Zone, set Set) {
	z.copySets(from, func(s Set) bool { return s.Name == set.Name && s.View == set.View })
}

// copySets gives the matching RRsets the records and comments that they have in another version.
func (z Zone) copySets(from Zone, match func(Set) bool) {
	for _, r := range allRecords(z, from) {
		if match(r.Set) {
			z.copyRecord(from, r)
		}
	}
	for _, s := range allSets(z, from) {
		if match(s) {
			z.Comments[s] = from.Comments[s]
		}
	}
}

// tidy removes the comments of RRsets without records, gives each RRset one TTL, and returns z.
func (z Zone) tidy() Zone {
	for r, v := range z.Records {
		if v.Disabled {
			z.setTTL(r.Set, z.ttl(r.Set))
		}
	}
	maps.DeleteFunc(z.Comments, func(set Set, text string) bool { return text == "" || !z.exists(set) })
	return z
}

// commit completes the version z that follows before, and returns it.
func (z Zone) commit(before Zone) Zone { return z.commitAs(before, true) }

// commitRestored is commit for an undo or a rollback, which renews no lease.
func (z Zone) commitRestored(before Zone) Zone { return z.commitAs(before, false) }

func (z Zone) commitAs(before Zone, renews bool) Zone {
	for r, v := range z.Records {
		if v.Lease == nil {
			continue
		}

		end := v.Lease.End
		v.Lease = &Lease{}
		if z.terms(r) == before.terms(r) {
			previous := before.Records[r].Lease
			if end == previous.End || (renews && end > previous.End) {
				v.Lease = previous
			}
		}
		v.Lease.End = end
		z.Records[r] = v
	}
	return z.tidy()
}

// excludes reports whether two different records cannot both be served.
func excludes(a, b Record) bool {
	if a == b || a.Name != b.Name || a.View != b.View {
		return false
	}

	oneWay := func(a, b Record) bool {
		if a.Type == "POOL" {
			return b.Type == "A" || b.Type == "POOL"
		}
		return a.Type == "CNAME"
	}
	return oneWay(a, b) || oneWay(b, a)
}

// invalidSets returns the RRsets with served records that exclude another one.
func (z Zone) invalidSets() (sets []Set) {
	for a, v := range z.Records {
		if !v.Disabled && z.Has(func(b Record, w Value) bool { return !w.Disabled && excludes(a, b) }) {
			sets = append(sets, a.Set)
		}
	}
	return sets
}

// keepValid returns the RRsets of z that cannot be restored to their previous state, together with
// those that have replaced them. It reports whether there were any.
func (z Zone) keepValid(previous Zone) bool {
	isRestored := func(set Set) bool {
		return slices.ContainsFunc(z.Served(set), func(data string) bool { return !slices.Contains(previous.Served(set), data) })
	}
	sets := slices.DeleteFunc(z.invalidSets(), func(set Set) bool { return !isRestored(set) })
	for _, set := range sets {
		z.copySets(previous, func(other Set) bool {
			return other == set || excludes(Record{Set: set}, Record{Set: other})
		})
	}
	return len(sets) > 0
}

// allRecords returns the records that exist in any of the versions.
func allRecords(versions ...Zone) []Record {
	all := map[Record]Value{}
	for _, z := range versions {
		maps.Copy(all, z.Records)
	}
	return slices.Collect(maps.Keys(all))
}

// allSets returns the RRsets that exist in any of the versions.
func allSets(versions ...Zone) []Set {
	all := map[Set]bool{}
	for _, r := range allRecords(versions...) {
		all[r.Set] = true
	}
	for _, z := range versions {
		for set := range z.Comments {
			all[set] = true
		}
	}
	return slices.Collect(maps.Keys(all))
}

// Expire removes the records whose lease has ended.
func (z Zone) Expire(now int) Zone {
	z = z.Clone()
	z.remove(func(_ Record, v Value) bool { return v.Lease.hasEnded(now) })
	return z.tidy()
}

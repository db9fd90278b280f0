package zoneimport

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// A merge adds the records of a file to a zone. eachName determines the RRsets to add and their TTLs.
// They are proposed as the new content of the zone, so that existing records keep their attributes,
// or as ops if the request gives them an owner or a lease.

// importMerge merges a file into one version of a zone.
type importMerge struct {
	file    *importFile
	view    store.Reader
	zone    record.Zone
	classes *draft.Classes
}

// addedRRset contains the records that a merge adds to an RRset, and its resulting TTL.
type addedRRset struct {
	record.RRset
	hasTTL bool // the file states the TTL
}

// change returns the change that applies the merge. It may add warnings to the file.
func (m *importMerge) change(flags uint8, options operator.ChangeOptions) (*draft.Draft, error) {
	// The check needs its own pass, since OnChangedNames stops reading once the difference exceeds a change.
	if err := m.eachName(m.check); err != nil {
		return nil, err
	}

	d, err := draft.OnChangedNames(m.view, m.zone, m.content, m.changedNames, flags)
	addStoredRecords(d, m.view, m.zone)
	if err != nil || (options.Owner == "" && options.Expires == 0) {
		return d, err
	}

	if d.AfterLoad, err = m.adoptions(options.Owner); err != nil {
		return nil, err
	}
	switch {
	case options.Expires != 0:
		d.TooLarge = "the file is too large for one change, which a lease needs; split it"
	case (&record.Change{Ops: d.AfterLoad}).TooLarge(record.MaxSetting):
		d.TooLarge = "the file gives an owner to too many existing records for one change; split it, or run `eider owner set` first"
	}

	ops, err := m.ops(flags)
	d.Diff = draft.DiffOfOps(m.file.apex, ops)
	return d, err
}

// eachName calls fn with the RRsets to add at each name, in canonical order. Signatures are RRsets
// of the type RRSIG. The zone keeps its SOA record.
func (m *importMerge) eachName(fn func(added []addedRRset) error) error {
	var added []addedRRset
	err := m.file.eachRecord(func(rr zonefile.RR) error {
		if rr.Type == record.TypeSOA {
			return nil
		}

		if len(added) > 0 && !added[0].Name.Equal(rr.Name) {
			if err := fn(added); err != nil {
				return err
			}
			added = added[:0]
		}

		if len(added) == 0 || added[len(added)-1].Type != rr.Type {
			set := record.RRset{Name: rr.Name, Type: rr.Type, TTL: m.ttlOf(&rr)}
			added = append(added, addedRRset{RRset: set, hasTTL: rr.HasTTL})
		}
		last := &added[len(added)-1]
		last.Data = append(last.Data, bytes.Clone(rr.Data))
		return nil
	})
	if err != nil || len(added) == 0 {
		return err
	}
	return fn(added)
}

// ttlOf returns the TTL of an RRset after the merge, given its first record in the file. If the file
// states none, an RRset that users have written keeps its TTL.
func (m *importMerge) ttlOf(first *zonefile.RR) uint32 {
	if first.HasTTL {
		return first.TTL
	}

	stored := operator.ReadRRset(m.view, m.zone, first.Name, first.Type)
	switch {
	case len(stored.Data) > len(m.classes.GeneratedOf(&stored.RRset)):
		return stored.TTL
	case len(stored.Annotation.Disabled) > 0:
		return stored.Annotation.TTL
	}
	return first.TTL
}

// check refuses the RRsets of a name, or warns, if the merge would lose records.
func (m *importMerge) check(added []addedRRset) error {
	// The reader has compared the addresses with a POOL or an ALIAS of the file.
	addsSource := slices.ContainsFunc(added, func(set addedRRset) bool { return set.Type.IsAddressSource() })

	// Unless the merge is lenient, the state machine refuses this.
	isThisName := func(server []byte) bool { return added[0].Name.Equal(record.Name(server)) }
	if addsSource && slices.ContainsFunc(draft.RRsetIn(m.view, m.zone.ID, m.zone.Apex, record.TypeNS).Data, isThisName) {
		m.warnf("the name server %s gets a POOL or an ALIAS, which generates changing addresses; give it A and AAAA records",
			added[0].Name)
	}

	for _, set := range added {
		isGenerated := m.classes.GeneratesRRset(set.Name, set.Type)
		if !isGenerated && !isSingleton(set.Type) {
			continue
		}

		stored := draft.RRsetIn(m.view, m.zone.ID, set.Name, set.Type)
		isNew := func(data []byte) bool { return !record.HasRData(set.Type, stored.Data, data) }
		if !slices.ContainsFunc(set.Data, isNew) {
			continue
		}

		switch {
		case set.Type.IsGenerated():
			if !addsSource {
				return endpoint.Invalidf("cannot add %s records to %s: its POOL or ALIAS record generates its addresses; "+
					"change that record, or remove it first", set.Type, set.Name)
			}
		case isGenerated:
			m.warnf("the cluster generates the %s records of this zone, and does not take them from the file", set.Type)
		case len(stored.Data) > 0:
			m.warnf("this record replaces %s %s %s", set.Name, set.Type, zonefile.FormatRData(set.Type, stored.Data[0]))
		}
	}
	return nil
}

func (m *importMerge) warnf(format string, args ...any) {
	m.file.addWarning(zonefile.Warning{What: fmt.Sprintf(format, args...)})
}

// isSingleton reports whether a merge replaces the record of a type, since a name can have only one.
func isSingleton(t record.Type) bool { return t == record.TypeCNAME || t == record.TypeDNAME }

// ops returns the merge as ops. Unlike a difference, they name all records of the file, also existing
// ones, and no others.
func (m *importMerge) ops(flags uint8) (ops []record.Op, err error) {
	err = m.eachName(func(added []addedRRset) error {
		if len(ops) > record.MaxOps { // one op too many already exceeds the limit
			return nil
		}

		for _, set := range added {
			op := record.AddOp(m.file.apex, set.Name, set.Type, set.TTL, set.Data...).WithFlags(flags)
			if isSingleton(set.Type) {
				op.Kind = record.OpReplaceRRset
			}
			if !set.hasTTL {
				op.Flags |= record.OpKeepTTL
			}
			ops = append(ops, op)
		}
		return nil
	})
	return ops, err
}

// adoptions returns the ops for the existing records of the file that get the owner, or lose their lease.
func (m *importMerge) adoptions(owner record.OwnerID) (ops []record.Op, err error) {
	err = m.eachName(func(added []addedRRset) error {
		for _, set := range added {
			if len(ops) > record.MaxOps || m.classes.GeneratesRRset(set.Name, set.Type) {
				continue
			}

			stored := operator.ReadRRset(m.view, m.zone, set.Name, set.Type)
			adopted := slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
				ownership := stored.Ownerships.Of(set.Type, data)
				return !record.HasRData(set.Type, stored.Data, data) || (ownership.Owner == owner && ownership.Expires == 0)
			})
			if len(adopted) > 0 {
				op := record.AddOp(m.file.apex, set.Name, set.Type, set.TTL, adopted...)
				ops = append(ops, op.WithFlags(record.OpKeepTTL|record.OpLenient))
			}
		}
		return nil
	})
	return ops, err
}

// content is the draft.Source of the merged zone. Only the records of one name are in memory at a
// time.
func (m *importMerge) content(fn func(draft.Record) error) error {
	apex := m.zone.Apex
	generated := draft.GeneratedIn(m.view, apex)
	next, stop := iter.Pull(generated.Without(apex, generated.WithoutAutomaticPTRs(m.view.RRsets(m.zone.ID, apex))))
	defer stop()
	stored := rrsetQueue{next: next}
	stored.advance()

	err := m.eachName(func(added []addedRRset) error {
		key := added[0].Name.Key()
		if err := stored.copyBefore(key, fn); err != nil {
			return err
		}
		return m.combine(stored.removeOwner(key), added, fn)
	})
	if err != nil {
		return err
	}
	return stored.copyRest(fn)
}

// changedNames is content for the names of the file.
func (m *importMerge) changedNames(fn func(draft.Record) error) error {
	generated := draft.GeneratedIn(m.view, m.zone.Apex)
	return m.eachName(func(added []addedRRset) error {
		stored := generated.WithoutAutomaticPTRs(draft.RRsetsAt(m.view, m.zone.ID, added[0].Name))
		return m.combine(slices.Collect(generated.Without(m.zone.Apex, stored)), added, fn)
	})
}

// combine passes the existing and the added records of a name to fn.
func (m *importMerge) combine(existing []record.RRset, added []addedRRset, fn func(draft.Record) error) error {
	var sets []record.RRset
	for _, set := range existing {
		if i := slices.IndexFunc(added, func(other addedRRset) bool { return other.Type == set.Type }); i >= 0 {
			if isSingleton(set.Type) {
				continue
			}
			set.TTL = added[i].TTL
		}
		sets = append(sets, set)
	}
	for _, set := range added {
		sets = append(sets, set.RRset)
	}

	merged := draft.New(m.zone.Apex, draft.Bounds{})
	err := draft.EachRecord(slices.Values(sets), func(r draft.Record) error {
		return merged.Add(r.Name, r.Type, r.TTL, r.Data)
	})
	if err != nil {
		return err
	}
	return draft.EachRecord(merged.RRsets(), fn)
}

// rrsetQueue contains the RRsets of a zone that a merge has not reached yet, in canonical order.
type rrsetQueue struct {
	next func() (record.RRset, bool)

	hasFirst bool
	first    record.RRset
	key      []byte // sort key of the owner of first
}

// advance reads the next RRset into first.
func (q *rrsetQueue) advance() {
	q.first, q.hasFirst = q.next()
	if q.hasFirst {
		q.key = q.first.Name.AppendKey(q.key[:0])
	}
}

// copyBefore removes the RRsets whose owners sort before a key, and passes their records to fn. The
// key of the root is empty, and may be nil.
func (q *rrsetQueue) copyBefore(key []byte, fn func(draft.Record) error) error {
	for q.hasFirst && bytes.Compare(q.key, key) < 0 {
		if err := q.copyFirst(fn); err != nil {
			return err
		}
	}
	return nil
}

// copyRest removes all RRsets, and passes their records to fn.
func (q *rrsetQueue) copyRest(fn func(draft.Record) error) error {
	for q.hasFirst {
		if err := q.copyFirst(fn); err != nil {
			return err
		}
	}
	return nil
}

// copyFirst removes the first RRset, and passes its records to fn.
func (q *rrsetQueue) copyFirst(fn func(draft.Record) error) error {
	if err := draft.EachRecord(slices.Values([]record.RRset{q.first}), fn); err != nil {
		return err
	}
	q.advance()
	return nil
}

// removeOwner removes and returns the leading RRsets whose owner has a sort key.
func (q *rrsetQueue) removeOwner(key []byte) (sets []record.RRset) {
	for q.hasFirst && bytes.Equal(q.key, key) {
		sets = append(sets, q.first)
		q.advance()
	}
	return sets
}

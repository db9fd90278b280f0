package api

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// In this file, the "owner" of a record is its domain name, except in addOnlyItsRecords, where it is the
// writer to which the record belongs.

// merged returns the content of a zone after the file is merged into it. Only the records of one
// owner are in memory at a time.
func (f *importFile) merged(view operator.Reader, z record.Zone) draft.Source {
	return func(fn func(draft.Record) error) error {
		next, stop := iter.Pull(draft.GeneratedIn(view, z.Apex).WithoutAutomaticPTRs(view.RRsets(z.ID, z.Apex)))
		defer stop()
		stored := rrsetQueue{next: next}
		stored.advance()

		// The file and the zone are both sorted by owner. flush writes the zone up to and including
		// the owner of added.
		var added []zonefile.RR // records of the current owner in the file
		var ownerKey []byte
		flush := func() error {
			if len(added) == 0 {
				return nil
			}

			ownerKey = added[0].Owner.AppendKey(ownerKey[:0])
			if err := stored.copyBefore(ownerKey, fn); err != nil {
				return err
			}

			existing := stored.removeOwner(ownerKey)
			useTTLsOfDisabled(view, z, added)
			sets, err := mergeOwner(f.apex, existing, added)
			if err != nil {
				return err
			}

			added = added[:0]
			return draft.EachRecord(sets, fn)
		}

		err := f.eachRecord(func(rr zonefile.RR) error {
			if len(added) > 0 && !added[0].Owner.Equal(rr.Owner) {
				if err := flush(); err != nil {
					return err
				}
			}
			added = append(added, rr)
			return nil
		})
		if err != nil {
			return err
		}

		if err := flush(); err != nil {
			return err
		}
		return stored.copyRest(fn)
	}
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
		q.key = q.first.Owner.AppendKey(q.key[:0])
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

// addOnlyItsRecords makes a merge add the records of the file, instead of applying the difference. An
// owner or a lease then reaches all records of the file, also existing ones, and no others.
func (f *importFile) addOnlyItsRecords(d *draft.Draft, options operator.ChangeOptions) error {
	if options.Expires != 0 {
		d.TooLarge = "the file is too large for one change, which a lease needs; split it"
	}

	var ops []record.Op
	err := f.eachRecord(func(rr zonefile.RR) error {
		if rr.Type == record.TypeSOA || len(ops) > record.MaxOps { // one op too many already exceeds the limit
			return nil
		}

		data := bytes.Clone(rr.Data)
		if n := len(ops) - 1; n >= 0 && ops[n].Type == rr.Type && ops[n].Owner.Equal(rr.Owner) {
			ops[n].Data = append(ops[n].Data, data)
			return nil
		}

		op := record.AddOp(f.apex, rr.Owner, rr.Type, rr.TTL, data).WithFlags(d.Flags)
		if isSingleton(rr.Type) {
			op.Kind = record.OpReplaceRRset
		}
		if !rr.HasTTL {
			op.Flags |= record.OpKeepTTL
		}
		ops = append(ops, op)
		return nil
	})

	d.Diff = draft.DiffOfOps(f.apex, ops)
	return err
}

// isSingleton reports whether a merge replaces the record of a type, since a name can have only one.
func isSingleton(t record.Type) bool { return t == record.TypeCNAME || t == record.TypeDNAME }

// warnAboutReplacements adds a warning for each CNAME or DNAME record that a merge replaces by another.
func (f *importFile) warnAboutReplacements(view operator.Reader, z record.Zone) error {
	return f.eachRecord(func(rr zonefile.RR) error {
		if !isSingleton(rr.Type) {
			return nil
		}
		if set := view.Get(z.ID, rr.Owner.Key(), rr.Type); set != nil && !record.EqualRData(rr.Type, set.First(), rr.Data) {
			f.addWarning(zonefile.Warning{Line: rr.Line, Column: rr.Column, What: fmt.Sprintf("this record replaces %s %s %s",
				rr.Owner, rr.Type, zonefile.FormatRData(rr.Type, set.First()))})
		}
		return nil
	})
}

// useTTLsOfDisabled changes added: a record without a TTL gets that of its stored RRset, if the RRset has
// only disabled records.
func useTTLsOfDisabled(view operator.Reader, z record.Zone, added []zonefile.RR) {
	if view.ZoneSetting(z.Apex, record.ZoneNotes) == nil {
		return
	}

	for i := range added {
		rr := &added[i]
		if rr.HasTTL {
			continue
		}
		if stored := operator.ReadRRset(view, z, rr.Owner, rr.Type); len(stored.Data) == 0 && len(stored.Note.Disabled) > 0 {
			rr.TTL = stored.Note.TTL
		}
	}
}

// mergeOwner adds records to the RRsets of their owner. An RRset in both gets the new TTL if the
// file states one. A new CNAME or DNAME replaces the existing one, since a name can only have one.
// The zone keeps its SOA.
func mergeOwner(apex record.Name, existing []record.RRset, added []zonefile.RR) (iter.Seq[record.RRset], error) {
	out := draft.New(apex, draft.Bounds{})
	ttls := map[record.Type]uint32{} // in seconds, for RRsets that exist in both
	for _, set := range existing {
		i := slices.IndexFunc(added, func(rr zonefile.RR) bool { return rr.Type == set.Type })
		if i >= 0 && set.Type != record.TypeSOA {
			if added[i].HasTTL {
				set.TTL = added[i].TTL
			}
			ttls[set.Type] = set.TTL
			if isSingleton(set.Type) {
				continue
			}
		}

		err := draft.EachRecord(slices.Values([]record.RRset{set}), func(r draft.Record) error {
			return out.Add(r.Owner, r.Type, r.TTL, r.Data)
		})
		if err != nil {
			return nil, err
		}
	}

	for i := range added {
		rr := draftRecord(&added[i])
		if rr.Type == record.TypeSOA {
			continue
		}

		if ttl, both := ttls[rr.Type]; both {
			rr.TTL = ttl
		}
		if err := out.Add(rr.Owner, rr.Type, rr.TTL, rr.Data); err != nil {
			return nil, err
		}
	}
	return out.RRsets(), nil
}

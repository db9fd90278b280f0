package draft

import (
	"bytes"
	"iter"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Diff is the difference between two versions of a zone.
type Diff struct {
	Apex    record.Name
	Removed []record.RRset // only the removed records; all records if the TTL changes
	Added   []record.RRset // only the added records; all records if the TTL changes

	removes, adds []record.Op
	storedNames   map[rrsetID]record.Name // of the RRsets whose names differ in case between the versions
}

// storedName implements Draft.StoredName.
func (d *Diff) storedName(r Record) record.Name {
	return d.storedNames[rrsetID{r.Name.Lower(), r.Type}]
}

// Empty reports whether the versions are equal.
func (d *Diff) Empty() bool { return len(d.Removed)+len(d.Added) == 0 }

// Compare returns the difference between two versions, each in the order of Content.RRsets. flags
// are set on the resulting ops. Unless exact is set, an SOA that only differs by an earlier serial
// counts as unchanged.
func Compare(apex record.Name, from, to iter.Seq[record.RRset], flags uint8, exact bool) *Diff {
	return compare(apex, from, to, Generated{}, flags, exact, math.MaxInt)
}

// compare is like Compare, but keeps generated records whose source remains. It returns nil if the
// difference has more than maxOps operations.
func compare(apex record.Name, from, to iter.Seq[record.RRset], generated Generated, flags uint8, exact bool, maxOps int) *Diff {
	d := &Diff{Apex: apex}
	if maxOps == math.MaxInt { // otherwise memory use must not depend on the size of the zone
		d.storedNames = map[rrsetID]record.Name{}
	}

	from = generated.Without(apex, from)
	to = generated.Without(apex, to)
	nextFrom, stopFrom := iter.Pull(byOwner(from))
	defer stopFrom()
	nextTo, stopTo := iter.Pull(byOwner(to))
	defer stopTo()
	a, okA := nextFrom()
	b, okB := nextTo()
	for okA || okB {
		order := 0
		switch {
		case !okA:
			order = 1
		case !okB:
			order = -1
		case a[0].Name != b[0].Name:
			order = bytes.Compare(a[0].Name.Key(), b[0].Name.Key())
		}
		switch {
		case order < 0:
			d.compareOwner(a, nil, generated, flags, exact)
			a, okA = nextFrom()
		case order > 0:
			d.compareOwner(nil, b, generated, flags, exact)
			b, okB = nextTo()
		default:
			d.compareOwner(a, b, generated, flags, exact)
			a, okA = nextFrom()
			b, okB = nextTo()
		}
		if d.countOps() > maxOps {
			return nil
		}
	}
	return d
}

// compareOwner records the differences between the RRsets of one owner.
func (d *Diff) compareOwner(prev, next []record.RRset, generated Generated, flags uint8, exact bool) {
	prev, next = withoutGeneratedAddresses(prev, next)
	prev, next = d.keepGenerated(generated, prev, next, flags)
	for len(prev) > 0 || len(next) > 0 {
		switch {
		case len(next) == 0 || (len(prev) > 0 && prev[0].Type < next[0].Type):
			d.compareRRset(&prev[0], nil, flags)
			prev = prev[1:]
		case len(prev) == 0 || prev[0].Type > next[0].Type:
			d.compareRRset(nil, &next[0], flags)
			next = next[1:]
		default:
			if prev[0].Type == record.TypeSOA && !exact {
				ignoreEarlierSerial(&prev[0], &next[0])
			}
			if d.storedNames != nil && prev[0].Name != next[0].Name {
				d.storedNames[rrsetID{prev[0].Name.Lower(), prev[0].Type}] = prev[0].Name
			}
			d.compareRRset(&prev[0], &next[0], flags)
			prev = prev[1:]
			next = next[1:]
		}
	}
}

// ignoreEarlierSerial gives the SOA b the serial of a, if they only differ by a serial that is not
// later.
func ignoreEarlierSerial(a, b *record.RRset) {
	if len(a.Data) != 1 || len(b.Data) != 1 || a.TTL != b.TTL {
		return
	}
	soa, ok := record.ParseSOA(a.Data[0])
	next, okNext := record.ParseSOA(b.Data[0])
	if !ok || !okNext || record.SerialLess(soa.Serial, next.Serial) {
		return
	}
	if adjusted := record.WithSerial(b.Data[0], soa.Serial); bytes.Equal(adjusted, a.Data[0]) {
		b.Data = [][]byte{adjusted}
	}
}

// compareRRset records the change of one RRset; nil means absent. A record whose case changes is
// removed and added. Removals precede additions, so that a CNAME can replace other data and vice
// versa.
func (d *Diff) compareRRset(prev, next *record.RRset, flags uint8) {
	op := func(kind record.OpKind, r *record.RRset, t record.Type, removedData [][]byte) record.Op {
		o := record.Op{Kind: kind, Flags: flags, Zone: d.Apex, Name: r.Name, Type: t, Data: removedData}
		if kind == record.OpAdd || kind == record.OpReplaceRRset {
			o.TTL = r.TTL
		}
		return o
	}

	if next == nil {
		d.Removed = append(d.Removed, *prev)
		d.removes = append(d.removes, op(record.OpRemoveRRset, prev, prev.Type, nil))
		return
	}
	if prev == nil {
		d.Added = append(d.Added, *next)
		if len(next.Data) > 0 {
			d.adds = append(d.adds, op(record.OpAdd, next, next.Type, next.Data))
		}
		if len(next.Sigs) > 0 {
			d.adds = append(d.adds, op(record.OpAdd, next, record.TypeRRSIG, next.Sigs))
		}
		return
	}

	// In Removed and Added, a changed TTL replaces all records.
	removed := *prev
	added := *next
	if prev.TTL == next.TTL {
		removed.Data = record.WithoutRData(prev.Type, prev.Data, next.Data)
		added.Data = record.WithoutRData(prev.Type, next.Data, prev.Data)
		removed.Sigs = record.WithoutRData(record.TypeRRSIG, prev.Sigs, next.Sigs)
		added.Sigs = record.WithoutRData(record.TypeRRSIG, next.Sigs, prev.Sigs)
	}
	if len(removed.Data)+len(removed.Sigs) > 0 {
		d.Removed = append(d.Removed, removed)
	}
	if len(added.Data)+len(added.Sigs) > 0 {
		d.Added = append(d.Added, added)
	}

	removedData := record.WithoutRData(prev.Type, prev.Data, next.Data) // the removed records, regardless of the TTL
	removedSigs := record.WithoutRData(record.TypeRRSIG, prev.Sigs, next.Sigs)
	addedSigs := record.WithoutRData(record.TypeRRSIG, next.Sigs, prev.Sigs)
	dropsSigs := false
	switch {
	case len(removed.Data)+len(added.Data) == 0:
		if prev.TTL != next.TTL { // the RRset has only signatures
			removedSigs = prev.Sigs
			addedSigs = next.Sigs
		}
	case len(next.Data) == 0:
		d.removes = append(d.removes, op(record.OpRemoveRRset, prev, prev.Type, nil))
		dropsSigs = true
	case prev.TTL == next.TTL && len(removedData) < len(prev.Data) && prev.Type != record.TypeSOA:
		if len(removedData) > 0 {
			d.removes = append(d.removes, op(record.OpRemove, prev, prev.Type, removedData))
		}
		if addedData := record.WithoutRData(prev.Type, next.Data, prev.Data); len(addedData) > 0 {
			d.adds = append(d.adds, op(record.OpAdd, next, next.Type, addedData))
		}
	default:
		replace := op(record.OpReplaceRRset, next, next.Type, next.Data)
		if prev.TTL != next.TTL {
			replace.Flags |= record.OpIfAbsent // as in a load, the records that stay keep their owners
		}
		if next.Type == record.TypeView {
			replace.Flags |= record.OpWhole
		}
		d.adds = append(d.adds, replace)
		// The store drops the signatures of replaced records unless only their case changes, and
		// always those of an SOA.
		same := slices.EqualFunc(prev.Data, next.Data, func(a, b []byte) bool { return record.EqualRData(prev.Type, a, b) })
		dropsSigs = (len(prev.Data) > 0 && !same) || prev.Type == record.TypeSOA
	}

	if dropsSigs {
		removedSigs = nil
		addedSigs = next.Sigs
	}
	if len(removedSigs) > 0 {
		d.removes = append(d.removes, op(record.OpRemove, prev, record.TypeRRSIG, removedSigs))
	}
	if len(addedSigs) > 0 {
		d.adds = append(d.adds, op(record.OpAdd, next, record.TypeRRSIG, addedSigs))
	}
}

// DiffOfOps returns a Diff that is applied by the given ops. It does not list their records.
func DiffOfOps(apex record.Name, ops []record.Op) *Diff { return &Diff{Apex: apex, adds: ops} }

// Ops returns the ops that apply the difference in one change.
func (d *Diff) Ops() []record.Op { return slices.Concat(d.removes, d.adds) }

func (d *Diff) countOps() int { return len(d.removes) + len(d.adds) }

// Change returns the difference as one change, with the given preconditions and further ops. ok is
// false if it is too large; the caller must then load the whole zone.
func (d *Diff) Change(pre []record.Precondition, more ...record.Op) (c record.Change, ok bool) {
	c = record.Change{Pre: pre, Ops: append(d.Ops(), more...)}
	return c, !c.TooLarge(0)
}

// Count returns the number of removed and added records, including signatures.
func (d *Diff) Count() (removed, added int) {
	for i := range d.Removed {
		removed += len(d.Removed[i].Data) + len(d.Removed[i].Sigs)
	}
	for i := range d.Added {
		added += len(d.Added[i].Data) + len(d.Added[i].Sigs)
	}
	return removed, added
}

package draft

import (
	"errors"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Source calls fn with each record of a zone that is not held in memory. It can be called
// repeatedly. Owners are in canonical order, and signatures follow the records they sign. It stops
// at the first error of fn and returns it.
type Source func(fn func(Record) error) error

// OnSource is like On for a Source. Its memory use does not depend on the size of the zone: a
// difference that exceeds one change is not collected. If the zone does not exist, the draft
// creates it.
func OnSource(view View, apex record.Name, next Source, flags uint8) (*Draft, error) {
	d := &Draft{Source: next, apex: apex.Lower(), Flags: flags}
	zone, ok := record.ZoneAt(view, d.apex)
	if !ok {
		d.Pre = []record.Precondition{{Kind: record.PreZoneAbsent, Name: d.apex}}
		return d, nil
	}
	generated := GeneratedIn(view, zone.Apex)
	var failed error
	d.Diff = compare(d.apex, view.RRsets(zone.ID, zone.Apex), next.rrsets(d.apex, &failed), generated, flags, false, record.MaxOps)
	d.Pre = []record.Precondition{{Kind: record.PreSerialIs, Name: d.apex, Serial: zone.Serial}}
	return d, failed
}

// OnChangedNames is OnSource for an existing zone that next changes only at some names. changed has the
// records of next at these names, of which none loses all its records. The other names are read only if the
// whole zone must be loaded.
func OnChangedNames(view View, zone record.Zone, next, changed Source, flags uint8) (*Draft, error) {
	apex := zone.Apex.Lower()
	generated := GeneratedIn(view, zone.Apex)

	diff := &Diff{Apex: apex}
	var failed error
	for sets := range byOwner(changed.rrsets(apex, &failed)) {
		before := slices.Collect(generated.Without(apex, RRsetsAt(view, zone.ID, sets[0].Name)))
		after := slices.Collect(generated.Without(apex, slices.Values(sets)))
		diff.compareOwner(before, after, generated, flags, false)
		if diff.countOps() > record.MaxOps {
			diff = nil
			break
		}
	}

	pre := []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: zone.Serial}}
	return &Draft{Diff: diff, Source: next, apex: apex, Flags: flags, Pre: pre}, failed
}

// SetSource replaces Whole by RRsets in canonical order, over which Commit may iterate repeatedly.
func (d *Draft) SetSource(apex record.Name, sets iter.Seq[record.RRset]) {
	d.Whole = nil
	d.apex = apex
	d.Source = func(fn func(Record) error) error { return EachRecord(sets, fn) }
}

// errStopped stops a Source when its reader needs no more records.
var errStopped = errors.New("reading stopped")

// rrsets iterates over the RRsets like Content.RRsets, with the records of one owner in memory. If
// the Source fails, the iteration stops and the error is stored in failed.
func (s Source) rrsets(apex record.Name, failed *error) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		c := New(apex, Bounds{})
		flush := func() error {
			for set := range c.RRsets() {
				if !yield(set) {
					return errStopped
				}
			}

			c.entries = c.entries[:0]
			c.size = 0
			c.soa = nil
			c.sorted = false
			c.arena.forget()
			return nil
		}

		err := s(func(r Record) error {
			if n := len(c.entries); n > 0 && !c.owner(&c.entries[n-1]).Equal(r.Name) {
				if err := flush(); err != nil {
					return err
				}
			}
			return c.Add(r.Name, r.Type, r.TTL, r.Data)
		})
		if err == nil {
			err = flush()
		}

		if !errors.Is(err, errStopped) {
			*failed = err
		}
	}
}

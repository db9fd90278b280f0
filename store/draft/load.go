package draft

import (
	"context"
	"errors"
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// Load replaces the content of a zone, in as many changes as needed. Nothing is visible before the
// last change. Flags apply to all ops; Pre and More belong to the last change.
type Load struct {
	Flags uint8
	By    string // the author (record.Change)
	Pre   []record.Precondition
	More  []record.Op
	ID    record.RequestID // ID of the last change, so that a repeated load is applied once; zero: a new ID
	Steps bool             // see Zone.Steps

	// Signing, if not nil, is called periodically with a progress message while the cluster signs
	// the loaded zone.
	Signing func(how string)
}

// Run loads c. A refusal is returned as a result, not an error. After an error, an invisible open
// load may remain, which the store eventually discards.
func (l Load) Run(ctx context.Context, p Proposer, c *Content) (record.Result, error) {
	d := Draft{Whole: c, Flags: l.Flags, By: l.By, Pre: l.Pre, More: l.More, ID: l.ID, Steps: l.Steps, Signing: l.Signing}
	return d.loadAlone(ctx, p)
}

// Load loads a zone from RRsets in canonical order: by Add if they fit in one change, otherwise by
// InParts. It may iterate over sets twice.
func (l *Loader) Load(ctx context.Context, z *Zone, sets iter.Seq[record.RRset]) error {
	return l.loadSource(ctx, z, func(fn func(Record) error) error { return EachRecord(sets, fn) })
}

// loadSource is Load for a Source. If the Source fails, InParts reports its error.
func (l *Loader) loadSource(ctx context.Context, z *Zone, source Source) error {
	small := !z.Steps && source(func(r Record) error {
		z.Add(r)
		if !z.Fits() {
			return errTooMany
		}
		return nil
	}) == nil
	if small {
		return l.Add(ctx, z)
	}
	z.Pack = Pack{}
	return l.InParts(ctx, []*Zone{z}, func(add Adder) error {
		return source(func(r Record) error { return add(z, r) })
	})
}

var errTooMany = errors.New("too many records for one change")

// EachRecord calls fn with the records of RRsets, signatures after the records they sign. It stops
// at the first error of fn and returns it.
func EachRecord(sets iter.Seq[record.RRset], fn func(Record) error) error {
	for set := range sets {
		for _, data := range set.Data {
			if err := fn(Record{set.Name, set.Type, set.TTL, data}); err != nil {
				return err
			}
		}
		for _, data := range set.Sigs {
			if err := fn(Record{set.Name, record.TypeRRSIG, set.TTL, data}); err != nil {
				return err
			}
		}
	}
	return nil
}

package zoneload

import (
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/sorted"
)

// recordBuffer stores the records of a file while it is validated, so that it is read only once.
// Records that fit into one change are stored as its ops, others in canonical order, which the
// cluster processes much faster.
type recordBuffer struct {
	packed    draft.Pack
	sorted    *sorted.Records // nil: all records fit into packed, or were discarded
	discarded bool            // there was not enough space

	omitsAutomatic bool // see Loader.KeepsAutomatic

	// These are set by adaptToZone, and may be nil.
	completed *draft.Content   // replaces the records of the file
	skipped   *draft.RecordSet // records of the file that are not loaded
}

// omits reports whether a record of the file is not loaded.
func (b *recordBuffer) omits(rr *zonefile.RR) bool { return b.omitsAutomatic && rr.IsAutomatic() }

// fits reports whether packed has exactly the records to load, which then fit into one change.
func (b *recordBuffer) fits() bool {
	isAdapted := b.completed != nil || b.skipped != nil
	return b.sorted == nil && !b.discarded && !isAdapted
}

func (b *recordBuffer) add(rr zonefile.RR) error {
	switch {
	case b.discarded, b.omits(&rr):
	case b.sorted != nil:
		b.discardOnError(b.sorted.Add(rr))
	default:
		b.packed.Add(recordOf(rr))
		if !b.packed.Fits() {
			b.sorted = new(sorted.Records)
			b.discardOnError(b.packed.Each(func(r draft.Record) error {
				return b.sorted.Add(zonefile.RR{Name: r.Name, Type: r.Type, TTL: r.TTL, Data: r.Data})
			}))
			b.packed = draft.Pack{}
		}
	}
	return nil
}

func recordOf(rr zonefile.RR) draft.Record {
	return draft.Record{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: rr.Data}
}

// discardOnError discards the records if storing them failed.
func (b *recordBuffer) discardOnError(err error) {
	if err != nil {
		b.close()
		b.discarded = true
	}
}

// each passes all records to fn, in canonical order if they are sorted. If they were discarded, it
// reads the file again.
func (b *recordBuffer) each(path string, o zonefile.Options, fn func(draft.Record) error) error {
	if b.skipped == nil {
		return b.eachStored(path, o, fn)
	}
	return b.eachStored(path, o, func(r draft.Record) error {
		if b.skipped.Has(r.Name, r.Type, r.Data) {
			return nil
		}
		return fn(r)
	})
}

// eachStored is each, including the skipped records.
func (b *recordBuffer) eachStored(path string, o zonefile.Options, fn func(draft.Record) error) error {
	if b.completed != nil {
		return draft.EachRecord(b.completed.RRsets(), fn)
	}
	if b.sorted != nil {
		b.discardOnError(b.sorted.Sort())
	}
	emit := func(rr zonefile.RR) error {
		if b.omits(&rr) {
			return nil
		}
		return fn(recordOf(rr))
	}
	switch {
	case b.discarded:
		_, err := zonefile.ReadFile(path, o, emit)
		return err
	case b.sorted != nil:
		return b.sorted.Each(emit)
	}
	return b.packed.Each(fn)
}

// close releases the records.
func (b *recordBuffer) close() {
	if b.sorted != nil {
		_ = b.sorted.Close() // the data is no longer needed
	}
	b.packed = draft.Pack{}
	b.sorted = nil
}

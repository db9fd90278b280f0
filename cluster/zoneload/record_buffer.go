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
}

// omits reports whether a record of the file is not loaded.
func (f *recordBuffer) omits(rr *zonefile.RR) bool { return f.omitsAutomatic && rr.IsAutomatic() }

// fits reports whether all records fit into one change.
func (f *recordBuffer) fits() bool { return f.sorted == nil && !f.discarded }

func (f *recordBuffer) add(rr zonefile.RR) error {
	switch {
	case f.discarded, f.omits(&rr):
	case f.sorted != nil:
		f.discardOnError(f.sorted.Add(rr))
	default:
		f.packed.Add(recordOf(rr))
		if !f.packed.Fits() {
			f.sorted = new(sorted.Records)
			f.discardOnError(f.packed.Each(func(r draft.Record) error {
				return f.sorted.Add(zonefile.RR{Owner: r.Owner, Type: r.Type, TTL: r.TTL, Data: r.Data})
			}))
			f.packed = draft.Pack{}
		}
	}
	return nil
}

func recordOf(rr zonefile.RR) draft.Record {
	return draft.Record{Owner: rr.Owner, Type: rr.Type, TTL: rr.TTL, Data: rr.Data}
}

// discardOnError discards the records if storing them failed.
func (f *recordBuffer) discardOnError(err error) {
	if err != nil {
		f.close()
		f.discarded = true
	}
}

// each passes all records to fn, in canonical order if they are sorted. If they were discarded, it
// reads the file again.
func (f *recordBuffer) each(path string, o zonefile.Options, fn func(draft.Record) error) error {
	if f.sorted != nil {
		f.discardOnError(f.sorted.Sort())
	}
	emit := func(rr zonefile.RR) error {
		if f.omits(&rr) {
			return nil
		}
		return fn(recordOf(rr))
	}
	switch {
	case f.discarded:
		_, err := zonefile.ReadFile(path, o, emit)
		return err
	case f.sorted != nil:
		return f.sorted.Each(emit)
	}
	return f.packed.Each(fn)
}

// close releases the records.
func (f *recordBuffer) close() {
	if f.sorted != nil {
		_ = f.sorted.Close() // the data is no longer needed
	}
	f.packed = draft.Pack{}
	f.sorted = nil
}

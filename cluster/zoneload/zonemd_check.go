package zoneload

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zonemd"
	"github.com/eider-dns/eider/zonefile"
)

// digestChecker collects the ZONEMD records of a file and passes all records to next.
type digestChecker struct {
	next    func(zonefile.RR) error
	records []zonefile.RR
}

func (w *digestChecker) add(rr zonefile.RR) error {
	if rr.Type == record.TypeZONEMD {
		w.records = append(w.records, rr)
	}
	if w.next == nil {
		return nil
	}
	return w.next(rr)
}

// digestFinding is a ZONEMD record that does not match its zone or cannot be verified.
type digestFinding struct {
	record   zonefile.RR
	mismatch bool // false: not supported
	err      error
}

// verify compares the zones of a file with their ZONEMD records (RFC 8976 section 4). It reads
// these zones again and holds them in memory.
func (w *digestChecker) verify(path string, o zonefile.Options, sum zonefile.Summary) (out []digestFinding, err error) {
	for _, apex := range sum.Apexes {
		i := slices.IndexFunc(w.records, func(rr zonefile.RR) bool { return rr.Owner.Equal(apex) })
		if i < 0 {
			continue
		}
		sets, err := readZone(path, o, sum, apex)
		if err != nil {
			return out, err
		}
		outcome, err := zonemd.Verify(apex, slices.Values(sets))
		switch {
		case err != nil:
			out = append(out, digestFinding{record: w.records[i], mismatch: true, err: fmt.Errorf("zone %s: %w", apex, err)})
		case outcome == zonemd.Unknown:
			out = append(out, digestFinding{
				record: w.records[i],
				err:    fmt.Errorf("the ZONEMD record of %s uses an unknown scheme or algorithm and was not verified", apex),
			})
		}
	}
	return out, nil
}

// readZone reads one zone of a file, sorted as zonemd expects.
func readZone(path string, o zonefile.Options, sum zonefile.Summary, apex record.Name) ([]record.RRset, error) {
	type keyedSet struct {
		key []byte
		set record.RRset
	}
	var keyed []keyedSet
	o.Warn = nil // the first pass has reported them
	_, err := zonefile.ReadFile(path, o, func(rr zonefile.RR) error {
		if zone, ok := sum.ApexOf(rr.Owner); ok && zone.Equal(apex) {
			keyed = append(keyed,
				keyedSet{rr.Owner.Key(), record.RRset{Owner: rr.Owner, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(keyed, func(a, b keyedSet) int { return bytes.Compare(a.key, b.key) })
	sets := make([]record.RRset, len(keyed))
	for i := range keyed {
		sets[i] = keyed[i].set
	}
	return sets, nil
}

// checkDigests returns an error if a zone does not match its ZONEMD record, unless the load is
// lenient.
func (r *loadRun) checkDigests(src Source, w *digestChecker, sum zonefile.Summary) error {
	found, err := w.verify(src.Path, src.options(r.Lenient), sum)
	if err != nil {
		return err
	}
	for _, f := range found {
		if f.mismatch && !r.Lenient {
			return fmt.Errorf("%s:%d: %w; if the file was edited, remove the ZONEMD record, or load it with --lenient",
				src.Path, f.record.Line, f.err)
		}
		if r.Warn != nil {
			r.Warn(zonefile.Warning{File: f.record.File, Line: f.record.Line, Column: f.record.Column, What: f.err.Error()})
		}
	}
	return nil
}

package zoneload

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// digestFinding is a ZONEMD record that does not match its zone or cannot be verified.
type digestFinding struct {
	record   zonefile.RR
	mismatch bool // false: not supported
	err      error
}

// verifyDigests compares the zones of a file with their ZONEMD records (RFC 8976 section 4). It reads
// these zones again and holds them in memory.
func (r *Reader) verifyDigests(f *parsedFile) (out []digestFinding, err error) {
	for _, apex := range f.summary.Apexes {
		i := slices.IndexFunc(f.digests, func(rr zonefile.RR) bool { return rr.Name.Equal(apex) })
		if i < 0 {
			continue
		}
		sets, err := readZone(f.source.Path, r.options(f.source), f.summary, apex)
		if err != nil {
			return out, err
		}
		outcome, err := zonemd.Verify(apex, slices.Values(sets))
		switch {
		case err != nil:
			out = append(out, digestFinding{record: f.digests[i], mismatch: true, err: fmt.Errorf("zone %s: %w", apex, err)})
		case outcome == zonemd.Unknown:
			out = append(out, digestFinding{
				record: f.digests[i],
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
	_, err := zonefile.ReadFile(path, o, func(rr zonefile.RR) error {
		if zone, ok := sum.ApexOf(rr.Name); ok && zone.Equal(apex) {
			keyed = append(keyed,
				keyedSet{rr.Name.Key(), record.RRset{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}})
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

// checkDigests returns an error if a zone does not match its ZONEMD record, unless the options make
// that a warning.
func (r *Reader) checkDigests(file *parsedFile) error {
	found, err := r.verifyDigests(file)
	if err != nil {
		return err
	}

	for _, f := range found {
		if f.mismatch && !r.acceptsWrongDigest() {
			return f.refusal(file.source)
		}
		r.warn(zonefile.Warning{File: f.record.File, Line: f.record.Line, Column: f.record.Column, What: f.err.Error()})
	}
	return nil
}

func (r *Reader) acceptsWrongDigest() bool {
	return r.Lenient || (r.AcceptsWrongDigest != nil && r.AcceptsWrongDigest())
}

// refusal returns the error for a mismatch. Only commands have the flag that it suggests.
func (f *digestFinding) refusal(src Source) error {
	const advice = "if the file was edited, remove the ZONEMD record"
	if src.Path == "" {
		return fmt.Errorf("line %d: %w; %s", f.record.Line, f.err, advice)
	}
	return fmt.Errorf("%s:%d: %w; %s, or load it with --lenient", f.record.File, f.record.Line, f.err, advice)
}

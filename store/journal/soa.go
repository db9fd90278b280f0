package journal

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// ChangesSOA reports whether the SOA records of d differ in more than their serial.
func (d *Diff) ChangesSOA() bool {
	removed, added := soaIn(d.Removed), soaIn(d.Added)
	sameButSerial := func(a, b []byte) bool { return bytes.Equal(record.WithSerial(a, 0), record.WithSerial(b, 0)) }
	return removed.TTL != added.TTL || !slices.EqualFunc(removed.Data, added.Data, sameButSerial)
}

func soaIn(sets []record.RRset) record.RRset {
	for _, set := range sets {
		if set.Type == record.TypeSOA {
			return set
		}
	}
	return record.RRset{}
}

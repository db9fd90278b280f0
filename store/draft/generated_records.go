package draft

import (
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// Generated lists the kinds of records that the cluster generates for a zone with each change.
// Comparisons of versions exclude them.
type Generated struct {
	Digest     bool // the ZONEMD
	Signatures bool // all DNSSEC records
}

// Without returns sets without the generated records. The results share memory with sets.
func (m Generated) Without(apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !m.Digest && !m.Signatures {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			atApex := set.Owner.Equal(apex)
			if atApex && set.Type == record.TypeZONEMD {
				continue
			}
			if m.Signatures {
				if set.Sigs = nil; len(set.Data) == 0 || record.MadeBySigning(set.Type, atApex) {
					continue
				}
			}
			if !yield(set) {
				return
			}
		}
	}
}

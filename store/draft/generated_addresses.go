package draft

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The cluster generates the addresses of a name with a POOL or an ALIAS. No op sets them; they are
// added and removed with their source.

// byOwner groups RRsets by owner. Each slice is valid until the next iteration.
func byOwner(sets iter.Seq[record.RRset]) iter.Seq[[]record.RRset] {
	return func(yield func([]record.RRset) bool) {
		var group []record.RRset
		for set := range sets {
			if len(group) > 0 && !set.Name.Equal(group[0].Name) {
				if !yield(group) {
					return
				}
				group = group[:0]
			}
			group = append(group, set)
		}
		if len(group) > 0 {
			yield(group)
		}
	}
}

func hasAddressSource(sets []record.RRset) bool {
	return slices.ContainsFunc(sets, func(r record.RRset) bool { return r.Type.IsAddressSource() })
}

// withSource classifies the records of a name that has a POOL or an ALIAS.
var withSource = record.Classifier{HasAddressSource: func(record.Name) bool { return true }}

func isGenerated(r record.RRset) bool { return withSource.GeneratesRRset(r.Name, r.Type) }

// withoutGeneratedAddresses removes the generated addresses from the old and new RRsets of an
// owner. A new POOL or ALIAS replaces the existing addresses, so these need no removal, and the
// name always has some.
func withoutGeneratedAddresses(prev, next []record.RRset) (_, _ []record.RRset) {
	willGenerate := hasAddressSource(next)
	if willGenerate || hasAddressSource(prev) {
		prev = slices.DeleteFunc(prev, isGenerated)
	}
	if willGenerate {
		next = slices.DeleteFunc(next, isGenerated)
	}
	return prev, next
}

// Written iterates over the RRsets that users wrote. Generated addresses are omitted, and yielded
// as the second value with their POOL or ALIAS instead. They are valid until the next name.
func Written(sets iter.Seq[record.RRset]) iter.Seq2[record.RRset, []record.RRset] {
	return func(yield func(record.RRset, []record.RRset) bool) {
		var addresses []record.RRset
		for group := range byOwner(sets) {
			addresses = addresses[:0]
			hasSource := hasAddressSource(group)
			for _, set := range group {
				switch {
				case hasSource && isGenerated(set):
					addresses = append(addresses, set)
				case set.Type.IsAddressSource():
					if !yield(set, addresses) {
						return
					}
				case !yield(set, nil):
					return
				}
			}
		}
	}
}

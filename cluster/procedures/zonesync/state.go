package zonesync

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// zoneState is a zone of the cluster at one index.
type zoneState struct {
	ZoneHeader
	names    nameIndex
	disabled nameIndex
	ignored  nameIndex // see StateLine.Ignored
}

// ownedSet is an RRset with the owners and leases of its records.
type ownedSet struct {
	record.RRset
	ownerships record.Ownerships
	generated  [][]byte // the records with record.ClassGenerated
	static     [][]byte // see WireRRset.Static
	hosts      [][]byte // see WireRRset.Hosts
}

func (s *ownedSet) isHost(data []byte) bool { return record.HasRData(s.Type, s.hosts, data) }

func (s *ownedSet) isGenerated(data []byte) bool { return record.HasRData(s.Type, s.generated, data) }

// nameSets holds the RRsets of one name.
type nameSets []ownedSet

// find returns the RRset of a type. Its Data is empty if the name lacks the type.
func (sets nameSets) find(t record.Type) ownedSet {
	for _, s := range sets {
		if s.Type == t {
			return s
		}
	}
	return ownedSet{}
}

func (sets nameSets) has(t record.Type) bool { return len(sets.find(t).Data) > 0 }

// nameIndex maps names in lower case to their RRsets.
type nameIndex map[record.Name]nameSets

// add adds an RRset. Its signatures join the RRSIG RRset of the name.
func (idx nameIndex) add(set ownedSet) {
	name := set.Name.Lower()
	sets := idx[name]
	sigs := set.Sigs
	set.Sigs = nil
	if len(set.Data) > 0 {
		sets = append(sets, set)
	}
	if len(sigs) > 0 {
		at := slices.IndexFunc(sets, func(s ownedSet) bool { return s.Type == record.TypeRRSIG })
		if at < 0 {
			at = len(sets)
			sets = append(sets, ownedSet{Name: set.Name, Type: record.TypeRRSIG, TTL: set.TTL})
		}
		sets[at].Data = record.SortRData(record.TypeRRSIG, slices.Concat(sets[at].Data, sigs))
	}
	idx[name] = sets
}

// writtenSets omits the records that the cluster generates from the zone itself.
func writtenSets(apex record.Name, generated draft.Generated, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for set := range draft.Written(generated.Without(apex, sets)) {
			if !yield(set) {
				return
			}
		}
	}
}

// sortChanges sorts changes in canonical order, with the SOA first.
func sortChanges(changes []RRsetChange) {
	type keyedChange struct {
		key    []byte
		rank   int
		change *RRsetChange
	}
	unsorted := slices.Clone(changes)
	keyed := make([]keyedChange, len(changes))
	for i := range unsorted {
		c := &unsorted[i]
		keyed[i] = (keyedChange{c.Name.Key(), int(c.Type), c})
		if c.Type == record.TypeSOA {
			keyed[i].rank = -1
		}
	}
	slices.SortFunc(keyed, func(a, b keyedChange) int { return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(a.rank, b.rank)) })
	for i := range keyed {
		changes[i] = *keyed[i].change
	}
}

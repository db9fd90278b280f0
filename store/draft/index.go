package draft

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// Indexed returns the content for DNSSEC validation. It needs 4 bytes per RRset, and is valid until
// a record is added.
func (c *Content) Indexed() validator.Content {
	c.sort()
	idx := &index{Content: c}
	for i := range c.entries {
		e := &c.entries[i]
		if e.sig || e.t.Local() {
			continue // signatures follow the records of their RRset
		}
		if i > 0 && c.sameRRset(&c.entries[i-1], e) {
			continue
		}
		of := ownersOf(e.t)
		idx.sets[of] = append(idx.sets[of], int32(i))
	}
	return idx
}

// index implements validator.Content for sorted entries.
type index struct {
	*Content
	sets [3][]int32 // positions of the first record of each RRset, by validator.Owners

	lists   [8][]byte // scratch space
	encoded []byte
}

func ownersOf(t record.Type) validator.Owners {
	switch t {
	case record.TypeNSEC:
		return validator.OfNSEC
	case record.TypeNSEC3:
		return validator.OfNSEC3
	}
	return validator.OfData
}

// find splits the RRsets into those before the owner key, its own, and those after it.
func (idx *index) find(of validator.Owners, key []byte) (before, own, after []int32) {
	sets := idx.sets[of]
	from, _ := slices.BinarySearchFunc(sets, key, func(i int32, key []byte) int { return bytes.Compare(idx.key(&idx.entries[i]), key) })
	to := from
	for to < len(sets) && bytes.Equal(idx.key(&idx.entries[sets[to]]), key) {
		to++
	}
	return sets[:from], sets[from:to], sets[to:]
}

func (idx *index) setAt(i int32) record.Set {
	set, _ := idx.firstRRset(idx.entries[i:], idx.lists[:])
	idx.encoded = set.Append(idx.encoded[:0])
	return bytes.Clone(idx.encoded)
}

func (idx *index) Get(key []byte, t record.Type) record.Set {
	_, own, _ := idx.find(ownersOf(t), key)
	for _, i := range own {
		if idx.entries[i].t == t {
			return idx.setAt(i)
		}
	}
	return nil
}

func (idx *index) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	_, own, _ := idx.find(validator.OfData, key)
	for _, i := range own {
		dst = append(dst, record.TypeSet{Type: idx.entries[i].t, Set: idx.setAt(i)})
	}
	return dst
}

func (idx *index) After(of validator.Owners, key, buf []byte) []byte {
	if _, _, after := idx.find(of, key); len(after) > 0 {
		return idx.appendKey(buf, after[0])
	}
	return nil
}

func (idx *index) Before(of validator.Owners, key, buf []byte) []byte {
	if before, _, _ := idx.find(of, key); len(before) > 0 {
		return idx.appendKey(buf, before[len(before)-1])
	}
	return nil
}

// appendKey never returns nil, although the key of the root is empty.
func (idx *index) appendKey(buf []byte, i int32) []byte {
	if buf == nil {
		buf = []byte{}
	}
	return append(buf[:0], idx.key(&idx.entries[i])...)
}

// Touched returns the RRsets that differ.
func (d *Diff) Touched() (list []validator.Touched) {
	for _, sets := range [][]record.RRset{d.Removed, d.Added} {
		for i := range sets {
			list = append(list, validator.Touched{Key: sets[i].Name.Key(), Type: sets[i].Type})
		}
	}
	return list
}

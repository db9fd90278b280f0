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
	x := &index{Content: c}
	for i := range c.entries {
		e := &c.entries[i]
		if e.sig || e.t.Local() {
			continue // signatures follow the records of their RRset
		}
		if i > 0 && c.sameRRset(&c.entries[i-1], e) {
			continue
		}
		of := ownersOf(e.t)
		x.sets[of] = append(x.sets[of], int32(i))
	}
	return x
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
func (x *index) find(of validator.Owners, key []byte) (before, own, after []int32) {
	sets := x.sets[of]
	from, _ := slices.BinarySearchFunc(sets, key, func(i int32, key []byte) int { return bytes.Compare(x.key(&x.entries[i]), key) })
	to := from
	for to < len(sets) && bytes.Equal(x.key(&x.entries[sets[to]]), key) {
		to++
	}
	return sets[:from], sets[from:to], sets[to:]
}

func (x *index) setAt(i int32) record.Set {
	set, _ := x.firstRRset(x.entries[i:], x.lists[:])
	x.encoded = set.Append(x.encoded[:0])
	return bytes.Clone(x.encoded)
}

func (x *index) Get(key []byte, t record.Type) record.Set {
	_, own, _ := x.find(ownersOf(t), key)
	for _, i := range own {
		if x.entries[i].t == t {
			return x.setAt(i)
		}
	}
	return nil
}

func (x *index) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	_, own, _ := x.find(validator.OfData, key)
	for _, i := range own {
		dst = append(dst, record.TypeSet{Type: x.entries[i].t, Set: x.setAt(i)})
	}
	return dst
}

func (x *index) After(of validator.Owners, key, buf []byte) []byte {
	if _, _, after := x.find(of, key); len(after) > 0 {
		return x.appendKey(buf, after[0])
	}
	return nil
}

func (x *index) Before(of validator.Owners, key, buf []byte) []byte {
	if before, _, _ := x.find(of, key); len(before) > 0 {
		return x.appendKey(buf, before[len(before)-1])
	}
	return nil
}

// appendKey never returns nil, although the key of the root is empty.
func (x *index) appendKey(buf []byte, i int32) []byte {
	if buf == nil {
		buf = []byte{}
	}
	return append(buf[:0], x.key(&x.entries[i])...)
}

// Touched returns the RRsets that differ.
func (d *Diff) Touched() (list []validator.Touched) {
	for _, sets := range [][]record.RRset{d.Removed, d.Added} {
		for i := range sets {
			list = append(list, validator.Touched{Key: sets[i].Owner.Key(), Type: sets[i].Type})
		}
	}
	return list
}

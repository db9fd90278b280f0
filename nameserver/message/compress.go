package message

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// Compression replaces the end of a name by a pointer to an earlier copy (RFC 1035 section 4.1.4):
// after www.example.com., mail.example.com. is written as the label mail and a pointer. A pointer has
// two bytes: two set bits (0xc0 in the first byte) and an offset of 14 bits.

const (
	// maxSuffixes is the maximum number of names in a message that pointers can refer to. It bounds
	// the work for large RRsets; further names are written uncompressed.
	maxSuffixes = 96
	// maxPointer is the highest offset that a pointer can encode (RFC 1035 section 4.1.4).
	maxPointer = 0x3fff
	// maxWhole is the number of complete names that are recognized by their memory address.
	maxWhole = 8
	// maxChain is the maximum number of pointers that a reader follows in one name. PowerDNS rejects a
	// message in which a name needs more than ten.
	maxChain = 8
)

// MayPoint reports whether a name may end in a pointer to a suffix that needs chain pointers itself.
// isWhole means that the suffix is the whole name. A name that has labels of its own stays below maxChain,
// so that a repetition can always point to it.
func MayPoint(chain int, isWhole bool) bool { return isWhole || chain+1 < maxChain }

// nameTable contains the offsets of up to maxSuffixes names in a message and suffixes of these names.
type nameTable struct {
	count       int  // used entries of hash and offset
	hasQuestion bool // contains the name of the question
	hash        [maxSuffixes]uint32
	offset      [maxSuffixes]uint16

	// The most recent complete names, identified by their memory address: the owner of glue is
	// usually the same memory as the rdata of the preceding NS record. They are also in hash and
	// offset, so the output does not depend on memory addresses.
	wholeCount int
	whole      [maxWhole]struct {
		wire *byte
		at   uint16
	}

	// Label offsets and suffix hashes of the name that is being written. They are fields because
	// stack variables would be cleared for every name.
	starts [record.MaxName/2 + 1]uint8
	hashes [record.MaxName/2 + 1]uint32
}

// split fills starts and hashes, and returns the number of labels.
func (t *nameTable) split(wire []byte) (labels int) {
	for i := 0; wire[i] != 0; i += int(wire[i]) + 1 {
		t.starts[labels] = uint8(i)
		labels++
	}

	h := uint64(hashSeed)
	for l := labels - 1; l >= 0; l-- {
		h = hashLabel(h, wire[t.starts[l]:])
		t.hashes[l] = uint32(h)
	}
	return labels
}

func (t *nameTable) reset() {
	t.count = 0
	t.wholeCount = 0
	t.hasQuestion = false
}

// truncate removes the names at or after offset at, where the message will be overwritten.
func (t *nameTable) truncate(at int) {
	for t.count > 0 && int(t.offset[t.count-1]) >= at {
		t.count--
	}
	t.wholeCount = 0
}

// addWhole remembers the offset of a complete name. If whole is full, it replaces the oldest entry.
func (t *nameTable) addWhole(wire []byte, at int) {
	w := &t.whole[t.wholeCount%maxWhole]
	w.wire = &wire[0]
	w.at = uint16(at)
	t.wholeCount++
}

// append writes a valid uncompressed name and replaces its longest known suffix by a pointer.
// Suffixes must match exactly, including case, so that a target keeps its original spelling. The
// memory of wire must not change until the message is complete.
func (t *nameTable) append(b, wire []byte) []byte {
	if wire[0] == 0 {
		return append(b, 0) // the root is shorter than a pointer
	}

	// A name that was written from the same memory before needs no hashing.
	for i := range t.whole[:min(t.wholeCount, maxWhole)] {
		if w := &t.whole[i]; w.wire == &wire[0] {
			return append(b, 0xc0|byte(w.at>>8), byte(w.at))
		}
	}

	if !t.hasQuestion {
		t.hasQuestion = true
		t.addQuestion(b)
	}

	labels := t.split(wire)
	for l := range labels {
		at := int(t.starts[l])
		for i, h := range t.hash[:t.count] {
			if h != t.hashes[l] {
				continue
			}
			if chain, isEqual := EqualAt(b, int(t.offset[i]), wire[at:]); isEqual && MayPoint(chain, l == 0) {
				if l == 0 {
					t.addWhole(wire, int(t.offset[i]))
				}
				return append(b, 0xc0|byte(t.offset[i]>>8), byte(t.offset[i]))
			}
		}

		// This suffix is new. Later names can point to it.
		if len(b) <= maxPointer && t.count < maxSuffixes {
			t.hash[t.count] = t.hashes[l]
			t.offset[t.count] = uint16(len(b))
			t.count++
			if l == 0 {
				t.addWhole(wire, len(b))
			}
		}
		b = append(b, wire[at:at+1+int(wire[at])]...)
	}
	return append(b, 0)
}

// addQuestion fills the empty table with the suffixes of the question's name in the message b. They
// take at most half of the table.
func (t *nameTable) addQuestion(b []byte) {
	labels := t.split(b[HeaderSize:])
	keep := min(labels, maxSuffixes/2)
	for l := range keep {
		t.hash[keep-1-l] = t.hashes[l]
		t.offset[keep-1-l] = HeaderSize + uint16(t.starts[l])
	}
	t.count = keep
}

const (
	hashSeed  = 0x9e3779b97f4a7c15
	hashPrime = 0xd6e8feb86659fd93
)

// hashLabel continues the hash h with the first label of b, eight bytes at a time.
func hashLabel(h uint64, b []byte) uint64 {
	b = b[:1+int(b[0])]
	for ; len(b) >= 8; b = b[8:] {
		h = mix(h, binary.LittleEndian.Uint64(b))
	}

	switch n := len(b); {
	case n >= 4:
		return mix(h, uint64(binary.LittleEndian.Uint32(b))<<32|uint64(binary.LittleEndian.Uint32(b[n-4:])))
	case n > 0:
		return mix(h, uint64(b[0])<<16|uint64(b[n/2])<<8|uint64(b[n-1]))
	}
	return h
}

func mix(h, word uint64) uint64 {
	h = (h ^ word) * hashPrime
	return h ^ h>>32
}

// EqualAt reports whether the possibly compressed name at b[at:] equals an uncompressed one,
// including case. If so, chain is the number of pointers in it. The names in b must be valid, with
// pointers that only point backwards; the last one may lack its end.
func EqualAt(b []byte, at int, wire []byte) (chain int, isEqual bool) {
	for i := 0; ; {
		if at == len(b) {
			return 0, false // the unfinished name itself, whose first suffix is already in the table
		}
		for b[at] >= 0xc0 {
			at = int(b[at]&0x3f)<<8 | int(b[at+1])
			chain++
		}

		n := int(wire[i])
		if int(b[at]) != n {
			return 0, false
		}
		if n == 0 {
			return chain, true
		}
		if string(b[at:at+n+1]) != string(wire[i:i+n+1]) {
			return 0, false
		}
		at = at + n + 1
		i = i + n + 1
	}
}

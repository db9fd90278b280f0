package transfer

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

const (
	headerSize = message.HeaderSize
	maxMessage = message.MaxSize
	// messageSize is the usual maximum size of a message in bytes. Compression pointers cannot
	// refer to names after that (RFC 1035 section 4.1.4), so longer messages would be compressed
	// less. A record that doesn't fit gets a longer message of its own.
	messageSize = 1 << 14
	maxPointer  = 0x3fff // the highest offset that a pointer can encode
	optSize     = 11     // size of an OPT record without options in bytes

	tableBits = 12
	tableSize = 1 << tableBits // some names of a full message may not be stored, and are not compressed
	maxProbes = 4              // slots that findSlot tries for one hash
)

// packer writes messages with records in the answer section. An owner is compressed with the
// previous one, which is usually a sibling in zone order; names in RDATA are compressed with the
// owner and all other names in RDATA.
type packer struct {
	b     []byte // the current message; begin overwrites it
	count uint16 // records in b
	owner []byte // the previous owner
	// offsets contains the positions of the suffixes of owner in the message, by their length; 0 if
	// a pointer cannot refer to it, and for lengths that don't start at a label.
	offsets [record.MaxName + 1]uint16
	chains  [record.MaxName + 1]uint8 // the number of pointers in each of these suffixes

	labelStarts [record.MaxName / 2]uint8  // offsets of the labels of the current name
	labelHashes [record.MaxName / 2]uint32 // hash of the suffix that starts at each of these labels

	generation uint16          // a slot of another generation is free, so reset need not clear the table
	table      [tableSize]slot // names in RDATA, by hash
}

// slot is the position in the message of a name in RDATA, or of a suffix of such a name.
type slot struct {
	generation, offset uint16
	hash               uint32
}

func newPacker() *packer { return &packer{b: make([]byte, 0, messageSize+1024)} }

// begin starts a message with a header and a question section.
func (p *packer) begin(header, question []byte) {
	p.reset()
	p.b = append(append(p.b[:0], header...), question...)
	p.count = 0
	if len(question) > 0 {
		p.setOwner(question[:nameLen(question)], 0, headerSize)
	}
}

// add writes a record. It returns false and writes nothing if the message would exceed limit.
func (p *packer) add(owner []byte, t record.Type, ttl uint32, rdata []byte, limit int) bool {
	mark := len(p.b)
	if mark+2+recordHeaderSize+len(rdata)/8 > limit { // minimum size with compressed names; a pointer has 2 bytes
		return false
	}

	if shared := p.sharedSuffix(owner); shared == len(owner) {
		p.b = appendPointer(p.b, p.offsets[shared])
	} else {
		p.b = append(p.b, owner[:len(owner)-shared]...)
		if shared > 0 {
			p.b = appendPointer(p.b, p.offsets[shared])
		}
		p.setOwner(owner, shared, mark)
	}

	// Type, class, TTL, and room for the length of the RDATA.
	p.b = append(p.b, byte(t>>8), byte(t), 0, classIN, byte(ttl>>24), byte(ttl>>16), byte(ttl>>8), byte(ttl), 0, 0)

	start := len(p.b)
	offset, count := record.CompressibleNames(t)
	if count > 0 {
		p.b = append(p.b, rdata[:offset]...)
		rdata = rdata[offset:]
		for range count {
			n := nameLen(rdata)
			p.writeName(rdata[:n])
			rdata = rdata[n:]
		}
	}
	p.b = append(p.b, rdata...)

	if len(p.b) > limit {
		p.b = p.b[:mark]
		p.reset() // the stored positions may be after mark
		return false
	}

	binary.BigEndian.PutUint16(p.b[start-2:], uint16(len(p.b)-start))
	p.count++
	return true
}

// reset removes all stored positions of names.
func (p *packer) reset() {
	p.generation++
	if p.generation == 0 { // after 65,536 messages old slots would seem current
		clear(p.table[:])
		p.generation = 1
	}
	p.setOwner(nil, 0, 0)
}

// sharedSuffix returns the length of the longest common suffix of a name and the previous owner,
// case-sensitive, to which a pointer can refer; 0 if they have none.
func (p *packer) sharedSuffix(wire []byte) int {
	for at := 0; wire[at] != 0; at += 1 + int(wire[at]) {
		n := len(wire) - at
		if p.offsets[n] > 0 && string(wire[at:]) == string(p.owner[len(p.owner)-n:]) && message.MayPoint(int(p.chains[n]), at == 0) {
			return n
		}
	}
	return 0
}

// setOwner stores the position of a new owner. Its suffix of the given length is the same as that
// of the previous owner, and the labels before it are at offset at.
func (p *packer) setOwner(owner []byte, shared, at int) {
	for i := 0; len(p.owner)-i > shared; i += 1 + int(p.owner[i]) {
		p.offsets[len(p.owner)-i] = 0
	}

	var chain uint8
	if shared > 0 {
		chain = p.chains[shared] + 1
	}
	for i := 0; len(owner)-i > max(shared, 1); i += 1 + int(owner[i]) { // the root is not compressed
		if at+i <= maxPointer {
			p.offsets[len(owner)-i] = uint16(at + i)
			p.chains[len(owner)-i] = chain
		}
	}
	p.owner = append(p.owner[:0], owner...)
}

// appendPointer appends a compression pointer: two set bits and an offset of 14 bits.
func appendPointer(b []byte, to uint16) []byte { return append(b, 0xc0|byte(to>>8), byte(to)) }

// nameLen returns the length of the valid uncompressed name at the start of b.
func nameLen(b []byte) int {
	i := 0
	for b[i] != 0 {
		i += int(b[i]) + 1
	}
	return i + 1
}

const (
	hashSeed  = 2166136261 // FNV-1a
	hashPrime = 16777619
)

// hashLabel returns the hash of a name that consists of label and a suffix with hash h.
func hashLabel(h uint32, label []byte) uint32 {
	for _, c := range label {
		h = (h ^ uint32(c)) * hashPrime
	}
	return h
}

// writeName writes a name in RDATA, compressed as much as possible. The hash of a stored name
// consists of the labels before the suffix that it shares with the owner, and the position of that
// suffix.
func (p *packer) writeName(wire []byte) {
	shared := p.sharedSuffix(wire)
	labels := 0
	end := len(wire) - max(shared, 1)
	for at := 0; at < end; at += 1 + int(wire[at]) {
		p.labelStarts[labels] = uint8(at)
		labels++
	}

	sum := hashSeed ^ uint32(p.offsets[shared])
	for l := labels - 1; l >= 0; l-- {
		at := int(p.labelStarts[l])
		sum = hashLabel(sum, wire[at:at+1+int(wire[at])])
		p.labelHashes[l] = sum
	}

	for l := range labels {
		at := int(p.labelStarts[l])
		s := p.findSlot(p.labelHashes[l])
		isUsed := s != nil && s.generation == p.generation
		if isUsed {
			if chain, isEqual := message.EqualAt(p.b, int(s.offset), wire[at:]); isEqual && message.MayPoint(chain, l == 0) {
				p.b = appendPointer(p.b, s.offset)
				return
			}
		}

		if s != nil && !isUsed && len(p.b) <= maxPointer {
			*s = slot{p.generation, uint16(len(p.b)), p.labelHashes[l]}
		}
		p.b = append(p.b, wire[at:at+1+int(wire[at])]...)
	}

	if shared > 0 {
		p.b = appendPointer(p.b, p.offsets[shared])
	} else {
		p.b = append(p.b, 0)
	}
}

// findSlot returns the slot with this hash, or the first free one; nil if there is neither.
func (p *packer) findSlot(hash uint32) *slot {
	for i := range uint32(maxProbes) {
		s := &p.table[(hash*hashPrime>>(32-tableBits)+i)%tableSize]
		if s.generation != p.generation || s.hash == hash {
			return s
		}
	}
	return nil
}

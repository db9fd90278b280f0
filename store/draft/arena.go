package draft

import (
	"encoding/binary"
	"unsafe"
)

// Blocks of an arena double in size up to maxBlock bytes, so that small zones need little memory.
const (
	minBlock  = 512
	blockBits = 20
	maxBlock  = 1 << blockBits
)

// arena stores byte strings of up to 64 KiB in blocks, each after its length. They never change or
// move. Its 4 GiB exceed MaxOctets with the lengths of MaxRecords.
type arena struct{ blocks [][]byte }

// ref is the position of a string in an arena: the number of its block and its offset.
type ref uint32

// add stores consecutive strings and returns the position of the first.
func (a *arena) add(values ...[]byte) ref {
	size := 0
	for _, v := range values {
		size += 2 + len(v)
	}
	var block []byte
	if len(a.blocks) > 0 {
		block = a.blocks[len(a.blocks)-1]
	}
	if cap(block)-len(block) < size {
		block = make([]byte, 0, max(minBlock, size, min(2*cap(block), maxBlock)))
		a.blocks = append(a.blocks, nil)
	}
	at := ref((len(a.blocks)-1)<<blockBits | len(block))
	for _, v := range values {
		block = append(binary.LittleEndian.AppendUint16(block, uint16(len(v))), v...)
	}
	a.blocks[len(a.blocks)-1] = block
	return at
}

// get returns a string, which the caller must not modify.
func (a *arena) get(at ref) []byte {
	b := a.blocks[at>>blockBits][at%maxBlock:]
	end := 2 + int(binary.LittleEndian.Uint16(b))
	return b[2:end:end]
}

// getString is like get. It does not copy either.
func (a *arena) getString(at ref) string {
	b := a.get(at)
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// next returns the position of the string that was added together with the one at a position.
func (a *arena) next(at ref) ref { return at + 2 + ref(len(a.get(at))) }

// forget invalidates all positions. Strings that were returned remain valid.
func (a *arena) forget() { a.blocks = a.blocks[max(0, len(a.blocks)-1):] }

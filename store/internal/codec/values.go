// Package codec encodes the keys and values of the replicated state that are neither RRsets nor
// diffs: zones, tombstones, open loads, counters, stored results and retained versions.
//
// The encodings are stored in files and compared between nodes, so they may only change with a new feature
// level. Numbers are big-endian. Values that refer to content start with its id.
//
// Check validates each value that is read from a file. Code that reads the tree therefore ignores the errors
// of decoders.
package codec

import (
	"encoding/binary"
	"iter"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Zone is the value of a key in keyformat.Zone. Its records are stored under ID, which changes when
// the whole zone is replaced.
type Zone struct {
	ID     uint32
	Serial uint32
	Apex   record.Name // with its original case
}

// Append appends the encoded value.
func (z *Zone) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, z.ID)
	dst = binary.BigEndian.AppendUint32(dst, z.Serial)
	return append(dst, z.Apex...)
}

const zoneValueHeader = 4 + 4

// DecodeZone is the inverse of Zone.Append.
func DecodeZone(v []byte) (z Zone, ok bool) {
	if len(v) <= zoneValueHeader {
		return z, false
	}
	z.ID = binary.BigEndian.Uint32(v)
	z.Serial = binary.BigEndian.Uint32(v[4:])
	z.Apex = record.Name(v[zoneValueHeader:])
	return z, z.Apex.Valid()
}

// Record returns the zone as views return it.
func (z *Zone) Record() record.Zone { return record.Zone{Apex: z.Apex, ID: z.ID, Serial: z.Serial} }

// Load describes an unfinished upload of a whole zone. It is the value of a key in keyformat.Load.
type Load struct {
	ID    uint32 // zone ID under which its records are stored
	Flags uint8  // of the OpLoadBegin
	Order uint64 // increases with each load
	Count uint64 // number of records received so far
	Apex  record.Name
}

// Append appends the encoded value.
func (l *Load) Append(dst []byte) []byte {
	dst = append(binary.BigEndian.AppendUint32(dst, l.ID), l.Flags)
	dst = binary.BigEndian.AppendUint64(dst, l.Order)
	dst = binary.BigEndian.AppendUint64(dst, l.Count)
	return append(dst, l.Apex...)
}

const loadValueHeader = 4 + 1 + 8 + 8

// DecodeLoad is the inverse of Load.Append.
func DecodeLoad(v []byte) (l Load, ok bool) {
	if len(v) <= loadValueHeader {
		return l, false
	}
	l.ID = binary.BigEndian.Uint32(v)
	l.Flags = v[4]
	l.Order = binary.BigEndian.Uint64(v[5:])
	l.Count = binary.BigEndian.Uint64(v[13:])
	l.Apex = record.Name(v[loadValueHeader:])
	return l, l.Apex.Valid()
}

// Counters are the sequence numbers and totals of the state machine. They are one value in
// keyformat.Meta.
type Counters struct {
	NextZone     uint32 // next zone ID
	NextDiff     uint64 // sequence of the next diff, over all zones
	NextRequest  uint64 // sequence of the next stored result
	FirstRequest uint64 // of the oldest stored result
	NextLoad     uint64 // order of the next load
	JournalBytes uint64 // size of all diffs
	Signed       uint32 // number of zones with record.ZoneDNSSEC; not encoded if it is 0

	// These two are not encoded if AttributeBytes is 0.
	AttributeBytes     uint64 // size of all diffs in keyformat.AttributeJournal
	FirstAttributeDiff uint64 // none of them has a lower sequence

	ArchiveBytes uint64 // size of all diffs in keyformat.Archive; not encoded if it is 0
}

const countersSize = 4 + 5*8

// Append appends the encoded value.
func (c *Counters) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, c.NextZone)
	for _, v := range [5]uint64{c.NextDiff, c.NextRequest, c.FirstRequest, c.NextLoad, c.JournalBytes} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	if c.Signed > 0 || c.AttributeBytes > 0 || c.ArchiveBytes > 0 {
		dst = binary.BigEndian.AppendUint32(dst, c.Signed)
	}
	if c.AttributeBytes > 0 {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, c.AttributeBytes), c.FirstAttributeDiff)
	}
	if c.ArchiveBytes > 0 {
		dst = binary.BigEndian.AppendUint64(dst, c.ArchiveBytes)
	}
	return dst
}

// DecodeCounters is the inverse of Counters.Append.
func DecodeCounters(v []byte) (c Counters, ok bool) {
	if len(v) == countersSize+4+8 || len(v) == countersSize+4+3*8 {
		c.ArchiveBytes = binary.BigEndian.Uint64(v[len(v)-8:])
		v = v[:len(v)-8]
	}
	if len(v) == countersSize+4+2*8 {
		c.AttributeBytes = binary.BigEndian.Uint64(v[countersSize+4:])
		c.FirstAttributeDiff = binary.BigEndian.Uint64(v[countersSize+4+8:])
		v = v[:countersSize+4]
	}
	if len(v) == countersSize+4 {
		c.Signed = binary.BigEndian.Uint32(v[countersSize:])
	} else if len(v) != countersSize {
		return c, false
	}
	c.NextZone = binary.BigEndian.Uint32(v)
	for i, p := range [5]*uint64{&c.NextDiff, &c.NextRequest, &c.FirstRequest, &c.NextLoad, &c.JournalBytes} {
		*p = binary.BigEndian.Uint64(v[4+8*i:])
	}
	return c, true
}

// firstZoneID is the first id. 0 means no zone.
const firstZoneID = 1

// AppendTombstone appends the value of a key in keyformat.Tombstone. It omits the generation
// (record.ZoneGeneration) if that is 0.
func AppendTombstone(dst []byte, serial uint32, apex record.Name, generation uint64) []byte {
	dst = append(binary.BigEndian.AppendUint32(dst, serial), apex...)
	if generation == 0 {
		return dst
	}
	return binary.BigEndian.AppendUint64(dst, generation)
}

// TombstoneGeneration returns the generation of a deleted zone. v may be nil.
func TombstoneGeneration(v []byte) uint64 {
	apex, _, err := record.NameFromWire(v[min(4, len(v)):])
	if err != nil || len(v) != 4+len(apex)+8 {
		return 0
	}
	return binary.BigEndian.Uint64(v[4+len(apex):])
}

// DecodeTombstone returns the last serial of a deleted zone.
func DecodeTombstone(v []byte) (serial uint32, ok bool) {
	if len(v) < 5 {
		return 0, false
	}
	return binary.BigEndian.Uint32(v), true
}

// SplitRequest splits the value of a key in keyformat.Request.
func SplitRequest(v []byte) (id record.RequestID, result []byte, ok bool) {
	if len(v) < len(id) {
		return id, nil, false
	}
	copy(id[:], v)
	return id, v[len(id):], true
}

// ReadCounters returns the counters of a state.
func ReadCounters(r scan.Reader) Counters {
	val, ok := r.Get(CountersKey)
	if !ok {
		return Counters{NextZone: firstZoneID}
	}
	c, _ := DecodeCounters(val) // checked when it was read from the file
	return c
}

// OpenLoads iterates over the open loads of a root. The root must not be written to in the
// meantime.
func OpenLoads(root *btree.Node) iter.Seq2[record.LoadID, Load] {
	return func(yield func(record.LoadID, Load) bool) {
		space := []byte{keyformat.Load}
		var c btree.Cursor
		for ok := c.Seek(root, space); ok && c.HasPrefix(space); ok = c.Next() {
			var id record.LoadID
			copy(id[:], c.AppendKey(nil)[len(space):])
			if l, _ := DecodeLoad(c.Val()); !yield(id, l) {
				return
			}
		}
	}
}

// ReadZone returns the zone at an apex, or the zero Zone.
func ReadZone(root *btree.Node, apexKey []byte) (z Zone, ok bool) {
	val, ok := root.Get(append([]byte{keyformat.Zone}, apexKey...))
	z, _ = DecodeZone(val)
	return z, ok
}

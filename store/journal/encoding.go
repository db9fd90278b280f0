package journal

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// An encoded Diff consists of these parts, with sizes in bytes and numbers in big-endian order:
//
//	header       From[4] To[4] Index[8] Time[8] flags and length of the removed list[4]
//	author       only with diffBy
//	Like[4]      only with diffRestored
//	extension    only with diffExtended: Part and the length of the attributes as varints, the attributes
//	removed      RRsets, each as length of the owner[1] owner type[2] length of the Set[4] record.Set
//	added        the same, up to the end

// HeaderSize is the minimum size of an encoded Diff in bytes.
const HeaderSize = 4 + 4 + 8 + 8 + 4

// Flags in the length of the first list, which is smaller than apply.MaxJournal.
const (
	diffBy       = 1 << 31 // the length and text of the author follow the header, or 0 and a record.Attribution
	diffStart    = 1 << 30
	diffDeleted  = 1 << 29
	diffRestored = 1 << 28 // a serial follows the author
	diffSigned   = 1 << 27
	diffExtended = 1 << 26 // the part, and the length and encoding of the attributes precede the lists
	diffFlags    = diffBy | diffStart | diffDeleted | diffRestored | diffSigned | diffExtended
)

// Flags in the index.
const (
	diffContinued = 1 << 63 // Diff.Continued
	diffAmbiguous = 1 << 62 // Writer.Ambiguous
	diffAutoZone  = 1 << 61 // Diff.AutoZone
	diffReplaced  = 1 << 60 // Diff.Replaced
	indexFlags    = diffContinued | diffAmbiguous | diffAutoZone | diffReplaced
)

// Writer encodes a Diff. Its fields mean what those of Diff do, but Removed, Added and Attributes are
// already encoded.
type Writer struct {
	From, To       uint32
	Index          uint64
	Time           int64
	By             string             // the attribution of a change below record.AttributionLevel
	Attribution    record.Attribution // replaces By from that level on
	Start, Deleted bool
	Signed         bool
	Like           uint32
	Removed, Added []byte
	Attributes     []byte
	Part           uint64
	AutoZone       bool
	Replaced       bool

	// Ambiguous means that secondaries may have the serial From with other records, so the diff must
	// not start an IXFR. It requires record.UsedSerialLevel.
	Ambiguous bool
}

// Reset empties d, and keeps its buffers.
func (d *Writer) Reset() {
	*d = Writer{Removed: d.Removed[:0], Added: d.Added[:0], Attributes: d.Attributes[:0]}
}

// Size returns the size of the records and attributes in bytes.
func (d *Writer) Size() int { return len(d.Removed) + len(d.Added) + len(d.Attributes) }

// AddRRset adds the change of the RRset at key from old (if had) to val (if has). If the TTL stays,
// it adds only the records and signatures that differ, and otherwise both RRsets as a whole.
func (d *Writer) AddRRset(key, old, val []byte, had, has bool) {
	_, name, t, _ := layout.SplitSet(key)
	keepsTTL := had && has && record.Set(old).TTL() == record.Set(val).TTL()
	if keepsTTL && !replacesSingle(old, val) {
		owner, _ := record.NameFromKey(name)
		before := record.Set(old).RRset(owner, t)
		after := record.Set(val).RRset(owner, t)

		removed := before
		removed.Data = record.WithoutRData(t, before.Data, after.Data)
		removed.Sigs = record.WithoutRData(record.TypeRRSIG, before.Sigs, after.Sigs)

		added := after
		added.Data = record.WithoutRData(t, after.Data, before.Data)
		added.Sigs = record.WithoutRData(record.TypeRRSIG, after.Sigs, before.Sigs)

		d.Removed = appendDiffSet(d.Removed, &removed)
		d.Added = appendDiffSet(d.Added, &added)
		return
	}

	if had {
		d.Removed = appendDiffWhole(d.Removed, name, t, old)
	}
	if has {
		d.Added = appendDiffWhole(d.Added, name, t, val)
	}
}

// Append appends the encoded diff.
func (d *Writer) Append(dst []byte) Encoded {
	index := d.Index
	if d.Ambiguous {
		index |= diffAmbiguous
	}
	if d.AutoZone {
		index |= diffAutoZone
	}
	if d.Replaced {
		index |= diffReplaced
	}

	dst = binary.BigEndian.AppendUint32(dst, d.From)
	dst = binary.BigEndian.AppendUint32(dst, d.To)
	dst = binary.BigEndian.AppendUint64(dst, index)
	dst = binary.BigEndian.AppendUint64(dst, uint64(d.Time))

	length := uint32(len(d.Removed))
	if d.Start {
		length |= diffStart
	}
	if d.Deleted {
		length |= diffDeleted
	}
	if d.Like != 0 {
		length |= diffRestored
	}
	if d.Signed {
		length |= diffSigned
	}
	if len(d.Attributes) > 0 || d.Part > 0 {
		length |= diffExtended
	}

	switch {
	case d.By != "":
		dst = binary.BigEndian.AppendUint32(dst, length|diffBy)
		dst = append(append(dst, byte(len(d.By))), d.By...)
	case d.Attribution != record.Attribution{}:
		dst = binary.BigEndian.AppendUint32(dst, length|diffBy)
		dst = d.Attribution.Append(append(dst, 0))
	default:
		dst = binary.BigEndian.AppendUint32(dst, length)
	}

	if d.Like != 0 {
		dst = binary.BigEndian.AppendUint32(dst, d.Like)
	}
	if len(d.Attributes) > 0 || d.Part > 0 {
		dst = binary.AppendUvarint(dst, d.Part)
		dst = append(binary.AppendUvarint(dst, uint64(len(d.Attributes))), d.Attributes...)
	}

	return append(append(dst, d.Removed...), d.Added...)
}

// replacesSingle reports whether both sets have a single unsigned record, and these differ, as with
// the SOA in each change.
func replacesSingle(a, b record.Set) bool {
	if a.Count() != 1 || b.Count() != 1 {
		return false
	}
	return a.SigCount() == 0 && b.SigCount() == 0 && !bytes.Equal(a.First(), b.First())
}

// appendDiffWhole is appendDiffSet for all records of a stored RRset. It copies the encoding.
func appendDiffWhole(dst, name []byte, t record.Type, v record.Set) []byte {
	if v.Count()+v.SigCount() == 0 {
		return dst
	}

	at := len(dst)
	dst = append(dst, 0) // the length of the owner, which is set below
	if owner := v.Owner(""); owner != "" {
		dst = append(dst, owner...)
	} else {
		dst, _ = record.AppendKeyName(dst, name)
	}
	dst[at] = byte(len(dst) - at - 1)

	dst = binary.BigEndian.AppendUint16(dst, uint16(t))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(v)))
	return append(dst, v...)
}

func appendDiffSet(dst []byte, s *record.RRset) []byte {
	if len(s.Data)+len(s.Sigs) == 0 {
		return dst
	}

	dst = append(append(dst, byte(len(s.Owner))), s.Owner...)
	dst = binary.BigEndian.AppendUint16(dst, uint16(s.Type))
	at := len(dst)
	dst = s.Append(append(dst, 0, 0, 0, 0)) // after room for the length of the Set
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

// Encoded is a stored Diff. Its methods read single fields without decoding the records. Except for
// Decode, they require at least HeaderSize bytes.
type Encoded []byte

// From returns Diff.From.
func (v Encoded) From() uint32 { return binary.BigEndian.Uint32(v) }

// To returns Diff.To.
func (v Encoded) To() uint32 { return binary.BigEndian.Uint32(v[4:]) }

// Index returns Diff.Index.
func (v Encoded) Index() uint64 { return binary.BigEndian.Uint64(v[8:]) &^ indexFlags }

// IsAmbiguous returns Writer.Ambiguous.
func (v Encoded) IsAmbiguous() bool { return binary.BigEndian.Uint64(v[8:])&diffAmbiguous != 0 }

// MarkContinued sets Diff.Continued in v, and returns v.
func (v Encoded) MarkContinued() Encoded {
	binary.BigEndian.PutUint64(v[8:], binary.BigEndian.Uint64(v[8:])|diffContinued)
	return v
}

// IsAttributesOnly returns the result of Diff.AttributesOnly.
func (v Encoded) IsAttributesOnly() bool {
	return v.flags()&(diffSigned|diffStart|diffDeleted|diffExtended) == diffExtended && v.From() == v.To()
}

// Part returns Diff.Part.
func (v Encoded) Part() uint64 {
	_, _, rest, ok := v.cutAttribution()
	if v.flags()&diffRestored != 0 {
		rest = rest[min(len(rest), 4):] // skip Diff.Like
	}
	if !ok || v.flags()&diffExtended == 0 {
		return 0
	}
	part, _ := binary.Uvarint(rest)
	return part
}

// Time returns Diff.Time.
func (v Encoded) Time() int64 { return int64(binary.BigEndian.Uint64(v[16:])) }

// IsSigned returns Diff.Signed.
func (v Encoded) IsSigned() bool { return v.flags()&diffSigned != 0 }

// IsStart returns Diff.Start.
func (v Encoded) IsStart() bool { return v.flags()&diffStart != 0 }

// IsDeleted returns Diff.Deleted.
func (v Encoded) IsDeleted() bool { return v.flags()&diffDeleted != 0 }

// flags returns the last field of the header, which also holds the length of the removed list.
func (v Encoded) flags() uint32 { return binary.BigEndian.Uint32(v[24:]) }

// IsSigning reports whether a diff belongs to a signing change. It is part of the previous diffs of
// the same entry, since the state between them was never visible.
func (v Encoded) IsSigning() bool {
	return v.flags()&(diffSigned|diffStart|diffDeleted) == diffSigned && v.From() == v.To()
}

// By returns Diff.By.
func (v Encoded) By() string {
	by, _ := v.Attribution()
	return by
}

// Attribution returns Diff.By and Diff.Attribution.
func (v Encoded) Attribution() (by string, a record.Attribution) {
	by, a, _, _ = v.cutAttribution()
	return by, a
}

// cutAttribution decodes the attribution after the header, and returns the bytes after it.
func (v Encoded) cutAttribution() (by string, a record.Attribution, rest []byte, ok bool) {
	rest = v[HeaderSize:]
	switch {
	case v.flags()&diffBy == 0:
		return "", a, rest, true
	case len(rest) == 0 || len(rest) < 1+int(rest[0]):
		return "", a, nil, false
	case rest[0] == 0:
		a, rest, ok = record.CutAttribution(rest[1:])
		return a.String(), a, rest, ok
	}
	end := 1 + int(rest[0])
	by = string(rest[1:end])
	return by, record.ParseAttribution(by), rest[end:], true
}

// Decode decodes the whole diff. It returns false if the encoding is invalid.
func (v Encoded) Decode() (d Diff, ok bool) {
	if len(v) < HeaderSize {
		return d, false
	}

	d = Diff{From: v.From(), To: v.To(), Index: v.Index(), Time: v.Time(), Start: v.IsStart(), Deleted: v.IsDeleted(), Signed: v.IsSigned()}
	flaggedIndex := binary.BigEndian.Uint64(v[8:])
	d.Continued = flaggedIndex&diffContinued != 0
	d.AutoZone = flaggedIndex&diffAutoZone != 0
	d.Replaced = flaggedIndex&diffReplaced != 0

	length := v.flags()
	removedLen := int(length &^ diffFlags)
	if d.By, d.Attribution, v, ok = v.cutAttribution(); !ok {
		return d, false
	}

	if length&diffRestored != 0 {
		if len(v) < 4 {
			return d, false
		}
		d.Like = binary.BigEndian.Uint32(v)
		v = v[4:]
	}
	if length&diffExtended != 0 {
		if v, ok = d.decodeExtension(v); !ok {
			return d, false
		}
	}

	if removedLen > len(v) {
		return d, false
	}
	var removedOK, addedOK bool
	d.Removed, removedOK = decodeDiffSets(v[:removedLen])
	d.Added, addedOK = decodeDiffSets(v[removedLen:])
	return d, removedOK && addedOK
}

// decodeExtension decodes the part and the attributes at the start of v, and returns the rest.
func (d *Diff) decodeExtension(v []byte) (rest []byte, ok bool) {
	var n int
	d.Part, n = binary.Uvarint(v)
	if n <= 0 {
		return nil, false
	}
	attributes, rest, ok := cutField(v[n:])
	if ok {
		d.Attributes, ok = decodeAttributeDiffs(attributes)
	}
	return rest, ok
}

// decodeDiffSets decodes the list of removed or of added RRsets.
func decodeDiffSets(v []byte) (sets []record.RRset, ok bool) {
	for len(v) > 0 {
		n := int(v[0])      // length of the owner
		if len(v) < 1+n+6 { // type[2] and length of the Set[4] follow the owner
			return nil, false
		}

		owner := record.Name(v[1 : 1+n])
		t := record.Type(binary.BigEndian.Uint16(v[1+n:]))
		size := int(binary.BigEndian.Uint32(v[3+n:]))
		v = v[7+n:]

		if size > len(v) || record.Set(v[:size]).Check() != nil {
			return nil, false
		}
		sets = append(sets, record.Set(v[:size:size]).RRset(owner.Lower(), t))
		v = v[size:]
	}
	return sets, true
}

// Head contains the size of a zone's journal. It is the value of the journal key without a
// sequence number.
type Head struct {
	Count uint32
	Bytes uint64
}

const headSize = 4 + 8

// Append appends the encoded head.
func (h Head) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, h.Count), h.Bytes)
}

// DecodeHead is the inverse of Head.Append.
func DecodeHead(v []byte) (h Head, ok bool) {
	if len(v) != headSize {
		return h, false
	}
	return Head{binary.BigEndian.Uint32(v), binary.BigEndian.Uint64(v[4:])}, true
}

// AttributeHead is the Head of the diffs of a zone that have no serial.
type AttributeHead struct {
	Head
	CompleteFrom uint64 // such diffs with a lower sequence number may be missing between those with a serial
}

// Append appends the encoded head.
func (h AttributeHead) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(h.Head.Append(dst), h.CompleteFrom)
}

// DecodeAttributeHead is the inverse of AttributeHead.Append.
func DecodeAttributeHead(v []byte) (h AttributeHead, ok bool) {
	if len(v) != headSize+8 {
		return h, false
	}
	h.Head, ok = DecodeHead(v[:headSize])
	h.CompleteFrom = binary.BigEndian.Uint64(v[headSize:])
	return h, ok
}

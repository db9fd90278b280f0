package journal

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/keyformat"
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

// Reset empties w, and keeps its buffers.
func (w *Writer) Reset() {
	*w = Writer{Removed: w.Removed[:0], Added: w.Added[:0], Attributes: w.Attributes[:0]}
}

// Size returns the size of the records and attributes in bytes.
func (w *Writer) Size() int { return len(w.Removed) + len(w.Added) + len(w.Attributes) }

// AddRRset adds the change of the RRset at key from old (if had) to val (if has). If the TTL stays,
// it adds only the records and signatures that differ, and otherwise both RRsets as a whole.
func (w *Writer) AddRRset(key, old, val []byte, had, has bool) {
	_, name, t, _ := keyformat.SplitSet(key)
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

		w.Removed = appendDiffSet(w.Removed, &removed)
		w.Added = appendDiffSet(w.Added, &added)
		return
	}

	if had {
		w.Removed = appendDiffWhole(w.Removed, name, t, old)
	}
	if has {
		w.Added = appendDiffWhole(w.Added, name, t, val)
	}
}

// Append appends the encoded diff.
func (w *Writer) Append(dst []byte) Encoded {
	index := w.Index
	if w.Ambiguous {
		index |= diffAmbiguous
	}
	if w.AutoZone {
		index |= diffAutoZone
	}
	if w.Replaced {
		index |= diffReplaced
	}

	dst = binary.BigEndian.AppendUint32(dst, w.From)
	dst = binary.BigEndian.AppendUint32(dst, w.To)
	dst = binary.BigEndian.AppendUint64(dst, index)
	dst = binary.BigEndian.AppendUint64(dst, uint64(w.Time))

	length := uint32(len(w.Removed))
	if w.Start {
		length |= diffStart
	}
	if w.Deleted {
		length |= diffDeleted
	}
	if w.Like != 0 {
		length |= diffRestored
	}
	if w.Signed {
		length |= diffSigned
	}
	if len(w.Attributes) > 0 || w.Part > 0 {
		length |= diffExtended
	}

	switch {
	case w.By != "":
		dst = binary.BigEndian.AppendUint32(dst, length|diffBy)
		dst = append(append(dst, byte(len(w.By))), w.By...)
	case w.Attribution != record.Attribution{}:
		dst = binary.BigEndian.AppendUint32(dst, length|diffBy)
		dst = w.Attribution.Append(append(dst, 0))
	default:
		dst = binary.BigEndian.AppendUint32(dst, length)
	}

	if w.Like != 0 {
		dst = binary.BigEndian.AppendUint32(dst, w.Like)
	}
	if len(w.Attributes) > 0 || w.Part > 0 {
		dst = binary.AppendUvarint(dst, w.Part)
		dst = append(binary.AppendUvarint(dst, uint64(len(w.Attributes))), w.Attributes...)
	}

	return append(append(dst, w.Removed...), w.Added...)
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
func appendDiffWhole(dst, name []byte, t record.Type, s record.Set) []byte {
	if s.Count()+s.SigCount() == 0 {
		return dst
	}

	at := len(dst)
	dst = append(dst, 0) // the length of the owner, which is set below
	if owner := s.Name(""); owner != "" {
		dst = append(dst, owner...)
	} else {
		dst, _ = record.AppendKeyName(dst, name)
	}
	dst[at] = byte(len(dst) - at - 1)

	dst = binary.BigEndian.AppendUint16(dst, uint16(t))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(s)))
	return append(dst, s...)
}

func appendDiffSet(dst []byte, r *record.RRset) []byte {
	if len(r.Data)+len(r.Sigs) == 0 {
		return dst
	}

	dst = append(append(dst, byte(len(r.Name))), r.Name...)
	dst = binary.BigEndian.AppendUint16(dst, uint16(r.Type))
	at := len(dst)
	dst = r.Append(append(dst, 0, 0, 0, 0)) // after room for the length of the Set
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

// Encoded is a stored Diff. Its methods read single fields without decoding the records. Except for
// Decode, they require at least HeaderSize bytes.
type Encoded []byte

// From returns Diff.From.
func (e Encoded) From() uint32 { return binary.BigEndian.Uint32(e) }

// To returns Diff.To.
func (e Encoded) To() uint32 { return binary.BigEndian.Uint32(e[4:]) }

// Index returns Diff.Index.
func (e Encoded) Index() uint64 { return binary.BigEndian.Uint64(e[8:]) &^ indexFlags }

// IsAmbiguous returns Writer.Ambiguous.
func (e Encoded) IsAmbiguous() bool { return binary.BigEndian.Uint64(e[8:])&diffAmbiguous != 0 }

// MarkContinued sets Diff.Continued in e, and returns e.
func (e Encoded) MarkContinued() Encoded {
	binary.BigEndian.PutUint64(e[8:], binary.BigEndian.Uint64(e[8:])|diffContinued)
	return e
}

// IsAttributesOnly returns the result of Diff.AttributesOnly.
func (e Encoded) IsAttributesOnly() bool {
	return e.flags()&(diffSigned|diffStart|diffDeleted|diffExtended) == diffExtended && e.From() == e.To()
}

// Part returns Diff.Part.
func (e Encoded) Part() uint64 {
	_, _, rest, ok := e.cutAttribution()
	if e.flags()&diffRestored != 0 {
		rest = rest[min(len(rest), 4):] // skip Diff.Like
	}
	if !ok || e.flags()&diffExtended == 0 {
		return 0
	}
	part, _ := binary.Uvarint(rest)
	return part
}

// Time returns Diff.Time.
func (e Encoded) Time() int64 { return int64(binary.BigEndian.Uint64(e[16:])) }

// IsSigned returns Diff.Signed.
func (e Encoded) IsSigned() bool { return e.flags()&diffSigned != 0 }

// IsStart returns Diff.Start.
func (e Encoded) IsStart() bool { return e.flags()&diffStart != 0 }

// IsDeleted returns Diff.Deleted.
func (e Encoded) IsDeleted() bool { return e.flags()&diffDeleted != 0 }

// flags returns the last field of the header, which also holds the length of the removed list.
func (e Encoded) flags() uint32 { return binary.BigEndian.Uint32(e[24:]) }

// IsSigning reports whether a diff belongs to a signing change. It is part of the previous diffs of
// the same entry, since the state between them was never visible.
func (e Encoded) IsSigning() bool {
	return e.flags()&(diffSigned|diffStart|diffDeleted) == diffSigned && e.From() == e.To()
}

// By returns Diff.By.
func (e Encoded) By() string {
	by, _ := e.Attribution()
	return by
}

// Attribution returns Diff.By and Diff.Attribution.
func (e Encoded) Attribution() (by string, a record.Attribution) {
	by, a, _, _ = e.cutAttribution()
	return by, a
}

// cutAttribution decodes the attribution after the header, and returns the bytes after it.
func (e Encoded) cutAttribution() (by string, a record.Attribution, rest []byte, ok bool) {
	rest = e[HeaderSize:]
	switch {
	case e.flags()&diffBy == 0:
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
func (e Encoded) Decode() (d Diff, ok bool) {
	if len(e) < HeaderSize {
		return d, false
	}

	d = Diff{From: e.From(), To: e.To(), Index: e.Index(), Time: e.Time(), Start: e.IsStart(), Deleted: e.IsDeleted(), Signed: e.IsSigned()}
	flaggedIndex := binary.BigEndian.Uint64(e[8:])
	d.Continued = flaggedIndex&diffContinued != 0
	d.AutoZone = flaggedIndex&diffAutoZone != 0
	d.Replaced = flaggedIndex&diffReplaced != 0

	length := e.flags()
	removedLen := int(length &^ diffFlags)
	if d.By, d.Attribution, e, ok = e.cutAttribution(); !ok {
		return d, false
	}

	if length&diffRestored != 0 {
		if len(e) < 4 {
			return d, false
		}
		d.Like = binary.BigEndian.Uint32(e)
		e = e[4:]
	}
	if length&diffExtended != 0 {
		if e, ok = d.decodeExtension(e); !ok {
			return d, false
		}
	}

	if removedLen > len(e) {
		return d, false
	}
	var removedOK, addedOK bool
	d.Removed, removedOK = decodeDiffSets(e[:removedLen])
	d.Added, addedOK = decodeDiffSets(e[removedLen:])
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

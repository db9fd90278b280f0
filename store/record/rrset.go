package record

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

const (
	// MaxTTL is the largest TTL in seconds (RFC 2181 section 8).
	MaxTTL = 1<<31 - 1
	// MaxRecords is the maximum number of records, and of signatures, in an encoded RRset, whose
	// counts have 16 bits. The state machine enforces a lower limit.
	MaxRecords = 65535
	// MaxSet is the maximum size of an encoded RRset in bytes. It must fit in one DNS message.
	MaxSet = 65535
)

// ErrSet is wrapped by all errors about an invalid encoding of an RRset.
var ErrSet = errors.New("not an encoded RRset")

// RRset is a decoded RRset (RFC 9499 section 5) with the RRSIGs that cover it. Data and Sigs hold
// uncompressed rdata in its original case, in canonical order (RFC 4034 section 6.3) and without
// duplicates (CompareRData).
type RRset struct {
	Name Name
	Type Type
	TTL  uint32   // seconds; also that of the RRSIGs (RFC 4034 section 3)
	Data [][]byte // empty if there are only signatures
	Sigs [][]byte
}

// Set is an encoded RRset without its key, as it is stored and read by queries: flags, TTL, counts,
// the owner in its original case (unless that is lower case), and the rdata of the records and
// RRSIGs, each with a 16-bit length. A Set is immutable.
type Set []byte

const (
	setFlagOwner = 1 << 0        // the owner follows the header
	setHeader    = 1 + 4 + 2 + 2 // flags, TTL, number of records, number of RRSIGs
)

// Append sorts and deduplicates Data and Sigs, which must pass CheckRData, and appends the encoding
// of r.
func (r *RRset) Append(dst []byte) Set {
	r.Data = SortRData(r.Type, r.Data)
	r.Sigs = SortRData(TypeRRSIG, r.Sigs)

	flags := byte(0)
	if r.Name.Lower() != r.Name {
		flags |= setFlagOwner
	}
	if dst == nil {
		dst = make([]byte, 0, setHeader+dataSize(r.Data)+dataSize(r.Sigs))
	}

	dst = append(dst, flags)
	dst = binary.BigEndian.AppendUint32(dst, r.TTL)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(r.Data)))
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(r.Sigs)))
	if flags&setFlagOwner != 0 {
		dst = append(dst, byte(len(r.Name)))
		dst = append(dst, r.Name...)
	}

	for _, list := range [2][][]byte{r.Data, r.Sigs} {
		for _, rdata := range list {
			dst = binary.BigEndian.AppendUint16(dst, uint16(len(rdata)))
			dst = append(dst, rdata...)
		}
	}
	return dst
}

// TTL returns the TTL in seconds.
func (s Set) TTL() uint32 { return binary.BigEndian.Uint32(s[1:]) }

// Count returns the number of records, excluding RRSIGs. A set without records holds RRSIGs that
// arrived before their RRset, and is invisible to queries.
func (s Set) Count() int { return int(binary.BigEndian.Uint16(s[5:])) }

// SigCount returns the number of RRSIGs.
func (s Set) SigCount() int { return int(binary.BigEndian.Uint16(s[7:])) }

// Name returns the name of the RRset in its original case. lower must be that name in lower case.
func (s Set) Name(lower Name) Name {
	if s[0]&setFlagOwner == 0 {
		return lower
	}
	return Name(s[setHeader+1 : setHeader+1+int(s[setHeader])])
}

// WireOwner is like Name, but does not copy: it returns lower or a part of s.
func (s Set) WireOwner(lower []byte) []byte {
	if s[0]&setFlagOwner == 0 {
		return lower
	}
	n := setHeader + 1 + int(s[setHeader])
	return s[setHeader+1 : n : n]
}

// EqualFold reports whether two sets are equal except for the case of their owners (RFC 4343
// section 3).
func (s Set) EqualFold(o Set) bool {
	return bytes.Equal(s[1:setHeader], o[1:setHeader]) && bytes.Equal(s.body(), o.body())
}

// body returns the records and RRSIGs, which follow the header and the optional owner.
func (s Set) body() []byte {
	if s[0]&setFlagOwner == 0 {
		return s[setHeader:]
	}
	return s[setHeader+1+int(s[setHeader]):]
}

// RDatas is an iterator over rdata that never allocates. Declare it before the loop: as a loop
// variable, it would be copied in each iteration.
//
//	it := set.Data()
//	for it.Next() {
//		use(it.RData())
//	}
type RDatas struct {
	rest  []byte
	rdata []byte
	left  int
}

// Data returns an iterator over the records.
func (s Set) Data() RDatas { return RDatas{rest: s.body(), left: s.Count()} }

// Sigs returns an iterator over the RRSIGs.
func (s Set) Sigs() RDatas {
	it := s.Data()
	for it.Next() {
	}
	return RDatas{rest: it.rest, left: s.SigCount()}
}

// Next advances to the next rdata and reports whether there is one.
func (d *RDatas) Next() bool {
	if d.left == 0 {
		return false
	}
	d.left--
	n := 2 + int(binary.BigEndian.Uint16(d.rest))
	d.rdata = d.rest[2:n:n]
	d.rest = d.rest[n:]
	return true
}

// RData returns the current rdata, which shares memory with the Set.
func (d *RDatas) RData() []byte { return d.rdata }

// First returns the rdata of the first record, or nil.
func (s Set) First() []byte {
	it := s.Data()
	it.Next()
	return it.rdata
}

// SetSerial overwrites the serial in an SOA set, which must not be shared yet.
func (s Set) SetSerial(serial uint32) {
	if rdata := s.First(); len(rdata) >= soaNumbers {
		binary.BigEndian.PutUint32(rdata[len(rdata)-soaNumbers:], serial)
	}
}

// Check verifies the encoding, so that the other methods cannot panic. Call it once for data from a
// disk or the network.
func (s Set) Check() error {
	if len(s) < setHeader || s[0]&^setFlagOwner != 0 {
		return NewReason(ReasonSetHeader, len(s))
	}

	if s[0]&setFlagOwner != 0 {
		if len(s) < setHeader+1 || len(s) < setHeader+1+int(s[setHeader]) {
			return NewReason(ReasonSetOwner)
		}
		if n := Name(s[setHeader+1 : setHeader+1+int(s[setHeader])]); !n.Valid() {
			return NewReason(ReasonSetOwnerName)
		}
	}

	rest := s.body()
	for range s.Count() + s.SigCount() {
		if len(rest) < 2 || len(rest) < 2+int(binary.BigEndian.Uint16(rest)) {
			return NewReason(ReasonSetRData)
		}
		rest = rest[2+int(binary.BigEndian.Uint16(rest)):]
	}
	if len(rest) != 0 {
		return NewReason(ReasonSetTrailing, len(rest))
	}
	return nil
}

// RRset decodes s. The rdata shares memory with s.
func (s Set) RRset(lower Name, t Type) RRset {
	return RRset{Name: s.Name(lower), Type: t, TTL: s.TTL(), Data: listOf(s.Data()), Sigs: listOf(s.Sigs())}
}

// listOf returns the remaining rdata of an iterator, or nil if there is none.
func listOf(it RDatas) (list [][]byte) {
	if it.left == 0 {
		return nil
	}

	list = make([][]byte, 0, it.left)
	for it.Next() {
		list = append(list, it.RData())
	}
	return list
}

// RRsetDigest identifies all that a user sees of an RRset: its sorted records, their TTL, owners
// and comments, which of them have a lease, and the disabled records. The end of a lease and the
// serial of an SOA are not included, since they advance without an edit. The result is part of log
// entries, so its definition must never change.
func RRsetDigest(t Type, ttl uint32, data [][]byte, a *Attributes) []byte {
	var b []byte
	addNumber := func(n int) { b = binary.BigEndian.AppendUint32(b, uint32(n)) }
	addText := func(text string) { b = append(binary.AppendUvarint(b, uint64(len(text))), text...) }
	addRecords := func(ttl uint32, records [][]byte) {
		addNumber(len(records))
		for _, rdata := range records {
			ownership := a.Ownerships.Of(t, rdata)
			if t == TypeSOA {
				rdata = WithSerial(rdata, 0)
			}
			addText(string(rdata))
			addText(string(ownership.Owner))
			// The last byte is 1 for a leased record, and 0 for a permanent one.
			b = append(binary.BigEndian.AppendUint32(b, ttl), byte(min(uint64(ownership.Expires), 1)))
		}
	}

	addRecords(ttl, data)
	addRecords(a.Annotation.TTL, a.Annotation.Disabled)
	for _, c := range a.Annotation.UserComments() {
		addText(c.Text)
	}

	sum := sha256.Sum256(b)
	return sum[:16]
}

// Limits of the state machine, which zonefile.Check applies, too. They must be the same on all
// nodes, so they are constants.
const (
	// MaxSetRecords is the maximum number of records, and of signatures, in an RRset without
	// OpLenient. Each record is copied into responses and compared with all others when one is
	// added. Huge RRsets are a known attack (CVE-2024-1737).
	MaxSetRecords = 1000
	// MaxNameTypes is the maximum number of types of a name without OpLenient, for the same reason.
	MaxNameTypes = 100
	// MaxMessage is the maximum size of a DNS message in bytes (RFC 1035, section 4.2.2). A larger
	// RRset could not be sent.
	MaxMessage = 65535
	// MessageBase is the size of the rest of such a message: the header, the question with the
	// longest name, and an OPT record with options.
	MessageBase = 12 + MaxName + 4 + 64
	// MessageRecord is the size of a record in a message without its rdata: compressed owner, type,
	// class, TTL and length.
	MessageRecord = 12
)

// SameData reports whether two RRsets with sorted records differ at most in their TTL and in the case of
// names. In these, servers may disagree about the same zone file.
func SameData(a, b RRset) bool {
	if !a.Name.Equal(b.Name) || a.Type != b.Type {
		return false
	}
	sameRData := func(x, y []byte) bool { return EqualRData(a.Type, x, y) }
	return slices.EqualFunc(a.Data, b.Data, sameRData) && slices.EqualFunc(a.Sigs, b.Sigs, bytes.Equal)
}

// PlaceholderSOA is the rdata of the SOA record of a secondary zone before its first transfer: the root
// as both names, and 0 as the serial and all timers. Any change of the zone's records replaces it.
const PlaceholderSOA = string(Root+Root) + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// SkippedSOA is the PlaceholderSOA of a zone that a restore has skipped. Its MNAME is skipped.invalid.
const SkippedSOA = "\x07skipped\x07invalid" + PlaceholderSOA

// IsSkippedSOA reports whether the rdata of an SOA record is SkippedSOA, apart from the serial.
func IsSkippedSOA(rdata []byte) bool {
	return len(rdata) == len(SkippedSOA) && string(WithSerial(rdata, 0)) == SkippedSOA
}

// IsPlaceholderSOA reports whether the rdata of an SOA record is PlaceholderSOA, apart from the MNAME
// and the serial.
func IsPlaceholderSOA(rdata []byte) bool {
	hasNoMinimum := bytes.HasSuffix(rdata, []byte{0, 0, 0, 0}) // spares most records the copy
	return hasNoMinimum && len(rdata) >= len(PlaceholderSOA) && bytes.HasSuffix(WithSerial(rdata, 0), []byte(PlaceholderSOA))
}

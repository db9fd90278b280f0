package record

import (
	"encoding/binary"
	"errors"
)

// ErrRData is wrapped by all errors about rdata that is invalid for its type.
var ErrRData = errors.New("bad rdata")

// MaxRData is the maximum length of rdata in bytes (RFC 1035 section 3.2.1, RDLENGTH).
const MaxRData = 65535

// field is the kind of a part of rdata, in enough detail to locate names.
type field uint8

const (
	fieldName     field = iota + 1 // a name, folded to lower case in canonical form
	fieldNameCase                  // a name that keeps its case (RFC 6840 section 5.1, NSEC; later types)
	fieldString                    // a character-string: a length byte and its content
	fieldRest                      // the rest of the rdata
	fieldOctets                    // fieldOctets+n means n opaque bytes
)

// layouts holds the fields of the types that have names in their rdata. RFC 4034 section 6.2 lists
// those whose names are case-folded. Other types are opaque.
var layouts = [...][]field{
	TypeNS: {fieldName}, 3: {fieldName}, 4: {fieldName}, TypeCNAME: {fieldName}, // MD, MF
	TypeSOA: {fieldName, fieldName, fieldOctets + 20},
	7:       {fieldName}, 8: {fieldName}, 9: {fieldName}, TypePTR: {fieldName}, // MB, MG, MR
	14:        {fieldName, fieldName}, // MINFO
	TypeMX:    {fieldOctets + 2, fieldName},
	17:        {fieldName, fieldName},                   // RP
	18:        {fieldOctets + 2, fieldName},             // AFSDB
	21:        {fieldOctets + 2, fieldName},             // RT
	24:        {fieldOctets + 18, fieldName, fieldRest}, // SIG
	26:        {fieldOctets + 2, fieldName, fieldName},  // PX
	30:        {fieldName, fieldRest},                   // NXT
	TypeSRV:   {fieldOctets + 6, fieldName},
	TypeNAPTR: {fieldOctets + 4, fieldString, fieldString, fieldString, fieldName},
	TypeKX:    {fieldOctets + 2, fieldName},
	TypeDNAME: {fieldName},
	TypeRRSIG: {fieldOctets + 18, fieldName, fieldRest},
	TypeNSEC:  {fieldNameCase, fieldRest},
	TypeSVCB:  {fieldOctets + 2, fieldNameCase, fieldRest},
	TypeHTTPS: {fieldOctets + 2, fieldNameCase, fieldRest},
	107:       {fieldOctets + 2, fieldNameCase}, // LP
}

// layout returns the fields of t, or nil if its rdata is opaque.
func (t Type) layout() []field {
	if int(t) < len(layouts) {
		return layouts[t]
	}
	return nil
}

// fixedSizes holds the rdata length of types with a fixed one.
var fixedSizes = [len(layouts)]int{TypeA: 4, TypeAAAA: 16}

// minSizes holds the minimum rdata length of some types.
var minSizes = [len(layouts)]int{TypeDS: 5, TypeDNSKEY: 5, TypeCDS: 5, TypeCDNSKEY: 5, TypeNSEC3: 8, TypeNSEC3PARAM: 5, TypeTXT: 1}

// CheckRData checks the names and sizes in uncompressed rdata of type t. It does not change the
// case of names; use CompareRData to compare records.
func CheckRData(t Type, rdata []byte) error { return walkRData(t, rdata, false) }

// CanonicalRData is like CheckRData, but also converts rdata to canonical form in place (RFC 4034
// section 6.2).
func CanonicalRData(t Type, rdata []byte) error { return walkRData(t, rdata, true) }

// walkRData checks rdata field by field. With fold, it also converts it to canonical form in place.
func walkRData(t Type, rdata []byte, fold bool) error {
	if len(rdata) > MaxRData {
		return NewReason(ReasonRDataLong, t, len(rdata), MaxRData)
	}

	if int(t) >= len(layouts) {
		switch {
		case t.IsAddressSource():
			return checkAddressSource(t, rdata)
		case t == TypeView:
			return checkInView(rdata)
		}
		return nil
	}

	if n := fixedSizes[t]; n != 0 && len(rdata) != n {
		return NewReason(ReasonRDataSize, t, n, len(rdata))
	}
	if n := minSizes[t]; len(rdata) < n {
		return NewReason(ReasonRDataShort, t, n, len(rdata))
	}

	layout := layouts[t]
	if layout == nil {
		return nil
	}

	rest := rdata
	for _, f := range layout {
		n := 0
		switch f {
		case fieldName, fieldNameCase:
			l, err := wireNameLen(rest)
			if err != nil {
				return NewReason(ReasonRDataName, t, err)
			}
			if fold && f == fieldName {
				LowerASCII(rest[:l])
			}
			n = l
		case fieldString:
			if len(rest) == 0 || len(rest) < 1+int(rest[0]) {
				return NewReason(ReasonRDataString, t)
			}
			n = 1 + int(rest[0])
		case fieldRest:
			n = len(rest)
		default:
			n = int(f - fieldOctets)
			if len(rest) < n {
				return NewReason(ReasonRDataCut, t)
			}
		}
		rest = rest[n:]
	}

	if len(rest) > 0 {
		return NewReason(ReasonRDataTrailing, t, len(rest))
	}
	return nil
}

// TargetOffset returns the offset in uncompressed rdata of the name whose addresses belong in the
// additional section (RFC 1035 section 3.3, RFC 2782, RFC 9460), or -1 if the type has none.
func TargetOffset(t Type) int {
	switch t {
	case TypeNS:
		return 0
	case TypeMX, TypeKX, TypeSVCB, TypeHTTPS, 18, 21: // AFSDB, RT
		return 2
	case TypeSRV:
		return 6
	}
	return -1
}

// CompressibleNames returns the offset and number of the consecutive names in rdata of type t that
// may be compressed. Only the types of RFC 1035 have any (RFC 3597 section 4).
func CompressibleNames(t Type) (offset, count int) {
	switch t {
	case TypeNS, TypeCNAME, TypePTR, 3, 4, 7, 8, 9: // MD, MF, MB, MG, MR
		return 0, 1
	case TypeSOA, 14: // MINFO
		return 0, 2
	case TypeMX:
		return 2, 1
	}
	return 0, 0
}

// Covered returns the Type Covered field of RRSIG rdata (RFC 4034 section 3.1.1).
func Covered(rdata []byte) Type {
	if len(rdata) < 2 {
		return 0
	}
	return Type(binary.BigEndian.Uint16(rdata))
}

// SOA holds the numeric fields of an SOA record (RFC 1035 section 3.3.13). Times are in seconds.
type SOA struct {
	Serial, Refresh, Retry, Expire, Minimum uint32
}

// soaNumbers is the size in bytes of the five numbers at the end of SOA rdata.
const soaNumbers = 20

// ParseSOA returns the numeric fields of uncompressed SOA rdata.
func ParseSOA(rdata []byte) (soa SOA, ok bool) {
	if len(rdata) < soaNumbers+2 {
		return SOA{}, false
	}
	n := rdata[len(rdata)-soaNumbers:]
	return SOA{
		Serial:  binary.BigEndian.Uint32(n),
		Refresh: binary.BigEndian.Uint32(n[4:]),
		Retry:   binary.BigEndian.Uint32(n[8:]),
		Expire:  binary.BigEndian.Uint32(n[12:]),
		Minimum: binary.BigEndian.Uint32(n[16:]),
	}, true
}

// WithSerial returns a copy of SOA rdata with the given serial.
func WithSerial(rdata []byte, serial uint32) []byte {
	out := append([]byte(nil), rdata...)
	if len(out) >= soaNumbers {
		binary.BigEndian.PutUint32(out[len(out)-soaNumbers:], serial)
	}
	return out
}

// SerialLess reports whether serial a precedes b (RFC 1982 section 3.2).
func SerialLess(a, b uint32) bool { return a != b && b-a < 1<<31 }

package codec

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Retained describes a deleted or replaced version of a zone that can be restored. It is the value
// of a key in keyformat.Retained.
type Retained struct {
	ID       uint32
	Serial   uint32 // the last serial
	Index    uint64 // of the entry that deleted or replaced it
	Time     int64  // of that entry
	Records  uint64 // including signatures
	Bytes    uint64
	Deleted  bool   // the zone was deleted; otherwise it got new content
	Signed   bool   // by the cluster
	By       string // the attribution of a change below record.AttributionLevel
	Apex     record.Name
	Settings []byte // number, length and value of each: all of a deleted zone; else ZoneAttributesID, from record.AttributesLevel on

	Attribution record.Attribution // replaces By from that level on
}

// Flags of a Retained.
const (
	retainedDeleted = 1 << iota
	retainedSigned
	retainedAttribution // a record.Attribution follows By, which is empty
)

const retainedHeader = 4 + 4 + 8 + 8 + 8 + 8 + 1 + 1

// Append appends the encoded value.
func (r *Retained) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, r.ID)
	dst = binary.BigEndian.AppendUint32(dst, r.Serial)
	for _, n := range [4]uint64{r.Index, uint64(r.Time), r.Records, r.Bytes} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	flag := byte(0)
	if r.Deleted {
		flag |= retainedDeleted
	}
	if r.Signed {
		flag |= retainedSigned
	}
	if r.Attribution != (record.Attribution{}) {
		dst = r.Attribution.Append(append(dst, flag|retainedAttribution, 0))
	} else {
		dst = append(append(dst, flag, byte(len(r.By))), r.By...)
	}
	return append(append(append(dst, byte(len(r.Apex))), r.Apex...), r.Settings...)
}

// DecodeRetained is the inverse of Retained.Append.
func DecodeRetained(v []byte) (r Retained, ok bool) {
	if len(v) < retainedHeader {
		return r, false
	}

	r.ID = binary.BigEndian.Uint32(v)
	r.Serial = binary.BigEndian.Uint32(v[4:])
	r.Index = binary.BigEndian.Uint64(v[8:])
	r.Time = int64(binary.BigEndian.Uint64(v[16:]))
	r.Records = binary.BigEndian.Uint64(v[24:])
	r.Bytes = binary.BigEndian.Uint64(v[32:])
	flags := v[40]
	r.Deleted = flags&retainedDeleted != 0
	r.Signed = flags&retainedSigned != 0

	authorLen := int(v[41])
	v = v[retainedHeader:]
	if len(v) < authorLen {
		return r, false
	}
	r.By = string(v[:authorLen])
	v = v[authorLen:]

	if flags&retainedAttribution != 0 {
		if r.Attribution, v, ok = record.CutAttribution(v); !ok {
			return r, false
		}
	}

	if len(v) == 0 || len(v) < 1+int(v[0]) {
		return r, false
	}
	apexEnd := 1 + int(v[0])
	r.Apex = record.Name(v[1:apexEnd])
	r.Settings = v[apexEnd:]
	return r, r.Apex.Valid() && EachRetainedSetting(r.Settings, func(record.ZoneSetting, []byte) {})
}

// AppendRetainedSetting appends a setting to Retained.Settings.
func AppendRetainedSetting(dst []byte, n record.ZoneSetting, value []byte) []byte {
	return append(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(n)), uint16(len(value))), value...)
}

// EachRetainedSetting calls fn for each setting. It returns false if the encoding is invalid.
func EachRetainedSetting(v []byte, fn func(n record.ZoneSetting, value []byte)) bool {
	for len(v) > 0 {
		if len(v) < 4 || len(v) < 4+int(binary.BigEndian.Uint16(v[2:])) {
			return false
		}
		end := 4 + int(binary.BigEndian.Uint16(v[2:]))
		fn(record.ZoneSetting(binary.BigEndian.Uint16(v)), v[4:end:end])
		v = v[end:]
	}
	return true
}

// AttributesID returns the ID under which the attributes of the version are stored, or 0.
func (r *Retained) AttributesID() (id uint32) {
	EachRetainedSetting(r.Settings, func(n record.ZoneSetting, value []byte) {
		if n == record.ZoneAttributesID {
			id = AttributesID(value)
		}
	})
	return id
}

// SortRetained sorts versions by age, oldest first.
func SortRetained(list []Retained) {
	slices.SortFunc(list, func(a, b Retained) int { return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.ID, b.ID)) })
}

// RetainedTotal contains the size of all retained versions. It is the value of the key
// keyformat.RetainedAge, which only exists while there are any.
type RetainedTotal struct {
	Count uint32
	Bytes uint64
}

const retainedTotalSize = 4 + 8

// Append appends the encoded value.
func (t RetainedTotal) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, t.Count), t.Bytes)
}

// DecodeRetainedTotal is the inverse of RetainedTotal.Append.
func DecodeRetainedTotal(v []byte) (total RetainedTotal, ok bool) {
	if len(v) != retainedTotalSize {
		return total, false
	}
	return RetainedTotal{binary.BigEndian.Uint32(v), binary.BigEndian.Uint64(v[4:])}, true
}

// attributesIDLen is the length of the value of ZoneAttributesID in bytes.
const attributesIDLen = 4

// AttributesID decodes the value of ZoneAttributesID; 0 means none.
func AttributesID(value []byte) uint32 {
	if len(value) != attributesIDLen {
		return 0
	}
	return binary.BigEndian.Uint32(value)
}

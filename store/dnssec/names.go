package dnssec

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// nameKind classifies a name by the zone's authority over it.
type nameKind uint8

const (
	authoritative nameKind = iota
	delegation             // only its DS and NSEC are authoritative
	occluded               // below a delegation or DNAME: glue or unreachable data (RFC 6672 section 2.4)
)

// pastSubtree, appended to the key of a name, sorts after all its descendants. On its own, it sorts
// after all keys, since it is longer than any label.
var pastSubtree = bytes.Repeat([]byte{0xff}, record.MaxLabel+1)

// names navigates the names of a zone that are not occluded.
type names struct {
	c     Content
	apex  []byte // key
	nodes []record.TypeSet
	probe []byte
}

// kindOf classifies a name. For an occluded name, it also returns the highest name that occludes
// it.
func (n *names) kindOf(key []byte) (kind nameKind, occluder []byte) {
	for end := len(n.apex); end < len(key); end += bytes.IndexByte(key[end:], 0) + 1 {
		if a := key[:end]; n.occludes(a) {
			return occluded, a
		}
	}
	if len(key) > len(n.apex) && n.c.Get(key, record.TypeNS) != nil {
		return delegation, nil
	}
	return authoritative, nil
}

// occludes reports whether a name is a delegation or has a DNAME.
func (n *names) occludes(key []byte) bool {
	return (len(key) > len(n.apex) && n.c.Get(key, record.TypeNS) != nil) || n.c.Get(key, record.TypeDNAME) != nil
}

// next returns the first name after key that is not occluded, wrapping around to the apex. It
// reuses buf.
func (n *names) next(key, buf []byte) []byte {
	for {
		found := n.c.After(OfData, key, buf)
		if found == nil {
			return append(buf[:0], n.apex...)
		}
		kind, occluder := n.kindOf(found)
		if kind != occluded {
			return found
		}
		n.probe = append(append(n.probe[:0], occluder...), pastSubtree...)
		key = n.probe
		buf = found
	}
}

// prev returns the last name before key that is not occluded, wrapping around at the apex. It
// reuses buf.
func (n *names) prev(key, buf []byte) []byte {
	found := n.c.Before(OfData, key, buf)
	if found == nil {
		found = n.c.Before(OfData, pastSubtree, buf)
		if found == nil {
			return append(buf[:0], n.apex...)
		}
	}
	if kind, occluder := n.kindOf(found); kind == occluded {
		return occluder // a prefix of found, so it is in buf
	}
	return found
}

// signs reports whether an RRset of type t is signed at such a name.
func (k nameKind) signs(t record.Type) bool {
	if k == delegation {
		return t == record.TypeDS || t == record.TypeNSEC
	}
	return k == authoritative
}

// appendBitmap appends a type bitmap (RFC 4034 section 4.1.2). It sorts types in place.
func appendBitmap(dst []byte, types []record.Type) []byte {
	slices.Sort(types)
	for i := 0; i < len(types); {
		window := types[i] >> 8
		at := len(dst)
		dst = append(dst, byte(window), 0)
		for ; i < len(types) && types[i]>>8 == window; i++ {
			index := int(types[i]&255) / 8
			for len(dst) <= at+2+index {
				dst = append(dst, 0)
			}
			dst[at+2+index] |= 0x80 >> (types[i] & 7)
		}
		dst[at+1] = byte(len(dst) - at - 2)
	}
	return dst
}

// inBitmap reports whether a type bitmap contains t.
func inBitmap(bitmap []byte, t record.Type) bool {
	for len(bitmap) >= 2 && len(bitmap) >= 2+int(bitmap[1]) {
		bits := bitmap[2 : 2+int(bitmap[1])]
		if bitmap[0] == byte(t>>8) {
			index := int(t&255) / 8
			return index < len(bits) && bits[index]&(0x80>>(t&7)) != 0
		}
		bitmap = bitmap[2+len(bits):]
	}
	return false
}

// denialTTL returns the TTL of NSEC and NSEC3 records (RFC 9077 section 3).
func denialTTL(soa record.Set) uint32 {
	numbers, _ := record.ParseSOA(soa.First())
	return min(soa.TTL(), numbers.Minimum)
}

// rdataSet encodes an RRset that is not stored yet.
func rdataSet(t record.Type, ttl uint32, data ...[]byte) record.Set {
	r := record.RRset{Name: record.Root, Type: t, TTL: ttl, Data: data}
	return r.Append(nil)
}

// splitNSEC returns the next name and type bitmap of an NSEC.
func splitNSEC(rdata []byte) (next, bitmap []byte) {
	_, n, err := record.NameFromWire(rdata)
	if err != nil {
		return nil, nil
	}
	return rdata[:n], rdata[n:]
}

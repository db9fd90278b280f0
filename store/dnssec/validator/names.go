package validator

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// nameKind classifies a name by the zone's authority over it.
type nameKind uint8

const (
	authoritative nameKind = iota
	delegation             // only its DS and denial records are authoritative
	occluded               // below a delegation or DNAME (RFC 6672 section 2.4)
)

// pastSubtree, appended to the key of a name, sorts after all its descendants.
var pastSubtree = bytes.Repeat([]byte{0xff}, record.MaxLabel+1)

// kindOf classifies a name. For an occluded name, it also returns the highest name that occludes
// it.
func (c *checker) kindOf(key []byte) (kind nameKind, occluder []byte) {
	for i := len(c.apexKey); i < len(key); i++ {
		if i > len(c.apexKey) && key[i-1] != 0 {
			continue // within a label
		}
		above := key[:i]
		if c.Get(above, record.TypeDNAME) != nil || (i > len(c.apexKey) && c.Get(above, record.TypeNS) != nil) {
			return occluded, above
		}
	}
	if len(key) > len(c.apexKey) && c.Get(key, record.TypeNS) != nil {
		return delegation, nil
	}
	return authoritative, nil
}

// successor returns the first name after key that has data and is not occluded, wrapping around to
// the apex.
func (c *checker) successor(key []byte) []byte {
	for {
		next := c.After(OfData, key, nil)
		if next == nil {
			return c.apexKey
		}
		kind, occluder := c.kindOf(next)
		if kind != occluded {
			return next
		}
		key = append(bytes.Clone(occluder), pastSubtree...)
	}
}

// predecessor returns the last name before key that has data and is not occluded, wrapping around
// at the apex.
func (c *checker) predecessor(key []byte) []byte {
	last := c.Before(OfData, key, nil)
	if last == nil {
		last = c.Before(OfData, pastSubtree, nil)
		if last == nil {
			return c.apexKey
		}
	}
	if kind, occluder := c.kindOf(last); kind == occluded {
		return occluder
	}
	return last
}

// signs reports whether an RRset of type t is signed at such a name (RFC 4035 section 2.2).
func (k nameKind) signs(t record.Type) bool {
	switch k {
	case authoritative:
		return t != record.TypeRRSIG
	case delegation:
		return t == record.TypeDS || t == record.TypeNSEC
	}
	return false
}

// bitmapTypes returns the sorted types that the NSEC or NSEC3 must list for the name in c.nodes
// (RFC 4034 section 4.1.2, RFC 5155 section 7.1).
func (c *checker) bitmapTypes(kind nameKind, nsec bool) (list []record.Type) {
	secure := nsec
	for _, ts := range c.nodes {
		if kind == authoritative || ts.Type == record.TypeNS || ts.Type == record.TypeDS {
			list = append(list, ts.Type)
			secure = secure || kind.signs(ts.Type)
		}
	}
	if secure {
		list = append(list, record.TypeRRSIG)
	}
	if nsec {
		list = append(list, record.TypeNSEC)
	}
	slices.Sort(list)
	return list
}

// sameTypes reports whether bitmap is the canonical encoding of list (RFC 4034 section 4.1.2).
func sameTypes(bitmap []byte, list []record.Type) bool {
	for len(bitmap) > 0 {
		if len(bitmap) < 2 {
			return false
		}
		length := int(bitmap[1])
		if length < 1 || length > 32 || len(bitmap) < 2+length {
			return false
		}

		window := record.Type(bitmap[0]) << 8
		bits := bitmap[2 : 2+length]
		if bits[len(bits)-1] == 0 {
			return false
		}

		for i, b := range bits {
			for bit := range 8 {
				if b&(0x80>>bit) == 0 {
					continue
				}
				if len(list) == 0 || list[0] != window|record.Type(i*8+bit) {
					return false
				}
				list = list[1:]
			}
		}
		bitmap = bitmap[2+len(bits):]
	}
	return len(list) == 0
}

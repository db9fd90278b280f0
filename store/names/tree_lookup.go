package names

import (
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// ZoneIn returns the closest zone in root that encloses the name of key.
func ZoneIn(root *tree.Node, key []byte) (record.ZoneRef, bool) {
	var buf [layout.MaxKey]byte
	var c tree.Cursor
	buf[0] = layout.Zone
	for n := copy(buf[1:], key); ; {
		k := buf[:1+n]
		if !c.Seek(root, k) || !c.Equal(k) {
			if !c.Prev() {
				return record.ZoneRef{}, false
			}
		}

		// This is the last apex not greater than k. Unless it is an ancestor, only their common
		// ancestors remain as candidates.
		apex := c.KeyLen()
		common := c.Common(k)
		if common == apex {
			return record.ZoneRef{ID: layout.ZoneID(c.Val()), KeyLen: apex - 1, Depths: record.AnyDepths}, apex > 0
		}
		if common == 0 {
			return record.ZoneRef{}, false // in another key space
		}

		n = len(AncestorWithin(k[1:], common-1))
		if n == 0 {
			rootZone, ok := root.Get(k[:1])
			if !ok {
				return record.ZoneRef{}, false
			}
			return record.ZoneRef{ID: layout.ZoneID(rootZone), Depths: record.AnyDepths}, true
		}
	}
}

// AncestorWithin returns the key of the closest ancestor that fits in the first n bytes of key.
func AncestorWithin(key []byte, n int) []byte {
	for n > 0 && key[n-1] != 0 {
		n--
	}
	return key[:n]
}

// SetIn returns the RRset of a name and type in a content, or nil.
func SetIn(root *tree.Node, zone uint32, key []byte, t record.Type) record.Set {
	if len(key) > record.MaxKey {
		return nil
	}
	var buf [layout.MaxKey]byte
	val, ok := root.Get(layout.AppendSet(buf[:0], layout.Of(t), zone, key, t))
	if !ok {
		return nil
	}
	return val
}

// NodeIn appends all RRsets of a name except NSEC and NSEC3 to dst, and reports whether the name
// exists.
func NodeIn(root *tree.Node, zone uint32, key []byte, dst []record.TypeSet) ([]record.TypeSet, bool) {
	if len(key) > record.MaxKey {
		return dst, false
	}
	var buf [layout.MaxKey]byte
	var c tree.Cursor
	name := append(layout.AppendID(buf[:0], layout.RRset, zone), key...)
	prefix := append(name, 0)
	if !c.Seek(root, prefix) || !c.HasPrefix(name) {
		return dst, false
	}
	for ok := true; ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, val := c.Entry()
		dst = append(dst, record.TypeSet{Type: record.Type(c.Tail(suffix, len(prefix))), Set: val})
	}
	return dst, true
}

// BeforeIn returns the last NSEC or NSEC3 RRset, according to t, whose owner is not greater than
// key, wrapping around within the content. The key of the owner is appended to dst.
func BeforeIn(root *tree.Node, zone uint32, key []byte, t record.Type, dst []byte) ([]byte, record.Set) {
	if len(key) > record.MaxKey {
		return dst, nil
	}
	var buf [layout.MaxKey]byte
	var c tree.Cursor
	space := layout.Of(t)
	k := layout.AppendSet(buf[:0], space, zone, key, t)
	if !c.Seek(root, k) || !c.Equal(k) {
		if !c.Prev() || !c.HasPrefix(k[:layout.IDLen]) {
			c.Seek(root, layout.AppendID(buf[:0], space, zone+1))
			k = layout.AppendID(buf[:0], space, zone)
			if !c.Prev() || !c.HasPrefix(k) {
				return dst, nil
			}
		}
	}
	return AppendOwner(dst, &c), c.Val()
}

// AppendOwner appends the owner part of the current key, which must be that of an RRset.
func AppendOwner(dst []byte, c *tree.Cursor) []byte {
	start := len(dst)
	dst = c.AppendKey(dst)
	n := copy(dst[start:], dst[start+layout.IDLen:len(dst)-3])
	return dst[:start+n]
}

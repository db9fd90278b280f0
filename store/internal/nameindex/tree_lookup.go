package nameindex

import (
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// This file looks up zones and names in the tree, without the hash table. That is needed for
// ordered lookups, for RRsets that are too large for a bucket, and while the index is being built.

// ZoneIn returns the closest zone in root that encloses the name of key.
func ZoneIn(root *btree.Node, key []byte) (record.ZoneRef, bool) {
	var buf [keyformat.MaxKey]byte
	var c btree.Cursor
	buf[0] = keyformat.Zone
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
			return record.ZoneRef{ID: keyformat.ZoneID(c.Val()), KeyLen: apex - 1, Depths: record.AnyDepths}, apex > 0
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
			return record.ZoneRef{ID: keyformat.ZoneID(rootZone), Depths: record.AnyDepths}, true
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
func SetIn(root *btree.Node, zone uint32, key []byte, t record.Type) record.Set {
	if len(key) > record.MaxKey {
		return nil
	}
	var buf [keyformat.MaxKey]byte
	val, ok := root.Get(keyformat.AppendSet(buf[:0], keyformat.Of(t), zone, key, t))
	if !ok {
		return nil
	}
	return val
}

// NodeIn appends all RRsets of a name except NSEC and NSEC3 to dst, and reports whether the name
// exists.
func NodeIn(root *btree.Node, zone uint32, key []byte, dst []record.TypeSet) ([]record.TypeSet, bool) {
	if len(key) > record.MaxKey {
		return dst, false
	}
	var buf [keyformat.MaxKey]byte
	var c btree.Cursor
	name := append(keyformat.AppendID(buf[:0], keyformat.RRset, zone), key...)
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
func BeforeIn(root *btree.Node, zone uint32, key []byte, t record.Type, dst []byte) ([]byte, record.Set) {
	if len(key) > record.MaxKey {
		return dst, nil
	}
	var buf [keyformat.MaxKey]byte
	var c btree.Cursor
	space := keyformat.Of(t)
	k := keyformat.AppendSet(buf[:0], space, zone, key, t)
	if !c.Seek(root, k) || !c.Equal(k) {
		if !c.Prev() || !c.HasPrefix(k[:keyformat.IDLen]) {
			c.Seek(root, keyformat.AppendID(buf[:0], space, zone+1))
			k = keyformat.AppendID(buf[:0], space, zone)
			if !c.Prev() || !c.HasPrefix(k) {
				return dst, nil
			}
		}
	}
	return AppendOwner(dst, &c), c.Val()
}

// AppendOwner appends the owner part of the current key, which must be that of an RRset.
func AppendOwner(dst []byte, c *btree.Cursor) []byte {
	start := len(dst)
	dst = c.AppendKey(dst)
	n := copy(dst[start:], dst[start+keyformat.IDLen:len(dst)-3])
	return dst[:start+n]
}

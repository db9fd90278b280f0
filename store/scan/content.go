package scan

import (
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// Content returns the records with that zone ID, of a zone or an open load, for signing and
// validation.
func (r Reader) Content(id uint32) dnssec.Content { return content{r, id} }

type content struct {
	r  Reader
	id uint32
}

func (c content) Get(key []byte, t record.Type) record.Set {
	switch {
	case c.r.File == nil:
		return names.SetIn(c.r.Root, c.id, key, t)
	case t.Local():
		return nil
	}
	return c.r.File.Get(c.id, key, t)
}

func (c content) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	if c.r.File == nil {
		dst, _ = names.NodeIn(c.r.Root, c.id, key, dst)
	} else {
		dst, _ = c.r.File.Node(c.id, key, dst)
	}
	return dst
}

// InViews implements validator.ViewContent.
func (c content) InViews(key []byte, fn func(view string, t record.Type, set record.Set)) {
	for k, val := range c.r.Prefix(layout.AppendInView(nil, c.id, key, "")) {
		if _, _, view, t, ok := layout.SplitInView(k); ok {
			fn(view, t, val)
		}
	}
}

// ownerSpaces are the key spaces of the owners.
var ownerSpaces = [...]byte{dnssec.OfData: layout.RRset, dnssec.OfNSEC: layout.NSEC, dnssec.OfNSEC3: layout.NSEC3}

// appendOwner appends the prefix of the keys of all RRsets of an owner. It is not a key itself.
func (c content) appendOwner(dst []byte, of dnssec.Owners, key []byte) []byte {
	return append(append(layout.AppendID(dst, ownerSpaces[of], c.id), key...), 0)
}

func (c content) After(of dnssec.Owners, key, buf []byte) []byte {
	var space [layout.MaxKey + 8]byte
	var at cursor
	start := append(c.appendOwner(space[:0], of, key), 0xff, 0xff, 0xff) // after all types
	if !at.Seek(c.r, start, start[:layout.IDLen]) {
		return nil
	}
	return ownerOf(at.AppendKey(buf[:0]))
}

func (c content) Before(of dnssec.Owners, key, buf []byte) []byte {
	var space [layout.MaxKey + 8]byte
	limit := c.appendOwner(space[:0], of, key)
	found, _ := c.r.Floor(buf[:0], limit, limit[:layout.IDLen])
	return ownerOf(found)
}

// ownerOf overwrites the key of an RRset with that of its owner. It returns nil for other keys.
func ownerOf(key []byte) []byte {
	if _, name, _, ok := layout.SplitSet(key); ok {
		return append(key[:0], name...)
	}
	return nil
}

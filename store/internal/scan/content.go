package scan

import (
	"bytes"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// Content returns the records with that zone ID, of a zone or an open load, for signing and
// validation. The result is not safe for concurrent use.
func (r Reader) Content(id uint32) dnssec.Content { return &content{r: r, id: id} }

// content remembers what a walk over the names would otherwise search for each of them.
type content struct {
	r  Reader
	id uint32

	// The owner of data that After has returned last, its RRsets, and the position after them.
	name    []byte
	sets    []record.TypeSet
	next    cursor
	hasNext bool

	dnameOwner []byte // name of the last DNAME lookup that sets could not answer, usually the apex
	dname      record.Set

	nsec, nsec3, inView presence
}

// presence reports whether a content has keys in a key space.
type presence struct{ isKnown, hasKeys bool }

// isEmpty reports whether the content is known to have no keys in a key space.
func (c *content) isEmpty(space byte) bool {
	var p *presence
	switch space {
	case keyformat.NSEC:
		p = &c.nsec
	case keyformat.NSEC3:
		p = &c.nsec3
	case keyformat.InView:
		p = &c.inView
	default:
		return false
	}
	if !p.isKnown {
		var buf [keyformat.IDLen]byte
		var at cursor
		prefix := keyformat.AppendID(buf[:0], space, c.id)
		*p = presence{isKnown: true, hasKeys: at.Seek(c.r, prefix, prefix)}
	}
	return !p.hasKeys
}

func (c *content) isCurrent(key []byte) bool { return len(c.sets) > 0 && bytes.Equal(key, c.name) }

func (c *content) Get(key []byte, t record.Type) record.Set {
	switch space := keyformat.Of(t); {
	case c.r.File != nil && t.Local(), c.isEmpty(space):
		return nil
	case c.r.File != nil:
		return c.r.File.Get(c.id, key, t)
	case space == keyformat.RRset && c.isCurrent(key):
		for _, ts := range c.sets {
			if ts.Type == t {
				return ts.Set
			}
		}
		return nil
	case t == record.TypeDNAME && len(key) > 0:
		if !bytes.Equal(key, c.dnameOwner) {
			c.dnameOwner = append(c.dnameOwner[:0], key...)
			c.dname = nameindex.SetIn(c.r.Root, c.id, key, t)
		}
		return c.dname
	}
	return nameindex.SetIn(c.r.Root, c.id, key, t)
}

func (c *content) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	switch {
	case c.r.File != nil:
		dst, _ = c.r.File.Node(c.id, key, dst)
	case c.isCurrent(key):
		dst = append(dst, c.sets...)
	default:
		dst, _ = nameindex.NodeIn(c.r.Root, c.id, key, dst)
	}
	return dst
}

// InViews implements validator.ViewContent.
func (c *content) InViews(key []byte, fn func(view string, t record.Type, set record.Set)) {
	if c.isEmpty(keyformat.InView) {
		return
	}
	for k, val := range c.r.Prefix(keyformat.AppendInView(nil, c.id, key, "")) {
		if _, _, view, t, ok := keyformat.SplitInView(k); ok {
			fn(view, t, val)
		}
	}
}

// ownerSpaces are the key spaces of the owners.
var ownerSpaces = [...]byte{dnssec.OfData: keyformat.RRset, dnssec.OfNSEC: keyformat.NSEC, dnssec.OfNSEC3: keyformat.NSEC3}

// appendOwner appends the prefix of the keys of all RRsets of an owner. It is not a key itself.
func (c *content) appendOwner(dst []byte, of dnssec.Owners, key []byte) []byte {
	return append(append(keyformat.AppendID(dst, ownerSpaces[of], c.id), key...), 0)
}

func (c *content) After(of dnssec.Owners, key, buf []byte) []byte {
	if c.isEmpty(ownerSpaces[of]) {
		return nil
	}

	var space [keyformat.MaxKey + 8]byte
	start := append(c.appendOwner(space[:0], of, key), 0xff, 0xff, 0xff) // after all types
	prefix := start[:keyformat.IDLen]
	if of != dnssec.OfData || c.r.File != nil {
		var at cursor
		if !at.Seek(c.r, start, prefix) {
			return nil
		}
		var found [keyformat.MaxKey + 8]byte
		return copyOwner(buf, at.AppendKey(found[:0]))
	}

	if !c.isCurrent(key) {
		c.hasNext = c.next.Seek(c.r, start, prefix)
	}
	c.sets = c.sets[:0]
	if !c.hasNext {
		return nil
	}

	// Cache the RRsets of the name, so that Get finds them without another search.
	first := c.next.AppendKey(space[:0])
	name := first[:len(first)-2] // without the type
	for at := &c.next.tree; c.hasNext && at.HasPrefix(name); c.hasNext = c.next.Next(first[:keyformat.IDLen]) {
		suffix, val := at.Entry()
		c.sets = append(c.sets, record.TypeSet{Type: record.Type(at.Tail(suffix, len(name))), Set: val})
	}
	c.name = copyOwner(c.name, first)
	return copyOwner(buf, first)
}

func (c *content) Before(of dnssec.Owners, key, buf []byte) []byte {
	var space [keyformat.MaxKey + 8]byte
	limit := c.appendOwner(space[:0], of, key)
	var found [keyformat.MaxKey + 8]byte
	last, _ := c.r.Floor(found[:0], limit, limit[:keyformat.IDLen])
	return copyOwner(buf, last)
}

// copyOwner appends the owner of an RRset's key to buf[:0]. It returns nil only for other keys.
func copyOwner(buf, key []byte) []byte {
	_, name, _, ok := keyformat.SplitSet(key)
	if !ok {
		return nil
	}
	if buf == nil {
		buf = []byte{} // the key of the root is empty
	}
	return append(buf[:0], name...)
}

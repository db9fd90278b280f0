package view

import (
	"net/netip"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// Share returns the RRset with the address that the client at from gets from a weighted pool,
// instead of the common RRset of its DNS view. It returns nil if the name has no weighted pool. It
// neither allocates nor locks, except right after a start.
func (v *View) Share(zone uint32, key []byte, view string, t record.Type, from netip.Addr) record.Set {
	if v.data.File != nil {
		return v.shareFromFile(zone, key, view, t, from)
	}
	if len(key) > record.MaxKey || !v.names.Shares(zone, key) {
		return nil
	}
	var prefix, at [keyformat.MaxKey]byte
	if view != "" {
		viewPrefix := keyformat.AppendInView(prefix[:0], zone, key, view)
		if _, has := v.data.Root.Get(record.AppendTypeKey(viewPrefix[:len(viewPrefix)-1], t)); !has {
			view = "" // the view uses the common RRset and its shares
		}
	}
	shares := keyformat.AppendShares(prefix[:0], zone, key, view)
	best := shareSelection{client: record.ClientOf(from), t: t}
	var c btree.Cursor
	for ok := c.Seek(v.data.Root, shares); ok && c.HasPrefix(shares); ok = c.Next() {
		best.consider(c.AppendKey(at[:0]), c.Val())
	}
	return best.set
}

// shareFromFile is Share for a snapshot that reads from the file.
func (v *View) shareFromFile(zone uint32, key []byte, view string, t record.Type, from netip.Addr) record.Set {
	if view != "" {
		prefix := keyformat.AppendInView(nil, zone, key, view)
		if _, has := v.data.Get(record.AppendTypeKey(prefix[:len(prefix)-1], t)); !has {
			view = ""
		}
	}
	best := shareSelection{client: record.ClientOf(from), t: t}
	for k, val := range v.data.Prefix(keyformat.AppendShares(nil, zone, key, view)) {
		best.consider(k, val)
	}
	return best.set
}

// shareSelection selects the address of a weighted pool with the lowest hash value for a client
// (record.Client.Lot).
type shareSelection struct {
	client record.Client
	t      record.Type
	lowest uint64
	set    record.Set
}

func (s *shareSelection) consider(key, val []byte) {
	weight, seed, t := keyformat.SplitShare(key)
	if t != s.t {
		return
	}
	if lot := s.client.Lot(seed, weight); lot < s.lowest || s.set == nil {
		s.lowest = lot
		s.set = val
	}
}

// HasShares reports whether any name may have a pool with weights.
func (v *View) HasShares() bool { return v.hasWeightedPools }

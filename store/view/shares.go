package view

import (
	"net/netip"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// Share returns the RRset with the address that the client at from gets from a pool with weights,
// instead of the common RRset of the view. It returns nil if there are no shares. It neither
// allocates nor locks, except right after a start.
func (v *View) Share(zone uint32, key []byte, view string, t record.Type, from netip.Addr) record.Set {
	if len(key) > record.MaxKey || v.Resident() && !v.names.Shares(zone, key) {
		return nil
	}
	var prefix, at [layout.MaxKey]byte
	if view != "" {
		viewPrefix := layout.AppendInView(prefix[:0], zone, key, view)
		if _, has := v.data.Get(record.AppendTypeKey(viewPrefix[:len(viewPrefix)-1], t)); !has {
			view = "" // the view uses the common RRset and its shares
		}
	}
	shares := layout.AppendShares(prefix[:0], zone, key, view)
	client := record.ClientOf(from)
	var best record.Set // the address with the lowest lot
	var lowest uint64
	var c scan.Cursor
	for ok := c.Seek(v.data, shares, shares); ok; ok = c.Next(shares) {
		weight, seed, of := layout.SplitShare(c.AppendKey(at[:0]))
		if of != t {
			continue
		}
		if lot := client.Lot(seed, weight); lot < lowest || best == nil {
			best, lowest = c.Val(), lot
		}
	}
	return best
}

// HasShares reports whether any name may have a pool with weights.
func (v *View) HasShares() bool { return v.shares }

package view

import (
	"iter"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// CachedTTLs contains, in seconds, how long resolvers may still cache responses of a zone that are
// no longer valid: RRsets that were removed, replaced or had another TTL.
type CachedTTLs struct {
	DNSKEY uint32 // its DNSKEY RRsets
	None   uint32 // negative responses (RFC 2308, section 5)
	NS     uint32 // the NS records of its apex
	Any    uint32 // all RRsets
}

// CachedTTLs searches the journal of a zone, including signing changes, and its retained versions.
// It ignores what was removed before since; both times are in Unix seconds. The cost is that of
// decoding this part of the journal.
func (v *View) CachedTTLs(apex record.Name, since, now int64) (out CachedTTLs) {
	z, ok := v.FindZone(apex)
	if !ok {
		return out
	}

	for _, val := range v.scanDiffs(keyformat.AppendJournal(nil, z.ID, 0)) {
		at := val.Time() / 1e9
		if at < since {
			continue
		}

		d, _ := val.Decode()
		for i := range d.Removed {
			out.addRemoved(&d.Removed[i], apex, now-at)
		}
	}

	key := apex.Key()
	for _, version := range v.RetainedOf(apex) {
		at := version.Time / 1e9
		if at < since {
			continue
		}
		v.EachSet(version.ID, func(name []byte, t record.Type, set record.Set) bool {
			out.add(t, string(name) == string(key), set.TTL(), set.First(), now-at)
			return true
		})
		for set := range v.SetsInViews(version.ID) {
			out.add(record.TypeView, false, set.TTL(), nil, now-at)
		}
	}
	return out
}

// SetsInViews iterates over the RRsets that EachSet omits although some clients receive them: those
// of all views, and weighted addresses.
func (v *View) SetsInViews(zone uint32) iter.Seq[record.Set] {
	return func(yield func(record.Set) bool) {
		for _, set := range v.data.Prefix(keyformat.AppendID(nil, keyformat.InView, zone)) {
			if !yield(set) {
				return
			}
		}
	}
}

// addRemoved adds an RRset of the journal that was removed some seconds ago.
func (c *CachedTTLs) addRemoved(set *record.RRset, apex record.Name, ago int64) {
	atApex := set.Name.Equal(apex)
	if set.Type == record.TypeView { // each record has its own type and TTL
		for _, data := range set.Data {
			inView, _ := record.SplitInView(data)
			c.add(inView.Type, atApex, inView.TTL, inView.RData, ago)
		}
		return
	}

	var first []byte
	if len(set.Data) > 0 {
		first = set.Data[0]
	}
	c.add(set.Type, atApex, set.TTL, first, ago)
}

// add adds an RRset that was removed some seconds ago. first is its first record.
func (c *CachedTTLs) add(t record.Type, atApex bool, ttl uint32, first []byte, ago int64) {
	remaining := func(ttl uint32) uint32 { return uint32(max(0, int64(ttl)-max(ago, 0))) }
	c.Any = max(c.Any, remaining(ttl))
	switch {
	case !atApex:
	case t == record.TypeDNSKEY:
		c.DNSKEY = max(c.DNSKEY, remaining(ttl))
	case t == record.TypeNS:
		c.NS = max(c.NS, remaining(ttl))
	case t == record.TypeSOA:
		soa, _ := record.ParseSOA(first)
		c.None = max(c.None, remaining(min(ttl, soa.Minimum)))
	}
}

package reverse

import (
	"bytes"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// rank orders the names of an address. The highest one is preferred.
type rank uint8

const (
	rankOther      rank = iota // for example gc._msdcs, which BIND rejects in a PTR record
	rankHostName               // a valid host name
	rankMailServer             // the target of an MX record; receivers of its mail check the PTR record
)

func (t *tracker) rankOf(h host) rank {
	switch {
	case t.mailServers[h.name] > 0:
		return rankMailServer
	case isHostName(h.name):
		return rankHostName
	}
	return rankOther
}

// precedes reports whether h is a better target than other. Within a rank, names below an apex come
// before apexes, which usually share the address of a server, and then the canonical order decides.
func (t *tracker) precedes(h, other host) bool {
	rank := t.rankOf(h)
	otherRank := t.rankOf(other)
	if rank != otherRank {
		return rank > otherRank
	}

	if isApex := h.name == h.zone; isApex != (other.name == other.zone) {
		return !isApex
	}

	var a, b [record.MaxKey]byte
	return bytes.Compare(h.name.AppendKey(a[:0]), other.name.AppendKey(b[:0])) < 0
}

// isHostName reports whether the labels of a name in lower case consist of letters, digits and inner
// hyphens (RFC 1123 section 2.1).
func isHostName(name record.Name) bool {
	for ; name != record.Root; name = name.Parent() {
		label := name[1 : 1+name[0]] // the first byte is its length
		for i, c := range []byte(label) {
			isLetter := c >= 'a' && c <= 'z'
			isDigit := c >= '0' && c <= '9'
			isInnerHyphen := c == '-' && i > 0 && i < len(label)-1
			if !isLetter && !isDigit && !isInnerHyphen {
				return false
			}
		}
	}
	return true
}

// compareMailServers processes the change of an MX RRset of a zone since the view before.
func (t *tracker) compareMailServers(before *store.View, apex record.Name, c *store.SetChange) {
	if !isExcluded(t.view, apex) {
		t.countMailServers(c.New, 1)
	}
	if !isExcluded(before, apex) {
		t.countMailServers(c.Old, -1)
	}
}

// countMailServers adds delta to the counts of the targets of an MX RRset, which may be nil, and
// queues the addresses of those whose rank changes.
func (t *tracker) countMailServers(set record.Set, delta int) {
	if set == nil {
		return
	}

	const preferenceLen = 2
	for it := set.Data(); it.Next(); {
		rdata := it.RData()
		name := record.Name(rdata[min(preferenceLen, len(rdata)):])
		if !name.Valid() {
			continue
		}
		name = name.Lower()

		before := t.mailServers[name]
		t.mailServers[name] = before + delta
		if before+delta == 0 {
			delete(t.mailServers, name)
		} else if before != 0 {
			continue // the name was a mail server, and still is
		}

		key := name.Key()
		if ref, ok := t.view.Zone(key); ok {
			t.queueAddresses(t.view.Get(ref.ID, key, record.TypeA))
			t.queueAddresses(t.view.Get(ref.ID, key, record.TypeAAAA))
		}
	}
}

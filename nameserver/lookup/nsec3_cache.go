package lookup

import "github.com/eider-dns/eider/store/record"

// Most denials of a zone contain the NSEC3 of its apex and that of the wildcard below the apex. An
// Answer keeps both for the next query.

// cachedNSEC3 is a result of findNSEC3.
type cachedNSEC3 struct {
	version uint64 // Question.Version; 0 if there is no result
	zone    uint32
	match   bool
	set     record.Set
	owner   []byte
	buf     [record.MaxKey]byte
}

func (c *cachedNSEC3) store(owner []byte, set record.Set, match bool) {
	c.owner, c.set, c.match = append(c.buf[:0], owner...), set, match
}

// findCachedNSEC3 is findNSEC3 for a name that is the same for all queries of a zone.
func (a *Answer) findCachedNSEC3(r Reader, c *cachedNSEC3, wire []byte) (owner []byte, set record.Set, match bool) {
	if a.version == 0 {
		return a.findNSEC3(r, wire)
	}
	if c.version != a.version || c.zone != a.zone {
		c.version, c.zone = a.version, a.zone
		c.store(a.findNSEC3(r, wire))
	}
	return c.owner, c.set, c.match
}

// findAncestorNSEC3 is findNSEC3 for the ancestor with the given label count.
func (a *Answer) findAncestorNSEC3(r Reader, labels int) (owner []byte, set record.Set, match bool) {
	if labels == a.apex {
		return a.findCachedNSEC3(r, &a.apexNSEC3, a.name.ancestorWire(labels))
	}
	return a.findNSEC3(r, a.name.ancestorWire(labels))
}

package zonefile

import "github.com/eider-dns/eider/store/record"

// rrsetTTLs tracks the TTLs of the current owner's RRsets. An RRset gets the TTL of its first
// record (RFC 2181 section 5.2). For records that are not adjacent in the file, the consumer
// enforces this: the store with OpKeepTTL, and draft.Content.
type rrsetTTLs struct {
	owner record.Name
	sets  []typeTTL
}

type typeTTL struct {
	typ record.Type
	ttl uint32
}

// ttl returns the TTL of the RRset that rr belongs to.
func (l *rrsetTTLs) ttl(rr *RR) uint32 {
	if rr.Type == record.TypeRRSIG { // its TTL depends on the covered type
		return rr.TTL
	}
	if l.owner != rr.Name && !l.owner.Equal(rr.Name) {
		l.owner = rr.Name
		l.sets = l.sets[:0]
	}
	for i := range l.sets {
		if l.sets[i].typ == rr.Type {
			return l.sets[i].ttl
		}
	}
	l.sets = append(l.sets, typeTTL{rr.Type, rr.TTL})
	return rr.TTL
}

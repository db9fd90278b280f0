package zonefile

import "github.com/eider-dns/eider/store/record"

// checkLimits reports a name with more types, and RRsets with more records or bytes, than the state
// machine accepts. Duplicates do not count, and signatures belong to the RRset that they cover.
func (c *checker) checkLimits(n *node) {
	bytes := record.MessageBase
	for i := range n.rrs {
		bytes += record.MessageRecord + len(n.rrs[i].Data)
	}
	if len(n.rrs) <= record.MaxNameTypes && bytes <= record.MaxMessage {
		return // most names
	}
	type usage struct {
		records, signatures, bytes int
		reported                   bool
	}
	type recordID struct {
		t    record.Type
		data string
	}
	sets, seen, types := map[record.Type]usage{}, map[recordID]bool{}, 0
	for i := range n.rrs {
		rr := &n.rrs[i]
		id := recordID{rr.Type, string(record.Canonical(rr.Type, rr.Data))}
		if seen[id] {
			continue
		}
		seen[id] = true
		t := rr.Type
		if t == record.TypeRRSIG {
			t = record.Covered(rr.Data)
		}
		u := sets[t]
		u.bytes += record.MessageRecord + len(rr.Data)
		if rr.Type == record.TypeRRSIG {
			u.signatures++
		} else {
			u.records++
		}
		if u.records == 1 && rr.Type == t && t != record.TypeNSEC && t != record.TypeNSEC3 {
			types++
			if types == record.MaxNameTypes+1 {
				c.reportf(!c.lenient, rr, "%s has more than %d record types, which is the limit for a name", rr.Owner, record.MaxNameTypes)
			}
		}
		switch {
		case u.reported:
		case max(u.records, u.signatures) > record.MaxSetRecords:
			u.reported = true
			c.reportf(!c.lenient, rr, "%s has more than %d %s records, which is the limit for an RRset",
				rr.Owner, record.MaxSetRecords, TypeString(rr.Type))
		case record.MessageBase+u.bytes > record.MaxMessage:
			u.reported = true
			c.reportf(!c.lenient, rr, "the %s records of %s do not fit in a DNS message of %d bytes",
				TypeString(t), rr.Owner, record.MaxMessage)
		}
		sets[t] = u
	}
}

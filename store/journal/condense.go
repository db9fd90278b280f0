package journal

import (
	"bytes"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Condense merges consecutive diffs into one: the difference between the first and the last serial,
// without intermediate records (RFC 1995, section 5). Index, time and attribution are those of the
// last diff. ok is false if there are no diffs.
func Condense(diffs iter.Seq[Diff]) (out Diff, ok bool) {
	net := make(map[netRecord]netChange)
	for d := range diffs {
		if !ok {
			out.From = d.From
		}
		ok = true
		out.To = d.To
		out.Index = d.Index
		out.Time = d.Time
		out.By = d.By
		out.Attribution = d.Attribution
		countRecords(net, d.Removed, -1)
		countRecords(net, d.Added, 1)
	}

	out.Removed = collectRRsets(net, -1)
	out.Added = collectRRsets(net, 1)
	return out, ok
}

// netRecord is a record or a signature. The same record with another TTL is a different netRecord.
type netRecord struct {
	owner string // key
	t     record.Type
	sig   bool
	ttl   uint32
	data  string
}

// netChange is the net change of a record: added (1), removed (-1) or unchanged (0).
type netChange struct {
	delta int
	owner record.Name // with the case of its first removal or last addition
}

// countRecords counts records as added (1) or removed (-1). A record exists at most once, so each
// sum is -1, 0 or 1.
func countRecords(net map[netRecord]netChange, sets []record.RRset, delta int) {
	for i := range sets {
		rset := &sets[i]
		r := netRecord{owner: string(rset.Name.Key()), t: rset.Type, ttl: rset.TTL}
		for _, list := range [2][][]byte{rset.Data, rset.Sigs} {
			for _, d := range list {
				r.data = string(d)
				c, known := net[r]
				if !known || (delta > 0 && c.delta == 0) {
					c.owner = rset.Name
				}
				c.delta += delta
				net[r] = c
			}
			r.sig = true
		}
	}
}

// collectRRsets returns the added or the removed records as RRsets: the SOA first, as in a Diff,
// the others in canonical order.
func collectRRsets(net map[netRecord]netChange, delta int) (sets []record.RRset) {
	var list []netRecord
	for r, c := range net {
		if c.delta == delta {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, compareNet)
	for _, r := range list {
		n := len(sets) - 1
		if n < 0 || sets[n].Type != r.t || !sets[n].Name.Equal(net[r].owner) {
			sets = append(sets, record.RRset{Name: net[r].owner, Type: r.t, TTL: r.ttl})
			n++
		}
		if r.sig {
			sets[n].Sigs = append(sets[n].Sigs, []byte(r.data))
		} else {
			sets[n].Data = append(sets[n].Data, []byte(r.data))
		}
	}
	return sets
}

// compareNet sorts the SOA record first, the others by owner, type and rdata, signatures last.
func compareNet(a, b netRecord) int {
	soaA := a.t == record.TypeSOA
	soaB := b.t == record.TypeSOA
	switch {
	case soaA != soaB && soaA:
		return -1
	case soaA != soaB:
		return 1
	case a.owner != b.owner:
		return bytes.Compare([]byte(a.owner), []byte(b.owner))
	case a.t != b.t:
		return int(a.t) - int(b.t)
	case a.sig != b.sig && b.sig:
		return -1
	case a.sig != b.sig:
		return 1
	}

	t := a.t
	if a.sig {
		t = record.TypeRRSIG
	}
	return record.CompareRData(t, []byte(a.data), []byte(b.data))
}

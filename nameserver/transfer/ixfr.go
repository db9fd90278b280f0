package transfer

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxCondenseBytes is the maximum size in bytes of the differences that a transfer combines in
	// memory. A zone may have a longer journal (record.MaxJournalBytes), whose differences are sent
	// one by one.
	maxCondenseBytes = 4 << 20
	// maxCondenseBytesUDP is the limit for UDP queries, which need no transfer slot and may have a
	// spoofed address. Longer differences rarely fit into a message even when combined.
	maxCondenseBytesUDP = 64 << 10
)

// ixfrBody is the content of an IXFR between the first and the last SOA.
type ixfrBody struct {
	records      []resourceRecord // nil if it is too long and sent directly from the journal
	size         int              // upper bound in bytes
	changesNSEC3 bool             // NSEC3 is enabled, disabled or has new parameters
	changesNSEC  bool             // NSEC is enabled or disabled
	mixedNSEC3   bool             // contains NSEC3 records with different parameters
	nsec3Params  []byte           // NSEC3 parameters of the last such record
}

// addToTotals updates the size and the other properties for a record.
func (b *ixfrBody) addToTotals(apex []byte, r *resourceRecord) {
	b.size += r.size()
	switch {
	case r.t == record.TypeNSEC3PARAM:
		b.changesNSEC3 = true
	case r.t == record.TypeNSEC && bytes.EqualFold(r.owner, apex): // a changed record occurs twice
		b.changesNSEC = !b.changesNSEC
	case r.t == record.TypeNSEC3:
		// Algorithm[1], flags[1], iterations[2], length of the salt[1], salt.
		params := r.rdata[:min(len(r.rdata), 5+int(r.rdata[4]))] // including the flags (RFC 5155 section 3.2)
		b.mixedNSEC3 = b.mixedNSEC3 || (b.nsec3Params != nil && !bytes.Equal(params, b.nsec3Params))
		b.nsec3Params = params
	}
}

// measureDiffs determines the properties of differences that are too long to be combined.
func measureDiffs(apex []byte, diffs iter.Seq[store.Diff]) (b ixfrBody) {
	for d := range diffs {
		for _, sets := range [...][]record.RRset{d.Removed, d.Added} {
			for i := range sets {
				for r := range records(&sets[i]) {
					b.addToTotals(apex, &r)
				}
			}
		}
	}
	return b
}

// nsec3ChangeFactor is the factor for the size of an IXFR that changes NSEC3 parameters: replacing
// a complete chain takes at least a third of the zone.
const nsec3ChangeFactor = 4

// isBetterThanAXFR reports whether the client gets the IXFR instead of the whole zone. The whole
// zone is sent if it is not longer (RFC 1995 section 5), or if the kind of NSEC or NSEC3 chain
// changes: Knot DNS 3.2 crashes on such an IXFR, and again at each start. It reads only as much of
// the zone as the IXFR is long.
func (b *ixfrBody) isBetterThanAXFR(view store.Reader, zone uint32) bool {
	if b.changesNSEC3 || b.changesNSEC {
		return false
	}

	remaining := b.size
	if b.mixedNSEC3 { // a change of opt-out: in small steps for large zones, otherwise at once
		remaining *= nsec3ChangeFactor
	}
	view.EachSet(zone, func(name []byte, t record.Type, set record.Set) bool {
		remaining -= rrsetSize(len(name), t, set)
		return remaining >= 0
	})
	return remaining < 0
}

// rrsetSize returns the maximum size in bytes of an RRset with its signatures in a message. owner is
// the length of its name. An SOA record does not count, but its signatures do.
func rrsetSize(owner int, t record.Type, set record.Set) (n int) {
	for i, it := range [...]record.RDatas{set.Data(), set.Sigs()} {
		for it.Next() && (i == 1 || t != record.TypeSOA) { // IXFR and AXFR contain the SOA twice
			n += owner + recordHeaderSize + len(it.RData())
		}
	}
	return n
}

// condense returns the records of an IXFR between the first and the last SOA: either all
// differences, or a single combined one if that is shorter (RFC 1995 section 5). The result depends
// only on the journal, so it is the same on all nodes. ok is false if the differences exceed
// maxBytes.
func condense(apex []byte, diffs iter.Seq[store.Diff], maxBytes int) (b ixfrBody, ok bool) {
	var all []resourceRecord
	diffCount := 0
	size := 0
	net := netDiff{removed: make(map[string]resourceRecord), added: make(map[string]resourceRecord)}

	for d := range diffs {
		for _, side := range [...]struct {
			sets      []record.RRset
			into, out map[string]resourceRecord // this side of net, and the opposite one
			soa       *resourceRecord
		}{{d.Removed, net.removed, net.added, &net.from}, {d.Added, net.added, net.removed, &net.to}} {
			for i := range side.sets {
				for r := range records(&side.sets[i]) {
					all = append(all, r)
					size += r.size()
					if r.t == record.TypeSOA {
						// The combined difference leads from the first old SOA to the last new one.
						if diffCount == 0 || side.soa == &net.to {
							*side.soa = r
						}
						continue
					}
					net.addRecord(r, side.into, side.out)
				}
			}
		}

		diffCount++
		if size > maxBytes {
			return b, false
		}
	}

	if diffCount > 1 {
		if combined := net.records(); totalSize(combined) < size {
			all = combined
		}
	}

	b.records = all
	for i := range all {
		b.addToTotals(apex, &all[i])
	}
	return b, true
}

// records returns the records of an RRset, followed by its signatures.
func records(r *record.RRset) iter.Seq[resourceRecord] {
	return func(yield func(resourceRecord) bool) {
		owner := []byte(r.Name)
		for _, rdata := range r.Data {
			if !yield(resourceRecord{owner, r.Type, r.TTL, rdata}) {
				return
			}
		}
		for _, rdata := range r.Sigs {
			if !yield(resourceRecord{owner, record.TypeRRSIG, r.TTL, rdata}) {
				return
			}
		}
	}
}

// netDiff combines several differences. It doesn't contain records that were added and deleted
// again.
type netDiff struct {
	from, to       resourceRecord // SOA records
	removed, added map[string]resourceRecord
}

// addRecord adds a record to the side into, unless it cancels the same record on the opposite side, out.
func (d *netDiff) addRecord(r resourceRecord, into, out map[string]resourceRecord) {
	k := r.key()
	if _, ok := out[k]; ok {
		delete(out, k)
		return
	}
	into[k] = r
}

// records returns the combined difference in a deterministic order.
func (d *netDiff) records() []resourceRecord {
	out := make([]resourceRecord, 0, 2+len(d.removed)+len(d.added))
	for _, side := range [...]struct {
		soa  resourceRecord
		recs map[string]resourceRecord
	}{{d.from, d.removed}, {d.to, d.added}} {
		out = append(out, side.soa)
		for _, k := range slices.Sorted(maps.Keys(side.recs)) {
			out = append(out, side.recs[k])
		}
	}
	return out
}

// key returns a unique key of the record. Keys are ordered by owner and type.
func (r *resourceRecord) key() string {
	b := record.AppendWireKey(make([]byte, 0, len(r.owner)+len(r.rdata)+16), r.owner)
	b = record.AppendTypeKey(b, r.t)
	b = binary.BigEndian.AppendUint32(b, r.ttl)
	return string(append(b, r.rdata...))
}

// size returns the maximum size in bytes of the record in a message.
func (r *resourceRecord) size() int { return len(r.owner) + recordHeaderSize + len(r.rdata) }

// recordHeaderSize is the size in bytes of a record without owner and RDATA.
const recordHeaderSize = 10

func totalSize(list []resourceRecord) (n int) {
	for i := range list {
		n += list[i].size()
	}
	return n
}

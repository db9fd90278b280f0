package apply

import (
	"cmp"

	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// For DNS UPDATE, some ops are ignored that are refused otherwise (RFC 2136, section 3.4.2).

// addByUpdate applies OpAdd with OpUpdate (RFC 2136, section 3.4.2.2).
func (ro *recordOps) addByUpdate(tg target) error {
	switch tg.t {
	case record.TypeSOA:
		if !tg.z.isApex(tg.name) || !ro.isLaterSOA(tg) {
			return nil
		}
		return ro.addTo(tg)
	case record.TypeNSEC, record.TypeNSEC3, record.TypeRRSIG: // allowed next to a CNAME
		return ro.addTo(tg)
	}

	n := ro.rrsets.findNeighbors(tg.z, tg.name, tg.t)
	tg.neighbors = n
	conflictsWithCNAME := n.cname
	if tg.t == record.TypeCNAME {
		conflictsWithCNAME = n.other
	}
	if conflictsWithCNAME {
		return nil
	}

	if tg.t == record.TypeCNAME || tg.t == record.TypeDNAME {
		// Only one is allowed, so the new one replaces the existing one. RFC 2136 does not mention
		// DNAME, which follows the same rule (RFC 6672, section 2.4).
		if err := cmp.Or(checkTTL(tg.ttl), checkType(&tg)); err != nil {
			return err
		}

		next := tg.data[len(tg.data)-1:]
		set := nameindex.SetIn(ro.tree.Root, tg.z.id, tg.name, tg.t)
		unchanged := set != nil && set.Count() == 1 && record.EqualRData(tg.t, set.First(), next[0]) // equal except for case: keep it
		return ro.rrsets.write(tg, next, nil, mergeIf(unchanged))
	}
	return ro.addTo(tg)
}

// isLaterSOA reports whether the SOA of tg is later than that of the zone (RFC 1982). A change has a
// single new serial. A second SOA in it is compared with the first.
func (ro *recordOps) isLaterSOA(tg target) bool {
	set := nameindex.SetIn(ro.tree.Root, tg.z.id, tg.name, record.TypeSOA)
	if set == nil || len(tg.data) != 1 {
		return true // setSOA returns the error
	}
	given, _ := record.ParseSOA(tg.data[0])
	current, _ := record.ParseSOA(set.First())
	return record.SerialLess(current.Serial, given.Serial)
}

// ignoredByUpdate reports whether an OpRemove with OpUpdate is ignored. It cannot remove the SOA
// and the last NS record of a zone (RFC 2136, section 3.4.2.4).
func (ro *recordOps) ignoredByUpdate(tg target) bool {
	if !tg.z.isApex(tg.name) {
		return false
	}

	kept := tg.t == record.TypeSOA
	if tg.t == record.TypeNS {
		set, had, _ := ro.rrsets.find(tg.z, tg.name, record.TypeNS)
		kept = had && set.Count() == 1 && contains(tg.t, tg.data, set.First())
	}

	if kept {
		ro.ch.absentTargets++
	}
	return kept
}

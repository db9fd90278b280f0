package reverse

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// edit is the op that corrects the PTR record of an address.
type edit struct {
	addr netip.Addr
	op   record.Op // OpAdd if the name has no PTR record, otherwise OpReplaceRRset or OpRemove
}

// plan returns the edit for a task in the current view, or false if none is needed.
func (t *tracker) plan(z *zone, addr netip.Addr) (edit, bool) {
	v := t.view
	stored, exists := v.FindZone(z.apex)
	if !exists || t.zones.byApex[z.apex] != z || v.ZoneSetting(z.apex, record.ZoneSecondary) != nil {
		return edit{}, false
	}

	name := z.nameOf(addr)
	key := name.Key()
	current := v.Get(stored.ID, key, record.TypePTR)
	own := v.OwnershipsOf(z.apex, name, record.TypePTR).OwnedBy(record.OwnerReverse)
	disabled := v.AnnotationOf(z.apex, name, record.TypePTR).Disabled
	if len(disabled) > 0 { // a disabled record keeps its owner
		own = slices.DeleteFunc(own, func(d []byte) bool {
			return current == nil || !record.HasRData(record.TypePTR, current.RRset(name, record.TypePTR).Data, d)
		})
	}

	hasOtherRecords := current != nil && current.Count() > len(own)
	isManual := hasOtherRecords || v.Get(stored.ID, key, record.TypeCNAME) != nil || len(disabled) > 0
	var target record.Name
	var ttl uint32
	if !isManual && isAuthoritative(v, stored, key) {
		if slices.ContainsFunc(own, t.isInSkippedZone) {
			return edit{}, false
		}
		target, ttl = t.chooseHost(z, addr, own)
	}

	switch {
	case target == "" && len(own) == 0:
		return edit{}, false
	case target == "":
		return edit{addr, record.RemoveOp(z.apex, name, record.TypePTR, own...)}, true
	case current == nil:
		return edit{addr, record.AddOp(z.apex, name, record.TypePTR, ttl, []byte(target))}, true
	case len(own) == 1 && target.Equal(record.Name(own[0])) && current.TTL() == ttl:
		return edit{}, false
	default:
		return edit{addr, record.ReplaceOp(z.apex, name, record.TypePTR, ttl, []byte(target))}, true
	}
}

// isInSkippedZone reports whether the addresses of a host are unknown until its zone is restored.
func (t *tracker) isInSkippedZone(name []byte) bool {
	home, ok := t.view.ZoneOf(record.Name(name))
	return ok && draft.IsSkipped(t.view, home)
}

// chooseHost returns the target and the TTL for the PTR record of an address. The target is empty
// if no host is eligible. An eligible current target remains, unless its own zone has a name of a
// higher rank: writers of other zones cannot displace it.
func (t *tracker) chooseHost(z *zone, addr netip.Addr, current [][]byte) (target record.Name, ttl uint32) {
	var kept host
	for _, h := range t.index[addr] {
		if slices.ContainsFunc(current, func(d []byte) bool { return h.name.Equal(record.Name(d)) }) {
			if set := t.eligibleSet(z, h, addr); set != nil {
				kept = h
				ttl = set.TTL()
				break
			}
		}
	}
	best := kept
	for _, h := range t.index[addr] {
		isCandidate := kept.name == "" || (h.zone == kept.zone && t.rankOf(h) > t.rankOf(kept))
		if !isCandidate || (best.name != "" && !t.precedes(h, best)) {
			continue
		}
		if set := t.eligibleSet(z, h, addr); set != nil {
			best = h
			ttl = set.TTL()
		}
	}
	return best.name, ttl
}

// eligibleSet returns the RRset in which a host has an address, or nil if the zone z must not point
// to the host.
func (t *tracker) eligibleSet(z *zone, h host, addr netip.Addr) record.Set {
	v := t.view
	key := h.name.Key()
	source, exists := v.FindZone(h.zone)
	if !exists || h.name.Wildcard() || !isAuthoritative(v, source, key) {
		return nil
	}
	isCatalog := v.ZoneSetting(h.zone, record.ZoneCatalog) != nil
	if isCatalog || isExcluded(v, h.zone) || !t.restrictions.OpenToAllOf(z.apex.Key(), h.zone.Key()) {
		return nil
	}
	for generator := range v.AddressSourcesAt(source, h.name) {
		if generator.View == "" {
			return nil
		}
	}
	if addr.Is4() {
		return v.Get(source.ID, key, record.TypeA)
	}
	return v.Get(source.ID, key, record.TypeAAAA)
}

// isExcluded reports whether a zone has the setting Exclude.
func isExcluded(v *store.View, apex record.Name) bool {
	return string(v.ZoneSetting(apex, record.ZoneReverse)) == Exclude
}

// isAuthoritative reports whether queries for a name are answered from its records in the zone z:
// it is not in a child zone, at or below a delegation, or below a DNAME.
func isAuthoritative(v *store.View, z record.Zone, key []byte) bool {
	ref, ok := v.Zone(key)
	if !ok || ref.ID != z.ID {
		return false
	}
	for len(key) > ref.KeyLen {
		if v.Get(z.ID, key, record.TypeNS) != nil {
			return false
		}
		key = record.ParentKey(key)
		if v.Get(z.ID, key, record.TypeDNAME) != nil {
			return false
		}
	}
	return true
}

// Preview returns the ops with which a Maintainer would follow the change from one resident view to
// another. If a zone has the setting Auto, it reads all forward zones.
func Preview(before, after *store.View, restrictions *access.QueryRestrictions) (ops []record.Op) {
	t := tracker{zones: readZones(after, zoneSet{}), view: after, restrictions: restrictions}
	if len(t.zones.byApex) == 0 {
		return nil
	}
	whole := map[*zone]bool{}
	if hasOtherSetting(before, after) || hasOtherSetting(after, before) {
		t.rebuildIndex()
		for _, z := range t.zones.byApex {
			whole[z] = true
		}
	} else {
		t.view = before
		t.rebuildIndex()
		t.view = after
		t.tasks = nil
		t.compare(before, whole)
	}
	t.queueZones(whole)
	slices.SortFunc(t.tasks, func(a, b task) int { return cmp.Or(cmp.Compare(a.zone.apex, b.zone.apex), a.addr.Compare(b.addr)) })
	for _, next := range slices.Compact(t.tasks) {
		if e, needed := t.plan(next.zone, next.addr); needed {
			ops = append(ops, e.op)
		}
	}
	return ops
}

// hasOtherSetting reports whether a zone has a setting in v that it lacks in other.
func hasOtherSetting(v, other *store.View) bool {
	for z, value := range v.ZoneSettings(record.ZoneReverse) {
		if string(other.ZoneSetting(z.Apex, record.ZoneReverse)) != string(value) {
			return true
		}
	}
	return false
}

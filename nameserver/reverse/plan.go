package reverse

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store"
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
	own := v.ClaimsOf(z.apex, name, record.TypePTR).OwnedBy(record.OwnerReverse)
	isManual := current != nil && current.Count() > len(own) ||
		v.Get(stored.ID, key, record.TypeCNAME) != nil || len(v.NoteOf(z.apex, name, record.TypePTR).Disabled) > 0
	var target record.Name
	var ttl uint32
	if !isManual && isAuthoritative(v, stored, key) {
		target, ttl = t.chooseHost(z, addr, own)
	}
	op := record.Op{Zone: z.apex, Owner: name, Type: record.TypePTR, TTL: ttl, Data: [][]byte{[]byte(target)}}
	switch {
	case target == "" && len(own) == 0:
		return edit{}, false
	case target == "":
		op.Kind, op.Data = record.OpRemove, own
	case current == nil:
		op.Kind = record.OpAdd
	case len(own) == 1 && target.Equal(record.Name(own[0])) && current.TTL() == ttl:
		return edit{}, false
	default:
		op.Kind = record.OpReplaceRRset
	}
	return edit{addr, op}, true
}

// chooseHost returns the target and the TTL for the PTR record of an address. The target is empty
// if no host is eligible. A current target remains while it is eligible, so that a new name for an
// address cannot displace the name of a mail server.
func (t *tracker) chooseHost(z *zone, addr netip.Addr, current [][]byte) (target record.Name, ttl uint32) {
	var best host
	for _, h := range t.index[addr] {
		isCurrent := slices.ContainsFunc(current, func(d []byte) bool { return h.name.Equal(record.Name(d)) })
		if !isCurrent && best.name != "" && !h.precedes(best) {
			continue
		}
		if set := t.eligibleSet(z, h, addr); set != nil {
			if best, ttl = h, set.TTL(); isCurrent {
				break
			}
		}
	}
	return best.name, ttl
}

// precedes reports whether h is a better target than other: names below an apex come before
// apexes, which usually share the address of a server, and then the canonical order decides.
func (h host) precedes(other host) bool {
	if isApex := h.name == h.zone; isApex != (other.name == other.zone) {
		return !isApex
	}
	var a, b [record.MaxKey]byte
	return bytes.Compare(h.name.AppendKey(a[:0]), other.name.AppendKey(b[:0])) < 0
}

// eligibleSet returns the RRset in which a host has an address, or nil if the zone z must not point
// to the host.
func (t *tracker) eligibleSet(z *zone, h host, addr netip.Addr) record.Set {
	v, key := t.view, h.name.Key()
	source, exists := v.FindZone(h.zone)
	if !exists || h.name.Wildcard() || !isAuthoritative(v, source, key) ||
		v.ZoneSetting(h.zone, record.ZoneCatalog) != nil || !t.guards.OpenToAllOf(z.apex.Key(), h.zone.Key()) {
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
		if key = record.ParentKey(key); v.Get(z.ID, key, record.TypeDNAME) != nil {
			return false
		}
	}
	return true
}

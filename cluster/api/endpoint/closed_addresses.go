package endpoint

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// An ALIAS copies the addresses of its target. If the ALIAS is in a closed zone or in a view, they may come
// from a closed zone. They are hidden from a caller that may not read that zone, and still served to DNS clients.
//
// The store does not record their origin, and the current target does not prove it: a caller could point the
// target into a closed zone, and back before it reads. So in case of doubt, a caller sees only the addresses
// that it can also read at the target.

// maxTargetChain is the number of CNAME and ALIAS records that are followed from a target.
const maxTargetChain = 16

// aliasAuthor, followed by a target, is the author of the changes that copy its new addresses. The journal
// has no field for that.
const aliasAuthor = "alias: "

// isClosedAddress reports whether an address of an ALIAS in a zone may come from a zone that is closed to
// the caller. target is empty if it is unknown.
func (v *restrictedView) isClosedAddress(apex, target record.Name, isInView bool, t record.Type, address []byte) bool {
	for i := 0; i < maxTargetChain && target != ""; i++ {
		if v.isClosedName(target) {
			return true
		}

		zone, isLocal := v.all.ZoneOf(target)
		if !isLocal {
			break
		}

		next := v.nextTarget(zone, target)
		if next == "" && record.HasRData(t, draft.RRsetIn(v.all, zone.ID, target, t).Data, address) {
			return false
		}
		target = next
	}
	return isInView || v.rules.IsClosed(apex)
}

// nextTarget returns the target of the CNAME or ALIAS record of a name, or "".
func (v *restrictedView) nextTarget(zone record.Zone, name record.Name) record.Name {
	for _, t := range [...]record.Type{record.TypeCNAME, record.TypeAlias} {
		if set := v.all.Get(zone.ID, name.Key(), t); set != nil && set.Count() > 0 {
			return record.Name(set.First())
		}
	}
	return ""
}

// isClosedAddressAt is isClosedAddress for the ALIAS records that a name has now, in any view.
func (v *restrictedView) isClosedAddressAt(zone record.Zone, name record.Name, t record.Type, address []byte) bool {
	for source := range v.all.AddressSourcesAt(zone, name) {
		if source.Type != record.TypeAlias {
			continue
		}

		// An ALIAS in a view is not the source of the default addresses.
		isInView := source.View != ""
		if isInView && record.HasRData(t, draft.RRsetIn(v.all, zone.ID, name, t).Data, address) {
			continue
		}

		if v.isClosedAddress(zone.Apex, record.Name(source.RData), isInView, t, address) {
			return true
		}
	}
	return false
}

// withoutClosedAddresses returns an RRset of a zone without the addresses that the view hides.
func (v *restrictedView) withoutClosedAddresses(apex record.Name, set record.RRset) record.RRset {
	if !set.Type.Address() || !v.hasClosedZones() {
		return set
	}

	zone, _ := v.all.FindZone(apex)
	isClosed := func(address []byte) bool { return v.isClosedAddressAt(zone, set.Name, set.Type, address) }
	if slices.ContainsFunc(set.Data, isClosed) {
		set.Data = slices.DeleteFunc(slices.Clone(set.Data), isClosed)
		set.Sigs = nil // they would confirm a guess
	}
	return set
}

// IsClosedAnswer reports whether a record in a DNS response is an address that the view hides, or may be
// the signature of one.
func IsClosedAnswer(view store.Reader, name record.Name, t record.Type, data []byte) bool {
	if t == record.TypeRRSIG {
		t = record.Covered(data)
		data = nil
	}

	v, restricted := view.(*restrictedView)
	if !restricted || !t.Address() || !v.hasClosedZones() {
		return false
	}

	zone, ok := v.all.ZoneOf(name)
	if !ok {
		return false
	}

	mayBeExpanded := v.all.Get(zone.ID, name.Key(), t) == nil
	for at := name; mayBeExpanded && !at.Equal(zone.Apex); at = at.Parent() {
		if v.isClosedAddressAt(zone, at.Parent().Below("*"), t, data) {
			return true
		}
	}
	return v.isClosedAddressAt(zone, name, t, data)
}

// aliasTargets contains the targets of ALIAS records, by the name of the record in lower case.
type aliasTargets map[record.Name][]record.Name

// formerTargetsOf returns the targets of all ALIAS records in the history of a zone. It reads that once.
func (v *restrictedView) formerTargetsOf(apex record.Name) aliasTargets {
	targets, isKnown := v.formerTargets[apex.Lower()]
	if isKnown {
		return targets
	}

	targets = aliasTargets{}
	for diff := range v.all.History(apex) {
		for _, set := range slices.Concat(diff.Removed, diff.Added) {
			if set.Type == record.TypeAlias && len(set.Data) > 0 {
				targets[set.Name.Lower()] = append(targets[set.Name.Lower()], record.Name(set.Data[0]))
			}
		}
	}
	v.formerTargets[apex.Lower()] = targets
	return targets
}

// hideClosedAddresses replaces the addresses in a change that an ALIAS may have copied from a closed zone.
// The journal does not mark generated addresses, so it judges all those of a name that has or had an ALIAS.
// isCurrent means that e is a complete change that has just been made, which saves a pass over the journal.
func (v *restrictedView) hideClosedAddresses(e *history.ChangeEntry, isCurrent bool) {
	apex, _ := record.ParseName(e.Zone) // was formatted from a name
	zone, _ := v.all.FindZone(apex)
	inChange := targetsIn(e)

	for i := range e.Changes {
		l := &e.Changes[i]
		address, err := netip.ParseAddr(l.RData)
		t, _ := record.ParseType(l.Type)
		if err != nil || !t.Address() || !v.hasClosedZones() {
			continue
		}

		name, _ := record.ParseName(l.Name)
		targets := inChange[name.Lower()]
		if !isCurrent {
			targets = slices.Concat(targets, v.formerTargetsOf(apex)[name.Lower()])
		}

		// After two loads of the zone, the journal may have new addresses of an ALIAS, but not that record.
		if text, ok := strings.CutPrefix(e.By, aliasAuthor); ok {
			target, _ := record.ParseName(text) // empty, that is unknown, if the author was shortened
			targets = append(slices.Clip(targets), target)
		}

		isClosed := func(target record.Name) bool { return v.isClosedAddress(apex, target, false, t, address.AsSlice()) }
		if slices.ContainsFunc(targets, isClosed) || v.isClosedAddressAt(zone, name, t, address.AsSlice()) {
			l.RData = closedNameText
		}
	}
}

// targetsIn returns the targets of the ALIAS records that a change adds or removes.
func targetsIn(e *history.ChangeEntry) aliasTargets {
	targets := aliasTargets{}
	for i := range e.Changes {
		if l := &e.Changes[i]; l.Type == record.TypeAlias.String() {
			name, _ := record.ParseName(l.Name) // both were formatted from names
			target, _ := record.ParseName(l.RData)
			targets[name.Lower()] = append(targets[name.Lower()], target)
		}
	}
	return targets
}

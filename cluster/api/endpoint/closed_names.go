package endpoint

import (
	"iter"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A zone is closed if access rules keep some DNS clients from querying it (access.Snapshot.IsClosed).
//
// Automatic PTR records, which have the owner record.OwnerReverse, copy names from forward zones. If
// such a name is in a closed zone that a caller of role rules may not read, the record is hidden
// from that caller. It is still served to DNS clients.

// closedNameText replaces such a name, or a closed address, in the history.
const closedNameText = "(hidden)"

// isClosedName reports whether a name is in a closed zone that the caller may not read.
func (v *restrictedView) isClosedName(name record.Name) bool {
	zone, _ := v.all.ZoneOf(name)
	return v.rules.IsNameClosedTo(v.identity, name, zone.Apex)
}

// isClosedOwnership reports whether c belongs to an automatic PTR record that points to a name in a
// closed zone that the caller may not read.
func (v *restrictedView) isClosedOwnership(t record.Type, c record.Ownership) bool {
	return t == record.TypePTR && c.Owner == record.OwnerReverse && v.isClosedName(record.Name(c.RData))
}

// HasClosedNames reports whether an RRset has automatic PTR records that the view hides.
func HasClosedNames(view store.Reader, apex, name record.Name, t record.Type) bool {
	v, restricted := view.(*restrictedView)
	return restricted && t == record.TypePTR &&
		slices.ContainsFunc(v.all.OwnershipsOf(apex, name, t), func(c record.Ownership) bool { return v.isClosedOwnership(t, c) })
}

// WithoutClosedNames returns the RRsets of a zone without the automatic PTR records and the addresses of
// ALIAS records that the view hides.
func WithoutClosedNames(view store.Reader, apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return sets
	}

	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if v.isPastEnd(set.Name) {
				return
			}

			hasRecords := len(set.Data) > 0
			if HasClosedNames(v, apex, set.Name, set.Type) {
				ownerships := v.all.OwnershipsOf(apex, set.Name, set.Type)
				isClosed := func(d []byte) bool { return v.isClosedOwnership(set.Type, ownerships.Of(set.Type, d)) }
				set.Data = slices.DeleteFunc(slices.Clone(set.Data), isClosed)
				set.Sigs = nil
			}
			set = v.withoutClosedAddresses(apex, set)

			isHidden := hasRecords && len(set.Data) == 0
			if !isHidden && !yield(set) {
				return
			}
		}
	}
}

// HideClosedNames replaces the data from closed zones in a change from the history, or in the difference
// between two serials (isSummary).
func HideClosedNames(view store.Reader, e *history.ChangeEntry, isSummary bool) {
	if v, restricted := view.(*restrictedView); restricted {
		v.hideClosedPTRs(e, isSummary)
		v.hideClosedAddresses(e, false)
	}
}

// hideClosedPTRs replaces the closed names of PTR records in a change, except in records that are
// known to be manual. Earlier changes do not record the owners of removed records, and the
// difference between two serials (isSummary) has no owners at all.
func (v *restrictedView) hideClosedPTRs(e *history.ChangeEntry, isSummary bool) {
	hide := func(t string, owner record.OwnerID, mayBeAutomatic bool, rdata *string) {
		isAutomatic := owner == record.OwnerReverse || (owner == "" && mayBeAutomatic)
		if t != "PTR" || !isAutomatic {
			return
		}
		if name, err := record.ParseName(*rdata); err == nil && v.isClosedName(name) {
			*rdata = closedNameText
		}
	}

	allMayBeAutomatic := isSummary || e.Start || e.OwnerID == record.OwnerReverse
	removed := map[[2]string]bool{} // by name and data; a change of the TTL adds them again, without their owners
	for i := range e.Changes {
		l := &e.Changes[i]
		key := [2]string{strings.ToLower(l.Name), l.RData}
		if l.Sign == "-" && l.Type == "PTR" {
			removed[key] = true
		}
		hide(l.Type, l.OwnerID, allMayBeAutomatic || removed[key], &l.RData)
	}

	for i := range e.Attributes {
		l := &e.Attributes[i]
		hide(l.Type, l.OwnerID, false, &l.RData)
	}
}

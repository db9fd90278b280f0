package signer

import (
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// maxListed limits the child zones and validation errors that are listed for one zone.
const maxListed = 10

// findChildZones returns up to maxListed child zones on this cluster whose cut matches.
func findChildZones(view *store.View, zone record.Zone, matches func(parent.Cut) bool) (list []string) {
	for child := range view.ZonesAfter(zone.Apex) {
		if !child.Apex.In(zone.Apex) || len(list) == maxListed {
			break
		}

		cut, ok := parent.LocalCut(view, child.Apex)
		if ok && cut.Parent.Apex.Equal(zone.Apex) && matches(cut) {
			list = append(list, child.Apex.String())
		}
	}
	return list
}

// undelegatedChildren returns the child zones that have no NS records in a signed zone. Validating
// resolvers reject their responses.
func undelegatedChildren(view *store.View, zone record.Zone) []string {
	return findChildZones(view, zone, func(cut parent.Cut) bool { return !cut.IsDelegated() })
}

// unsignedChildrenWithDS returns the unsigned child zones that have a DS in a signed zone. Validating
// resolvers reject their responses.
func unsignedChildrenWithDS(view *store.View, zone record.Zone) []string {
	return findChildZones(view, zone, parent.Cut.HasDSWithoutKeys)
}

// hasSupportedDS reports whether resolvers use any record of a DS RRset, which may be nil.
func hasSupportedDS(ds record.Set) bool {
	return len(dnssec.UsableDS(rdataOf(ds))) > 0
}

// Package zonecopy tells which secondaries have a copy of a zone, and whether it has the default
// records. A node and a restore both read such copies.
package zonecopy

import (
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// TargetFinder returns the NOTIFY targets of a zone.
type TargetFinder func(store.Reader, record.Zone) []notify.Target

// Holders returns the targets of a zone and of its catalog. The latter have the zone even if it
// does not notify them.
func Holders(view *store.View, zone record.Zone, find TargetFinder) []notify.Target {
	targets := find(view, zone)
	member, err := record.DecodeMember(view.ZoneSetting(zone.Apex, record.ZoneMember))
	if err != nil {
		return targets
	}
	return append(targets, notify.TargetsNotIn(notify.Configured(view, member.Catalog).Targets, targets)...)
}

// GetsClientView reports whether the transfers to a secondary contain other records than the default ones.
func GetsClientView(view *store.View, rules *access.Cache, zone record.Zone, to notify.Target) bool {
	requester := access.Client{From: to.Addr.Addr(), Key: to.Key}
	return HasClientViews(view, zone) && rules.At(view).ClientViewFor(requester, zone.Apex) != ""
}

// HasClientViews reports whether a zone has records for views.
func HasClientViews(view *store.View, zone record.Zone) bool {
	for range view.InViewsOf(zone) {
		return true
	}
	return false
}

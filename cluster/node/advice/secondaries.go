package advice

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// membership is the catalog that listed a zone before a change.
type membership struct{ apex, catalog record.Name }

// mayRemoveParts reports whether the change can take the NOTIFY target or the feed from a connected
// secondary. The gate of the node guards its rule.
func (c *Change) mayRemoveParts(before *store.View) bool {
	hadKey := func(l notifyList) bool {
		return slices.ContainsFunc(l.targets, func(to notify.Target) bool { return to.Key != "" })
	}
	changesFeed := func(op record.Op) bool {
		return op.IsZoneSetting(record.ZoneFeed) &&
			record.Feed(before.ZoneSetting(op.Name, record.ZoneFeed)).Notifies()
	}
	return slices.ContainsFunc(c.notified, hadKey) || slices.ContainsFunc(c.ops, changesFeed)
}

// warnLostParts warns of the connected secondaries that the change leaves incomplete.
func (c *Change) warnLostParts(ctx context.Context, s State) {
	if len(c.connected) == 0 {
		return
	}

	// The others were disconnected, or have no sign of having been connected.
	for _, broken := range notify.Connections(s.View, s.Rules()) {
		i := slices.IndexFunc(c.connected, func(was notify.Connection) bool { return was.Key == broken.Key })
		if i < 0 || len(broken.Lacks) <= len(c.connected[i].Lacks) {
			continue
		}
		broken.Addrs = c.connected[i].Addrs // without a stored entry, they are lost with the target
		code("secondary_incomplete").in(broken.Zone).warnf(ctx, "%s; %s", broken.Problem(), broken.Remedy())
	}
}

// warnWithdrawals names the secondaries that delete a zone, since it has left their catalog and joined no
// other. A move is a matter for the gate of the node.
func (c *Change) warnWithdrawals(ctx context.Context, s State) {
	if len(c.members) == 0 {
		return
	}

	connections := notify.Connections(s.View, s.Rules())
	for _, was := range c.members {
		if s.View.ZoneSetting(was.apex, record.ZoneMember) != nil {
			continue
		}
		if losing := notify.Withdrawn(s.View, connections, was.catalog, ""); len(losing) > 0 {
			code("leaves_secondaries").in(was.apex).warnf(ctx,
				"%s leaves the catalog %s, so these secondaries delete it: %s", was.apex, was.catalog, listSome(losing))
		}
	}
}

// noteOrigin remembers the catalog that has created a zone, if an op can detach the zone from it.
func (c *Change) noteOrigin(before *store.View, op *record.Op) {
	if op.Kind != record.OpZoneDelete && !op.IsZoneSetting(record.ZoneOrigin) && !op.IsZoneSetting(record.ZoneSecondary) {
		return
	}
	if origin, err := record.DecodeOrigin(before.ZoneSetting(op.Name, record.ZoneOrigin)); err == nil {
		c.followed = append(c.followed, membership{op.Name, origin.Catalog})
	}
}

// warnDetachedZones warns about the zones that no longer belong to the catalog of another server.
func (c *Change) warnDetachedZones(ctx context.Context, s State) {
	for _, was := range slices.Compact(c.followed) {
		isFollowed := string(s.View.ZoneSetting(was.catalog, record.ZoneCatalog)) == record.CatalogConsumer
		if !isFollowed || s.View.ZoneSetting(was.apex, record.ZoneOrigin) != nil {
			continue
		}

		if !s.hasZone(was.apex) {
			code("zone_returns").in(was.apex).warnf(ctx,
				"%s returns within seconds if the catalog %s still lists it; remove it at the primary", was.apex, was.catalog)
			continue
		}

		var supplied []notify.Target
		if len(s.Access.At(s.View).TransferRules(s.View, was.apex)) > 0 {
			supplied = notify.Configured(s.View, was.apex).Targets
		}
		if cutOff := targetsNotIn(s.notifyTargets(was.catalog), supplied); len(cutOff) > 0 {
			code("leaves_secondaries").in(was.apex).warnf(ctx,
				"%s loses the NOTIFY targets and the access rules of the catalog %s, so these secondaries may keep old records: %s; "+
					"give the zone its own notify= and rule for transfers", was.apex, was.catalog, listSome(cutOff))
		}
	}
}

func removesView(op *record.Op) bool {
	isView := op.Type >= record.SettingView && op.Type < record.SettingView+record.MaxViews
	return op.Kind == record.OpSetting && isView && len(op.Data) == 0
}

// warnLostViews warns about the secondaries that no longer get the view that they have transferred.
func (c *Change) warnLostViews(ctx context.Context, s State) {
	for _, name := range c.removedViews {
		for _, r := range s.Rules() {
			if r.View == name {
				code("view_missing").warnf(ctx,
					"rule %d names the removed view %s, and now %s; to remove it: %s",
					r.ID, name, withoutView(r), suggest.Command("eider acl remove %v", r.ID))
			}
		}
	}

	for _, r := range c.rules {
		isRemoved := r.is == nil && r.was != nil
		if isRemoved && r.was.View != "" && r.was.AltersTransfers() {
			code("view_remains").hintf(ctx, "secondaries that have used rule %d keep the records of view %s until their next transfer; "+
				"to force one, use a command such as `rndc retransfer` there", r.was.ID, r.was.View)
		}
	}
}

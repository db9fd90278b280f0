package advice

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// membership is the catalog that listed a zone before a change.
type membership struct{ apex, catalog record.Name }

// mayRemoveParts reports whether the change can take a part from a connected secondary.
func (c *Change) mayRemoveParts(before *store.View) bool {
	hadKey := func(l notifyList) bool {
		return slices.ContainsFunc(l.targets, func(to notify.Target) bool { return to.Key != "" })
	}
	allowedTransfers := func(r ruleChange) bool { return r.was != nil && r.was.Allow&access.Transfer != 0 }
	changesFeed := func(op record.Op) bool {
		return op.IsZoneSetting(record.ZoneFeed) &&
			record.Feed(before.ZoneSetting(op.Owner, record.ZoneFeed)).Notifies()
	}
	return slices.ContainsFunc(c.notified, hadKey) ||
		slices.ContainsFunc(c.rules, allowedTransfers) ||
		slices.ContainsFunc(c.ops, changesFeed)
}

// warnLostParts warns of the connected secondaries that the change leaves incomplete.
func (c *Change) warnLostParts(ctx context.Context, s Stored) {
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

// warnWithdrawals names the secondaries that delete a zone, since it has left their catalog.
func (c *Change) warnWithdrawals(ctx context.Context, s Stored) {
	if len(c.members) == 0 {
		return
	}

	connections := notify.Connections(s.View, s.Rules())
	for _, was := range c.members {
		now, _ := record.DecodeMember(s.View.ZoneSetting(was.apex, record.ZoneMember)) // without the setting, Catalog is empty
		if losing := notify.Withdrawn(s.View, connections, was.catalog, now.Catalog); len(losing) > 0 {
			code("leaves_secondaries").in(was.apex).warnf(ctx,
				"%s leaves the catalog %s, so these secondaries delete it: %s", was.apex, was.catalog, listSome(losing))
		}
	}
}

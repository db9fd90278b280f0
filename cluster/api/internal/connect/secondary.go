package connect

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A repeated request repairs a secondary that has lost some of its parts. It keeps the key, so that
// the secondary needs no new configuration.

// connectionOf returns the connected secondary with a key, or nil.
func connectionOf(view store.Reader, key record.Name) *notify.Connection {
	var rules []*access.Rule
	for _, rule := range access.RulesIn(view) {
		rules = append(rules, &rule)
	}

	for _, c := range notify.Connections(view, rules) {
		if c.Key == key {
			return &c
		}
	}
	return nil
}

// findConnection sets a.connection if the client is a secondary.
func (a *attempt) findConnection() error {
	if a.Purpose != forSecondary {
		return nil
	}
	view, err := a.sandbox.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()
	a.connection = connectionOf(view, a.key)
	return nil
}

// isConnectedTo reports whether the key of the request already belongs to a secondary of a zone or catalog.
func (a *attempt) isConnectedTo(apex record.Name) bool {
	return a.connection != nil && a.connection.Zone == apex
}

// isRepair reports whether the key of the request exists and is that of this secondary, judging not by its
// rules, but by the stored connection, the NOTIFY target or the default name. A key that nothing names any
// longer may be that of a deleted zone, so it is adopted instead.
func (a *attempt) isRepair(view store.Reader) (bool, error) {
	if a.Purpose != forSecondary || !access.HasKey(view, a.key) {
		return false, nil
	}
	if use, err := a.sandbox.KeyUse(a.key); use == "" || err != nil {
		return false, err
	}

	apex := a.rules[0].Zone
	isTarget := slices.Contains(notify.Configured(view, apex).Targets, notify.Target{Addr: a.secondary, Key: a.key})
	return a.isConnectedTo(apex) || isTarget || a.credential == a.defaultCredential(), nil
}

// storeConnection records the secondary, after all its parts exist.
func (a *attempt) storeConnection(ctx context.Context) error {
	view, err := a.sandbox.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	c := notify.Connection{Key: a.key, Zone: a.rules[0].Zone, Client: a.ID, Members: a.isCatalog}
	c.AllZones = a.isCatalog && c.Zone == allZonesCatalog(view)
	for _, to := range notify.Configured(view, c.Zone).Targets {
		if to.Key == a.key {
			c.Addrs = append(c.Addrs, to.Addr)
		}
	}

	change, err := c.Store(view)
	if err != nil || len(change.Ops) == 0 {
		return err
	}

	// The secondary may have the zone from another primary, such as a trial, under a serial that this
	// cluster uses, too. Catalogs are always compared.
	if !a.isCatalog && view.ZoneSetting(c.Zone, record.ZoneUncompared) == nil {
		change.Ops = append(change.Ops, record.SetZoneSettingOp(c.Zone, record.ZoneUncompared, []byte(record.UncomparedConnection)))
	}
	return commit(ctx, a.sandbox, change)
}

// allowRefresh lets Knot DNS query a private zone, since it stops refreshing if its SOA query is refused. The
// members of a catalog change, so for them it only names the rules.
func (a *attempt) allowRefresh(ctx context.Context, view store.Reader) error {
	if a.ID != "knot" {
		return nil
	}

	rules := access.NewCache(access.NewSecret("")).At(view)
	secondary := access.Client{Key: a.key, From: a.secondary.Addr()}
	connected := a.rules[0].Zone
	if !a.isCatalog {
		// A rule for its address does not suffice, since that may be removed when the clients move. But a key that
		// the operator has restricted to TLS gets no needless rule without that restriction.
		hasRule := slices.ContainsFunc(rules.RulesNaming(connected, access.Query), func(r access.Rule) bool { return r.Key == a.key })
		wantsRule := rules.IsClosed(connected) && !hasRule && !a.needsTLS
		if !wantsRule && rules.MayQuery(secondary, connected.Key()) {
			return nil
		}

		rule := access.Rule{Zone: connected, Key: a.key, Allow: access.Query, Match: access.MatchAny}
		id, _, err := a.sandbox.AddRule(ctx, rule)
		rule.ID = id
		a.rules = append(a.rules, rule)
		return err
	}

	for zone := range view.Zones() {
		if slices.Contains(record.CatalogsOf(view, zone.Apex), connected) && !rules.MayQuery(secondary, zone.Apex.Key()) {
			a.warnings = append(a.warnings, access.RefusedRefresh(zone.Apex, a.key))
		}
	}
	return nil
}

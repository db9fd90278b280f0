package advice

import (
	"context"
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Concerns reports whether a change can have warnings.
func Concerns(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		switch op.Kind {
		case record.OpZoneDelete, record.OpZoneSetting:
			return true
		default:
			changesAccess := isRuleOp(&op) || isIdentityOp(&op) || hazard.ArrivingZone(&op) != ""
			return changesAccess || isConfigOp(&op) || removesView(&op)
		}
	})
}

func isRuleOp(op *record.Op) bool {
	return op.Kind == record.OpSetting && record.IsRuleSetting(op.Type)
}

// Change is a change, with what its warnings need of the preceding state.
type Change struct {
	Proxies Proxies // before the change

	ops          []record.Op
	rules        []ruleChange
	identities   []identityChange
	notified     []notifyList
	members      []membership
	followed     []membership // of zones that a catalog of another server has created
	removedViews []string
	connected    []notify.Connection // only read if the change can remove their parts

	privateCopies []privateCopies
	dormant       []dormantGrants
}

// ruleChange is an access rule before and after a change; nil if it does not exist.
type ruleChange struct{ was, is *access.Rule }

// Before reads the state before a change. Its view may be closed afterwards.
func Before(s State, c *record.Change) *Change {
	view := s.View
	out := &Change{Proxies: s.Proxies, ops: c.Ops}
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case isIdentityOp(op):
			out.identities = append(out.identities, newIdentityChange(view, op))
		case isRuleOp(op):
			out.rules = append(out.rules, ruleChange{ruleIn(op.Type, view.Setting(op.Type)), ruleIn(op.Type, slices.Concat(op.Data...))})
		case removesView(op):
			if removed, ok := record.DecodeClientView(view.Setting(op.Type)); ok {
				out.removedViews = append(out.removedViews, removed.Name)
			}
		case op.IsZoneSetting(record.ZoneNotify):
			out.notified = append(out.notified, notifyList{op.Name, State{View: view}.notifyTargets(op.Name)})
		case op.Kind == record.OpZoneDelete, op.IsZoneSetting(record.ZoneMember):
			if member, err := record.DecodeMember(view.ZoneSetting(op.Name, record.ZoneMember)); err == nil {
				out.members = append(out.members, membership{op.Name, member.Catalog})
			}
		}
		out.noteOrigin(view, &c.Ops[i])
	}
	if out.mayRemoveParts(view) {
		out.connected = notify.Connections(view, s.Rules())
	}
	out.notePrivateCopies(s)
	out.noteDormantGrants(s)
	return out
}

// ruleIn returns the rule in the value of a setting, or nil.
func ruleIn(setting record.Setting, value []byte) *access.Rule {
	var r access.Rule
	if r.UnmarshalJSON(value) != nil {
		return nil
	}
	r.ID = int(setting-record.SettingRules) + 1
	return &r
}

// Warn reports the warnings of the change, whose result has this status.
func (c *Change) Warn(ctx context.Context, s State, status record.Status) {
	defer warnChangedZones(ctx, s, c.ops, status) // last, since warnings beyond a limit are omitted
	if status != record.OK {
		return
	}
	for _, was := range c.notified {
		was.warnReplaced(ctx, s)
	}
	c.warnLostParts(ctx, s)
	c.warnWithdrawals(ctx, s)
	c.warnCatalogMembers(ctx, s)
	c.warnOutdatedRestrictions(ctx)
	c.warnDroppedGrants(ctx, s)
	c.warnDetachedZones(ctx, s)
	c.warnLostViews(ctx, s)
	c.hintJournalLimits(ctx, s)
	owned := countRecordsOfRemoved(s, c.identities)
	for _, identity := range c.identities {
		identity.warn(ctx, s, c.rules, owned)
	}
	warnLastAdministrator(ctx, s, c.identities)
	for _, r := range c.rules {
		r.warn(ctx, s)
	}
	c.warnProxyRules(ctx, s)
}

func (r ruleChange) warn(ctx context.Context, s State) {
	var closedBefore []string
	if r.was != nil {
		closedBefore = zonesWithOneQueryRule(s, r.was)
	}
	if r.is == nil || r.onlyLosesZones() {
		return
	}
	zones := slices.DeleteFunc(zonesWithOneQueryRule(s, r.is), func(zone string) bool { return slices.Contains(closedBefore, zone) })
	if len(zones) > 0 {
		code("queries_closed").warnf(ctx,
			"rule %d is the first one for queries, so other clients can no longer query %s", r.is.ID, listSome(zones))
		warnAliasesInto(ctx, s, zones)
	}

	isViewOfRule := func(view record.ClientView) bool { return view.Name == r.is.View }
	if r.is.View != "" && !slices.ContainsFunc(s.View.ClientViews(), isViewOfRule) {
		code("view_missing").warnf(ctx, "view %s does not exist, so rule %d %s; to remove the rule: %s",
			r.is.View, r.is.ID, withoutView(r.is), suggest.Command("eider acl remove %v", r.is.ID))
	}
	warnClosedTransfers(ctx, s, r.is)
	warnViewUpdates(ctx, s, r.is)
	warnAddedRule(ctx, s, r.is)
}

// withoutView returns the effect of a rule whose view does not exist.
func withoutView(r *access.Rule) string {
	if r.Allow&access.Transfer == 0 {
		return "allows no update"
	}
	return "blocks the transfers of its clients"
}

// warnViewUpdates warns if a new rule for updates disagrees with another one of its client.
func warnViewUpdates(ctx context.Context, s State, added *access.Rule) {
	for _, other := range s.rulesSharingZone(added) {
		hasOtherView := added.Allow&other.Allow&access.Update != 0 && other.View != added.View
		if !hasOtherView || other.Key != added.Key {
			continue
		}

		if sharesAddress(added, other) {
			code("rules_disagree").warnf(ctx, "rules %d and %d have different views, so updates that match both are refused; "+
				"use a key for each view", other.ID, added.ID)
		}
	}
}

// sharesAddress reports whether two rules for the same key, or with only prefixes, can match one client.
func sharesAddress(a, b *access.Rule) bool {
	isOverHTTP := a.OverHTTP() || b.OverHTTP()
	usesKerberos := a.UsesKerberos() || b.UsesKerberos()
	if isOverHTTP || usesKerberos {
		return false
	}

	overlaps := func(p netip.Prefix) bool { return slices.ContainsFunc(b.Prefixes, p.Overlaps) }
	return len(a.Prefixes) == 0 || len(b.Prefixes) == 0 || slices.ContainsFunc(a.Prefixes, overlaps)
}

// warnClosedTransfers warns if a new rule without a view lets secondaries copy zones that restrict queries.
// It omits the zones with known secondaries, for which the gate of the node has required consent.
func warnClosedTransfers(ctx context.Context, s State, added *access.Rule) {
	if added.Allow&(access.Transfer|access.Query) != access.Transfer || added.AltersTransfers() {
		return
	}

	side := s.side()
	closed := map[string]bool{}
	for _, r := range s.rulesSharingZone(added) {
		for _, zone := range r.Apexes() {
			isCovered := r.Allow&access.Query != 0 && (added.Zone == access.EveryZone || added.NamesZone(zone))
			if isCovered && s.hasZone(zone) && len(side.Secondaries(zone)) == 0 {
				closed[zone.Lower().String()] = true
			}
		}
	}

	if len(closed) > 0 {
		code("closed_zone_transferred").warnf(ctx, "rule %d has no --view, and lets its clients transfer zones that restrict "+
			"queries: %s; if they should not, name other zones, and the view of the secondary",
			added.ID, listSome(slices.Sorted(maps.Keys(closed))))
	}
}

// warnAliasesInto names the ALIAS records of other zones whose targets are in newly restricted zones.
func warnAliasesInto(ctx context.Context, s State, closed []string) {
	isClosed := func(zone record.Zone) bool { return slices.Contains(closed, zone.Apex.Lower().String()) }

	var names []string
	for source := range s.View.AddressSources() {
		if source.Type != record.TypeAlias || isClosed(source.Zone) {
			continue
		}
		if zone, ok := s.View.ZoneOf(record.Name(source.RData)); ok && isClosed(zone) {
			names = append(names, source.Name.String())
		}
	}

	if len(names) > 0 {
		code("queries_closed").warnf(ctx,
			"these ALIAS records lose their addresses unless all their clients may query their targets: %s", listSome(names))
	}
}

func (r ruleChange) onlyLosesZones() bool {
	isNew := func(zone record.Name) bool { return !slices.Contains(r.was.Apexes(), zone) }
	return r.was != nil && !slices.ContainsFunc(r.is.Apexes(), isNew) && reflect.DeepEqual(r.was.WithZones(r.is.Apexes()...), *r.is)
}

// zonesWithOneQueryRule returns the existing zones of a rule for queries that have one such rule. It
// omits catalogs, which are closed without a rule, too.
func zonesWithOneQueryRule(s State, r *access.Rule) (zones []string) {
	if r.Allow&access.Query == 0 {
		return nil
	}
	rules := s.Access.At(s.View)
	for _, apex := range r.Apexes() {
		if len(rules.RulesNaming(apex, access.Query)) == 1 && s.hasZone(apex) && s.View.ZoneSetting(apex, record.ZoneCatalog) == nil {
			zones = append(zones, apex.String())
		}
	}
	return zones
}

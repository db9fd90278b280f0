package advice

import (
	"context"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// Concerns reports whether a change can have warnings.
func Concerns(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		switch op.Kind {
		case record.OpZoneDelete, record.OpZoneSetting:
			return true
		default:
			return mayAddZone(&op) || isRuleOp(&op) || isIdentityOp(&op)
		}
	})
}

func mayAddZone(op *record.Op) bool {
	switch op.Kind {
	case record.OpZoneCreate, record.OpZoneUndelete, record.OpZoneImport, record.OpLoadCommit:
		return op.Owner.Valid()
	}
	return false
}

func isRuleOp(op *record.Op) bool {
	return op.Kind == record.OpSetting && op.Type >= record.SettingRules && op.Type < record.SettingRules+record.MaxCredentials
}

// Change is a change, with what its warnings need of the preceding state.
type Change struct {
	ops         []record.Op
	rules       []ruleChange
	identities  []identityChange
	added       []record.Name  // zones that did not exist
	secondaries []record.Name  // primary zones with records that get primaries
	servers     []record.RRset // NS records of the zones that are replaced
	notified    []notifyList
}

// ruleChange is an access rule before and after a change; nil if it does not exist.
type ruleChange struct{ was, is *access.Rule }

// Before reads the state before a change. The view may be closed afterwards.
func Before(view *store.View, c *record.Change) *Change {
	out := &Change{ops: c.Ops}
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case mayAddZone(op):
			if _, exists := view.FindZone(op.Owner); !exists {
				out.added = append(out.added, op.Owner)
			} else {
				out.servers = append(out.servers, diagnose.NameServers(view, op.Owner))
			}
		case isIdentityOp(op):
			out.identities = append(out.identities, newIdentityChange(view, op))
		case isRuleOp(op):
			out.rules = append(out.rules, ruleChange{ruleIn(op.Type, view.Setting(op.Type)), ruleIn(op.Type, slices.Concat(op.Data...))})
		case op.Kind == record.OpZoneSetting && op.Type == record.ZoneNotify:
			out.notified = append(out.notified, notifyList{op.Owner, Stored{View: view}.NotifyTargets(op.Owner)})
		case op.Kind == record.OpZoneSetting && op.Type == record.ZoneSecondary && len(op.Data) > 0:
			zone, ok := view.FindZone(op.Owner)
			if ok && view.ZoneSetting(op.Owner, record.ZoneSecondary) == nil && !draft.IsPlaceholder(view, zone) {
				out.secondaries = append(out.secondaries, op.Owner)
			}
		}
	}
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
func (c *Change) Warn(ctx context.Context, s Stored, status record.Status) {
	defer ChangedZones(ctx, s, c.ops, status) // last, since warnings beyond a limit are omitted
	if status != record.OK {
		return
	}
	for _, apex := range c.added {
		if hidden := diagnose.HiddenRecords(s.View, apex); hidden != "" && s.HasZone(apex) {
			parent, _ := s.View.ZoneOf(apex.Parent())
			code("records_hidden").in(parent.Apex).warnf(ctx, "%s", hidden)
			for _, text := range diagnose.HiddenGuards(s.View, parent.Apex, apex) {
				code("guard_hidden").in(parent.Apex).warnf(ctx, "%s", text)
			}
		}
	}
	for _, was := range c.servers {
		if text := diagnose.ReplacedNameServers(was, diagnose.NameServers(s.View, was.Owner).Data); text != "" {
			code("name_servers_replaced").in(was.Owner).warnf(ctx, "%s", text)
		}
	}
	for _, apex := range c.secondaries {
		if s.View.ZoneSetting(apex, record.ZoneSecondary) != nil {
			code("becomes_secondary").in(apex).warnf(ctx,
				"%s becomes a secondary zone: a transfer from its primaries replaces all its records", apex)
		}
	}
	for i := range c.ops {
		switch op := &c.ops[i]; {
		case op.Kind == record.OpZoneDelete && op.Owner != record.Root:
			warnRemainingDelegation(ctx, s.View, op.Owner)
		case op.Kind == record.OpZoneUndelete:
			warnOldKeys(ctx, s.View, op.Owner)
		}
	}
	for _, was := range c.notified {
		was.warnReplaced(ctx, s)
	}
	c.warnCatalogMembers(ctx, s)
	for _, identity := range c.identities {
		identity.warn(ctx, s, c.rules)
	}
	warnLastAdministrator(ctx, s, c.identities)
	for _, r := range c.rules {
		r.warn(ctx, s)
	}
}

func (r ruleChange) warn(ctx context.Context, s Stored) {
	var closedBefore []string
	if r.was != nil {
		if zones := zonesWithQueryRules(s, r.was, 0); len(zones) > 0 {
			code("queries_opened").warnf(ctx, "no rule for queries remains, so all clients can query %s", listSome(zones))
		}
		closedBefore = zonesWithQueryRules(s, r.was, 1)
	}
	if r.is == nil || r.onlyLosesZones() {
		return
	}
	zones := slices.DeleteFunc(zonesWithQueryRules(s, r.is, 1), func(zone string) bool { return slices.Contains(closedBefore, zone) })
	if len(zones) > 0 {
		code("queries_closed").warnf(ctx,
			"rule %d is the first one for queries, so other clients can no longer query %s", r.is.ID, listSome(zones))
	}
	AddedRule(ctx, s, r.is)
}

func (r ruleChange) onlyLosesZones() bool {
	isNew := func(zone record.Name) bool { return !slices.Contains(r.was.Apexes(), zone) }
	return r.was != nil && !slices.ContainsFunc(r.is.Apexes(), isNew) && reflect.DeepEqual(r.was.WithZones(r.is.Apexes()...), *r.is)
}

// zonesWithQueryRules returns the existing zones of a rule for queries that have n such rules. It
// omits catalogs, which are closed without a rule, too.
func zonesWithQueryRules(s Stored, r *access.Rule, n int) (zones []string) {
	if r.Allow&access.Query == 0 {
		return nil
	}
	rules := s.Access.At(s.View)
	for _, apex := range r.Apexes() {
		if len(rules.RulesNaming(apex, access.Query)) == n && s.HasZone(apex) && s.View.ZoneSetting(apex, record.ZoneCatalog) == nil {
			zones = append(zones, apex.String())
		}
	}
	return zones
}

// warnRemainingDelegation warns if a zone of the cluster delegates to a deleted zone.
func warnRemainingDelegation(ctx context.Context, view *store.View, apex record.Name) {
	parent, ok := view.ZoneOf(apex)
	if ok && !parent.Apex.Equal(apex) && len(draft.RRsetIn(view, parent.ID, apex, record.TypeNS).Data) > 0 {
		code("delegation_remains").in(parent.Apex).warnf(ctx,
			"the parent zone %s still delegates %s; unless other servers have the zone, remove its NS records there",
			parent.Apex, apex)
	}
}

// warnOldKeys warns about an undeleted zone that may have missed the key rollovers after a theft.
func warnOldKeys(ctx context.Context, view *store.View, apex record.Name) {
	if view.ZoneSetting(apex, record.ZoneDNSSEC) != nil && access.SecretChoiceOf(view).IsSwitched {
		code("old_keys").in(apex).warnf(ctx,
			"%s returns with its old DNSSEC keys; if the secret was replaced because they were stolen, roll them: %s",
			apex, suggest.Command("eider dnssec roll %v", apex))
	}
}

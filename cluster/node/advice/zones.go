package advice

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

func rulesWrittenBy(ops []record.Op) (written []ruleChange) {
	for i := range ops {
		if op := &ops[i]; isRuleOp(op) {
			written = append(written, ruleChange{is: ruleIn(op.Type, slices.Concat(op.Data...))})
		}
	}
	return written
}

// warnChangedZones warns about ops that create zones, or change their settings.
func warnChangedZones(ctx context.Context, s State, ops []record.Op, status record.Status) {
	if status == record.Refused || status == record.NotFound {
		return
	}
	for _, key := range zoneconfig.ReferencedKeys(ops) {
		switch err := tsig.CheckName(key); {
		case s.hasKey(key):
		case err != nil:
			code("key_missing").warnf(ctx, "transfers and notifications will fail: %v", err)
		case strings.Contains(key.String(), "#"):
			code("key_missing").warnf(ctx, "key %s does not exist; if # starts the name of a server, write tls:// before the address", key)
		default:
			code("key_missing").warnf(ctx, "key %s does not exist, and transfers and notifications that use it will fail; to add it: %s",
				key, suggest.Command("eider key add %v", key))
		}
	}
	earlier := sync.OnceValue(func() State { return s.without(rulesWrittenBy(ops)) })
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == record.OpZoneCreate:
			if status == record.OK {
				warnZoneRules(ctx, earlier().rulesOfZone(op.Name), op.Name)
			}
			warnNewZone(ctx, s, op)
		case op.IsZoneSetting(record.ZoneNotify):
			warnLimitedTargets(ctx, s, op.Name)
		}
	}
}

func warnNewZone(ctx context.Context, s State, create *record.Op) {
	apex := create.Name
	if mistake := zoneload.ZoneMistake(apex); mistake != "" {
		code("zone_name").in(apex).warnf(ctx, "check the name of the new zone: %s", mistake)
	}
	for _, data := range create.Data[min(1, len(create.Data)):] { // the first is the SOA record
		if addr, err := netip.ParseAddr(record.Name(data).WithoutDot()); err == nil {
			code("zone_incomplete").in(apex).warnf(ctx, "the name server %s is an address, but NS records need a name: %s",
				addr, suggest.Command("eider record set %v NS NAME NAME", apex))
		}
	}
	if network, ok := reverse.ClasslessParent(apex); ok {
		code("zone_classless").in(apex).hintf(ctx,
			"zone %s is classless (RFC 2317): resolvers find its records only through CNAME records in %s; "+
				"in a private network, create the zone of %s instead", apex, apex.Parent(), network)
	}
	for _, problem := range s.delegationProblems(apex) {
		problem.hintf(ctx, "zone %s is not ready yet: %s", apex, problem.text)
	}
}

// warnZoneRules warns of the access rules that name a new zone.
func warnZoneRules(ctx context.Context, rules []*access.Rule, apex record.Name) {
	var ids []string
	remove := "eider acl remove NUMBER"
	for _, r := range rules {
		if !r.NamesZone(apex) {
			continue
		}
		ids = append(ids, strconv.Itoa(r.ID))
		if len(r.Zones) > 0 {
			remove = suggest.Command("eider acl remove NUMBER --zone=%v", apex)
		}
	}
	if len(ids) > 0 {
		code("existing_rules").warnf(ctx,
			"%s for %s already existed and will apply to it; `eider acl list` shows them, `%s` removes an unwanted one: %s",
			phrase.Count(len(ids), "access rule"), apex, remove, listSome(ids))
	}
}

// hintJournalLimits names the limits of a journal if one that the change has not set may drop changes first.
func (c *Change) hintJournalLimits(ctx context.Context, s State) {
	for i := range c.ops {
		if !c.ops[i].IsZoneSetting(record.ZoneJournal) {
			continue
		}

		zone, _ := s.View.FindZone(c.ops[i].Name)
		if limits := zoneconfig.JournalOf(s.View, zone); limits.DefaultsComeFirst() {
			code("journal_limits").in(zone.Apex).hintf(ctx, "%s may drop changes earlier: %v", zone.Apex, limits)
		}
	}
}

// notifyList is the configured NOTIFY targets of a zone before a change.
type notifyList struct {
	apex    record.Name
	targets []notify.Target
}

// warnReplaced warns if a change adds targets and removes others: its author may have meant to extend
// the list. It also warns if all members of a catalog lose theirs.
func (l notifyList) warnReplaced(ctx context.Context, s State) {
	current := s.notifyTargets(l.apex)
	isEmptiedCatalog := len(current) == 0 && record.Feed(s.View.ZoneSetting(l.apex, record.ZoneFeed)).Notifies()
	isDisconnected := func(to notify.Target) bool { return to.Key != "" && !s.hasKey(to.Key) }
	before := slices.DeleteFunc(slices.Clone(l.targets), isDisconnected)
	if removed := targetsNotIn(before, current); len(removed) > 0 && (isEmptiedCatalog || len(targetsNotIn(current, l.targets)) > 0) {
		code("notify_replaced").in(l.apex).warnf(ctx,
			"the setting notify of %s no longer lists %s; to keep notifying them, list all secondaries", l.apex, listSome(removed))
	}
}

// targetsNotIn returns the targets whose address none of the others has.
func targetsNotIn(targets, others []notify.Target) (missing []string) {
	for _, t := range notify.TargetsNotIn(targets, others) {
		missing = append(missing, t.String())
	}
	return missing
}

package advice

import (
	"context"
	"slices"
	"strconv"

	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// dormantGrants are the rules that had dormant grants for the name of a zone before a change brought it.
type dormantGrants struct {
	apex  record.Name
	rules []int
}

// noteDormantGrants remembers the dormant grants for the names of the zones that the change brings.
func (c *Change) noteDormantGrants(before State) {
	for i := range c.ops {
		apex := hazard.ArrivingZone(&c.ops[i])
		if !apex.Valid() || before.hasZone(apex) {
			continue
		}

		grants := dormantGrants{apex: apex}
		for _, r := range before.Access.At(before.View).DormantRules() {
			if r.IsDormantIn(apex) {
				grants.rules = append(grants.rules, r.ID)
			}
		}
		if len(grants.rules) > 0 {
			c.dormant = append(c.dormant, grants)
		}
	}
}

// warnDroppedGrants names the dormant grants that the state machine has dropped, since another zone has
// got their name. Their clients, such as a secondary, would otherwise fail without a trace.
func (c *Change) warnDroppedGrants(ctx context.Context, s State) {
	for _, grants := range c.dormant {
		awake := s.Access.At(s.View).RulesNaming(grants.apex, access.Update|access.Transfer|access.Notify)

		var dropped []string
		for _, id := range grants.rules {
			if !slices.ContainsFunc(awake, func(r access.Rule) bool { return r.ID == id }) {
				dropped = append(dropped, strconv.Itoa(id))
			}
		}

		if len(dropped) > 0 && s.hasZone(grants.apex) {
			code("rules_dropped").in(grants.apex).warnf(ctx,
				"%s is a new zone, so it does not get %s of the deleted one: %s; connect their clients again, or use `eider acl add`",
				grants.apex, phrase.Count(len(dropped), "access rule"), listSome(dropped))
		}
	}
}

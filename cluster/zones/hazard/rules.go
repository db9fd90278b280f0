package hazard

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Most rules only grant access, but two kinds also take it away: the rules for queries close their zone
// to all other clients, and --own and --view limit what other rules grant to the same client. This file
// finds the removals and replacements of such rules that widen access.

// findOpenedZones finds the private zones that lose their last rule for queries. Deleted zones count,
// since they can return. A catalog is private without a rule, and a name that has never had a zone has
// nothing to publish.
func (s *Step) findOpenedZones(found *findings) {
	opened := operator.Harm{
		Hazard: operator.Exposure,
		Effect: "no rule for queries remains, so all clients can query",
		Remedy: "add the new rule first",
	}
	openedOnReturn := operator.Harm{
		Hazard: operator.Exposure,
		Effect: "no rule for queries remains, so if it is loaded again, all clients can query the deleted zone",
		Remedy: "leave the rule for the deleted zone (`eider acl remove NUMBER --zone ZONES` removes it from only its other zones)",
	}

	for _, removed := range s.writtenRulesIn(s.Before) {
		if removed.Allow&access.Query == 0 {
			continue
		}

		for _, apex := range removed.Apexes() {
			_, isDeleted := s.After.Tombstone(apex)
			hasRecords := (s.After.hasZone(apex) || isDeleted) && !s.After.isCatalog(apex)
			switch isOpened := hasRecords && s.Before.Rules.IsClosed(apex) && !s.After.Rules.HasQueryRules(apex); {
			case isOpened && s.After.hasZone(apex):
				found.add(opened, apex)
			case isOpened:
				found.add(openedOnReturn, apex)
			}
		}
	}
}

// findLiftedLimits finds the clients that lose --own or --view beside a wider rule.
func (s *Step) findLiftedLimits(found *findings) {
	limits := slices.DeleteFunc(s.writtenRulesIn(s.Before), func(r *access.Rule) bool { return !r.Own && r.View == "" })
	if len(limits) == 0 {
		return
	}

	// A client that the change removes has no access left.
	removed := s.holdersOnlyIn(s.Before, s.After)
	limits = slices.DeleteFunc(limits, func(r *access.Rule) bool { return slices.Contains(removed, holderOf(r)) })

	for _, lifted := range access.LiftedLimits(s.Before, s.After, limits) {
		found.add(liftedLimitHarm(lifted.Removed, lifted.Wider), lifted.Zone)
	}
}

func liftedLimitHarm(removed, wider *record.StoredRule) operator.Harm {
	limit := "their own records"
	if !removed.Own {
		limit = "the view " + removed.View
	}

	harm := operator.Harm{
		Hazard: operator.Exposure,
		Effect: fmt.Sprintf("the clients of rule %d are no longer limited to %s, since rule %d also admits them to",
			removed.ID, limit, wider.ID),
		Remedy: fmt.Sprintf("first remove or narrow rule %d", wider.ID),
	}

	// A rule for addresses is usually that of another client, and must stay.
	if wider.IsForAnyKey() && removed.Key != "" {
		harm.Remedy = fmt.Sprintf("remove the key with all its rules: `%s`", suggest.Command("eider disconnect %v", removed.Key))
	}
	return harm
}

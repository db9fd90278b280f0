package access

import (
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// The state machine lists a deleted zone in Rule.Dormant (store/apply/grants.go). Until that zone
// returns, the rule only restricts the queries of its name.

// IsDormantIn reports whether the grants of the rule for a zone are dormant.
func (r *Rule) IsDormantIn(apex record.Name) bool { return slices.ContainsFunc(r.Dormant, apex.Equal) }

// hasNoEffect reports whether the rule consists only of dormant grants.
func (r *Rule) hasNoEffect() bool { return len(effectiveParts(r)) == 0 }

// effectiveParts returns the rules without dormant grants that have the effect of some rules. It skips
// those that are nil.
func effectiveParts(rules ...*Rule) []*Rule {
	parts := make([]*Rule, 0, len(rules))
	for _, r := range rules {
		if r == nil {
			continue
		}
		if len(r.Dormant) == 0 {
			parts = append(parts, r)
			continue
		}

		if awake := slices.DeleteFunc(slices.Clone(r.Apexes()), r.IsDormantIn); len(awake) > 0 {
			parts = append(parts, new(r.WithZones(awake...)))
		}
		if r.Allow&Query != 0 {
			queries := r.QueryPart().WithZones(r.Dormant...)
			queries.ID = r.ID
			parts = append(parts, &queries)
		}
	}
	return parts
}

// DormantRules returns the rules that have dormant zones, as they are stored. The caller must not modify them.
func (s *Snapshot) DormantRules() []*Rule { return s.dormant }

// withDormantZones returns those of some rules that have dormant zones. It skips rules that are nil.
func withDormantZones(rules []*Rule) []*Rule {
	return slices.DeleteFunc(slices.Clone(rules), func(r *Rule) bool { return r == nil || len(r.Dormant) == 0 })
}

// errDormantInput is returned for a new rule with dormant zones, which would wake with a zone that they were not given for.
var errDormantInput = inMember("dormant", errors.New("only the deletion of a zone makes a rule dormant; omit the member dormant"))

// replacementOf returns r as the replacement of another rule. The zones that stay keep their dormancy.
func (r Rule) replacementOf(previous *Rule) Rule {
	r.Dormant = nil
	if r.Allow != Query {
		r.Dormant = previous.Dormant
	}
	return r.WithZones(r.Apexes()...)
}

// addRule writes a rule to a free slot. If there is none, it replaces a rule without effect, since
// clients that create and delete zones never see those. A rule with a limit stays: the zone could
// return without it.
func addRule(edit *settinglist.Edit, r Rule) (slot int) {
	if !ruleList.IsFull(edit) {
		return ruleList.Add(edit, r)
	}

	for slot, old := range ruleList.All(edit) {
		if old.hasNoEffect() && !old.Own && old.View == "" {
			ruleList.Set(edit, slot, r)
			return slot
		}
	}
	return ruleList.Add(edit, r) // for its error
}

// WithDormantGrants returns the settings of a state below record.DormantGrantsLevel as its upgrade would leave
// them: with dormant grants for its deleted zones. It returns a later state as it is.
func WithDormantGrants(state ZoneState) Reader {
	if record.ClusterLevel(state) >= record.DormantGrantsLevel {
		return state
	}

	edit := ruleList.Edit(state)
	for slot, r := range ruleList.All(state) {
		r.Dormant = slices.DeleteFunc(slices.Clone(r.Apexes()), func(apex record.Name) bool {
			_, isDeleted := state.Tombstone(apex)
			return !isDeleted
		})
		if len(r.Dormant) > 0 && r.Allow != Query {
			ruleList.Set(edit, slot, r)
		}
	}
	return edit
}

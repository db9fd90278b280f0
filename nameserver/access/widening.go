package access

import (
	"reflect"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// ZoneState is a state of the cluster with its zones.
type ZoneState interface {
	Reader
	record.ZoneSettingReader
	FindZone(apex record.Name) (record.Zone, bool)
	Tombstone(apex record.Name) (serial uint32, ok bool)
}

// LiftedLimit is a zone in which a client gets more access from one rule, since another rule with --own
// or --view is removed or replaced.
type LiftedLimit struct {
	Removed, Wider *record.StoredRule
	Zone           record.Name
}

// LiftedLimits returns the effects of removing or replacing some earlier rules. Dormant grants count,
// since their zones can return. A replacement that itself grants more is a grant, and the client of a
// missing key has no access left.
func LiftedLimits(before, after Reader, rules []*Rule) (lifted []LiftedLimit) {
	if len(rules) == 0 {
		return nil
	}

	keys := AlgorithmsIn(after)
	remaining := storedRulesBeside(after, rules)
	for _, r := range rules {
		value := ruleValue(before, r.ID)
		removed, ok := record.DecodeStoredRule(ruleList.Setting(r.ID-1), value)
		if !ok || !removed.HasLimit() || hasLostKey(keys, value) {
			continue
		}

		for i := range remaining {
			wider := &remaining[i]
			zones := zonesWithLiftedLimit(removed, wider, remaining)
			if len(zones) == 0 || isWritten(before, after, wider.ID) {
				continue
			}

			for _, zone := range zones {
				lifted = append(lifted, LiftedLimit{Removed: &removed, Wider: wider, Zone: zone})
			}
		}
	}
	return lifted
}

// zonesWithLiftedLimit is [record.StoredRule.LiftedLimit] for all zones instead of the first one.
func zonesWithLiftedLimit(removed record.StoredRule, wider *record.StoredRule, remaining []record.StoredRule) (zones []record.Name) {
	if removed.LiftedLimit(wider, remaining) == "" {
		return nil
	}

	// Only the rule that names zones can be narrowed to each of them.
	other := *wider
	named := &removed
	if slices.Contains(removed.Zones, EveryZone) {
		named = &other
	}

	for _, zone := range named.Zones {
		named.Zones = []record.Name{zone}
		if lifted := removed.LiftedLimit(&other, remaining); lifted != "" {
			zones = append(zones, lifted)
		}
	}
	return zones
}

// hasLostKey reports whether a stored rule has a key that is missing from a result of [AlgorithmsIn].
func hasLostKey(keys map[string]string, value []byte) bool {
	r, ok := ruleList.Decode(value)
	_, hasKey := keys[r.Key.Lower().String()]
	return ok && r.Key != "" && !hasKey
}

// isWritten reports whether the rule with an ID is new in after, or differs by more than its zones.
func isWritten(before, after Reader, id int) bool {
	was, existed := ruleList.Decode(ruleValue(before, id))
	is, _ := ruleList.Decode(ruleValue(after, id))
	hasNewZone := slices.ContainsFunc(is.Apexes(), func(zone record.Name) bool { return !was.NamesZone(zone) })
	return !existed || hasNewZone || !reflect.DeepEqual(was.WithZones(is.Apexes()...), is)
}

// storedRulesBeside returns the rules of a view that may have a client in common with one of some rules.
// It omits those for other keys, whose decoding would take most of the time of a change.
func storedRulesBeside(view Reader, rules []*Rule) (stored []record.StoredRule) {
	keys := map[record.Name]bool{}
	for _, r := range rules {
		keys[r.Key] = true
	}
	allHaveKeys := !keys[""]

	for slot, value := range ruleList.Values(view) {
		other, isValid := ruleList.DecodeSlot(slot, value)
		isForOtherKey := isValid && other.Key != "" && !keys[other.Key]
		if allHaveKeys && isForOtherKey {
			continue
		}

		if r, ok := record.DecodeStoredRule(ruleList.Setting(slot), value); ok {
			stored = append(stored, r)
		}
	}
	return stored
}

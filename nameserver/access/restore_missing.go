package access

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A restore that is not exact only adds rules, and decides for each zone of a rule.
//
// The *restriction* of a rule is the part that allows queries. The first restriction closes a zone, and
// each further one opens it to more clients. So if a cluster has changed 10.0.0.0/8 to 10.1.0.0/16,
// adding the saved restriction would reverse that change.

// noClients is the restriction for a zone that must stay closed, although no saved restriction is usable.
var noClients = Rule{Prefixes: []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 32)}, Allow: Query}

// zoneRule identifies what a rule allows in one of its zones.
type zoneRule struct {
	zone record.Name
	text string // see textWithoutZones
}

// textWithoutZones returns a text that is the same for rules that differ only in their zones.
func textWithoutZones(r Rule) string {
	text, _ := json.Marshal(r.WithZones(record.Root)) // a rule can always be encoded
	return string(text)
}

// missingRestrictions returns the saved restrictions of those zones that have none. It omits the
// restrictions for missing keys, which a later key of that name would inherit.
func missingRestrictions(current, saved, keys []*slotEntry, zones []record.Name) (missing []*slotEntry) {
	isRestricted := restrictedZones(current)
	wasRestricted := restrictedZones(saved)
	needsRestriction := map[record.Name]bool{}
	for _, zone := range zones {
		if wasRestricted[zone] && !isRestricted[zone] {
			needsRestriction[zone] = true
		}
	}

	for _, e := range saved {
		if !e.restrictsQueries || e.rule == nil {
			continue
		}
		isItsKey := func(key *slotEntry) bool { return key.name.Equal(e.rule.Key) }
		if e.rule.Key != "" && !slices.ContainsFunc(keys, isItsKey) {
			continue
		}

		selected := slices.DeleteFunc(slices.Clone(e.zones), func(zone record.Name) bool { return !needsRestriction[zone] })
		missing = append(missing, entriesFor(e.rule.QueryPart(), selected, e.slot)...)
	}

	return append(missing, closingEntries(saved, missing, func(zone record.Name) bool { return needsRestriction[zone] })...)
}

// missingRules returns the saved rules for the zones that lack them. Zones that keep their restrictions
// get only the other permissions of a rule.
func missingRules(current, saved []*slotEntry) (missing []*slotEntry) {
	exists := map[zoneRule]bool{}
	for _, e := range current {
		if e.rule == nil {
			continue
		}
		text := textWithoutZones(*e.rule)
		for _, zone := range e.zones {
			exists[zoneRule{zone, text}] = true
		}
	}
	lacking := func(r Rule, zones []record.Name) []record.Name {
		text := textWithoutZones(r)
		return slices.DeleteFunc(slices.Clone(zones), func(zone record.Name) bool { return exists[zoneRule{zone, text}] })
	}

	keepsRestrictions := zonesKeepingRestrictions(current, saved)
	for _, e := range saved {
		if e.rule == nil { // a rule that cannot be parsed cannot be divided
			if !slices.ContainsFunc(current, e.hasValueOf) {
				missing = append(missing, e)
			}
			continue
		}

		var whole, withoutQueries []record.Name
		for _, zone := range lacking(*e.rule, e.zones) {
			if e.restrictsQueries && keepsRestrictions[zone] {
				withoutQueries = append(withoutQueries, zone)
			} else {
				whole = append(whole, zone)
			}
		}

		if len(whole) == len(e.zones) {
			missing = append(missing, e)
			continue
		}
		missing = append(missing, entriesFor(*e.rule, whole, e.slot)...)

		rest := *e.rule
		rest.Allow &^= Query
		if rest.Allow != 0 {
			missing = append(missing, entriesFor(rest, lacking(rest, withoutQueries), e.slot)...)
		}
	}
	return missing
}

// zonesKeepingRestrictions returns the zones that get no saved restriction: those with a restriction
// that the backup lacks, and those that the saved ones would open to all clients.
func zonesKeepingRestrictions(current, saved []*slotEntry) map[record.Name]bool {
	zones := map[record.Name]bool{}
	savedRestrictions := restrictionsIn(saved)
	placeholder := textWithoutZones(noClients)
	for r := range restrictionsIn(current) {
		if !savedRestrictions[r] && r.text != placeholder {
			zones[r.zone] = true
		}
	}

	for _, zone := range openedZones(current, saved) {
		zones[zone] = true
	}
	return zones
}

// restrictionsIn returns the restrictions of the rules that can be parsed.
func restrictionsIn(entries []*slotEntry) map[zoneRule]bool {
	restrictions := map[zoneRule]bool{}
	for _, e := range entries {
		if !e.restrictsQueries || e.rule == nil {
			continue
		}
		text := textWithoutZones(e.rule.QueryPart())
		for _, zone := range e.zones {
			restrictions[zoneRule{zone, text}] = true
		}
	}
	return restrictions
}

// OpenedZones returns the zones that all IPv4 or all IPv6 clients may query in after, but not in before.
func OpenedZones(before, after Reader) []record.Name {
	return openedZones(readRuleEntries(before), readRuleEntries(after))
}

func openedZones(before, after []*slotEntry) (zones []record.Name) {
	restrictedBefore := restrictionsOfEntries(before)
	restrictedAfter := restrictionsOfEntries(after)
	for _, zone := range slices.Sorted(maps.Keys(restrictedZones(before))) {
		isOpened := func(family netip.Prefix) bool {
			clients := []netip.Prefix{family}
			return restrictedAfter.OpenTo(clients, zone.Key()) && !restrictedBefore.OpenTo(clients, zone.Key())
		}
		if zone != "" && slices.ContainsFunc(allAddresses, isOpened) {
			zones = append(zones, zone)
		}
	}
	return zones
}

func restrictionsOfEntries(entries []*slotEntry) *QueryRestrictions {
	var rules []*Rule
	for i, e := range entries {
		if e.restrictsQueries {
			rules = append(rules, decodeEffectiveRule(i, e.value))
		}
	}
	return newSnapshot(rules).QueryRestrictions(nil)
}

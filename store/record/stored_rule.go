package record

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
)

// Rules add up: any one of them admits a client. But a rule with --own or --view also limits what other
// rules grant to its client, so its removal can widen access. For example, of
//
//	1  --zone example.org --key dhcp --allow update --own
//	2  --zone '*'         --key dhcp --allow update
//
// rule 2 alone lets the key delete all records of example.org. This file finds such pairs. The state
// machine uses it, so a change of its results needs a new feature level.

// everyZone is the zone of a rule that applies to all zones.
const everyZone Name = "\x01*\x00"

// StoredRule has the members of an access rule that decide which clients and zones it concerns.
// Package nameserver/access defines their meaning.
type StoredRule struct {
	ID      int
	Zones   []Name // in lower case
	Dormant []Name // those of Zones whose grants are dormant
	ruleMembers
}

type ruleMembers struct {
	ruleIdentity
	Prefixes     []netip.Prefix
	ExceptKeys   []string `json:"except_keys"`
	Allow        []string
	Owner, View  string
	TLS          bool
	Own, Members bool
}

// ruleIdentity has at most one field. It is zero for a rule with only prefixes.
type ruleIdentity struct {
	Key, Token, Group, Principal, Realm string
	User                                string `json:"person"`
}

// DecodeStoredRule decodes the value of a setting for which IsRuleSetting is true.
func DecodeStoredRule(id Setting, value []byte) (rule StoredRule, ok bool) {
	var members struct {
		Zone           string
		Zones, Dormant []string
		ruleMembers
	}
	if json.Unmarshal(value, &members) != nil {
		return rule, false
	}
	if len(members.Zones) == 0 {
		members.Zones = []string{members.Zone}
	}

	zones, zonesAreValid := parseLowerNames(members.Zones)
	dormant, dormantAreValid := parseLowerNames(members.Dormant)
	rule = StoredRule{ID: int(id-SettingRules) + 1, Zones: zones, Dormant: dormant, ruleMembers: members.ruleMembers}
	return rule, zonesAreValid && dormantAreValid
}

func parseLowerNames(texts []string) (names []Name, ok bool) {
	for _, text := range texts {
		name, err := ParseName(text)
		if err != nil {
			return nil, false
		}
		names = append(names, name.Lower())
	}
	return names, true
}

// Allows reports whether the rule lists an operation.
func (r *StoredRule) Allows(operation string) bool { return slices.Contains(r.Allow, operation) }

// HasLimit reports whether the rule limits what other rules grant.
func (r *StoredRule) HasLimit() bool { return r.Own || r.View != "" }

// LiftedLimit returns a zone in which another rule grants more to the clients of r if r is removed from
// all its zones. remaining has all rules after that removal. The result is empty if there is no such zone.
func (r *StoredRule) LiftedLimit(other *StoredRule, remaining []StoredRule) Name {
	if !r.limits(other) {
		return ""
	}

	for _, zone := range r.commonZones(other) {
		if !slices.ContainsFunc(remaining, func(kept StoredRule) bool { return kept.hasLimitOf(r, zone) }) {
			return zone
		}
	}
	return ""
}

// commonZones returns the zones to which both rules may apply.
func (r *StoredRule) commonZones(other *StoredRule) []Name {
	switch {
	case other.Members || slices.Contains(other.Zones, everyZone):
		return r.Zones
	case slices.Contains(r.Zones, everyZone):
		return other.Zones
	}
	return slices.DeleteFunc(slices.Clone(r.Zones), func(zone Name) bool { return !slices.Contains(other.Zones, zone) })
}

// limits reports whether r takes something from a client of the other rule, in a zone of both.
func (r *StoredRule) limits(other *StoredRule) bool {
	bothAllow := func(operation string) bool { return r.Allows(operation) && other.Allows(operation) }

	switch {
	case !r.HasLimit() || !r.mayShareIdentity(other):
		return false
	case r.Own && other.IsForAnyKey():
		return bothAllow("update")
	case r.Own:
		return !other.Own && (other.Allows("update") || other.Allows("transfer"))
	case r.IsForAnyKey() && len(other.Prefixes) == 0: // its key has the other rule from any further address
		return false
	}

	hasOtherRecords := other.View != r.View && !other.Own
	return hasOtherRecords && (bothAllow("update") || bothAllow("transfer")) && r.mayShareAddress(other)
}

// IsForAnyKey reports whether the rule has only prefixes.
func (r *StoredRule) IsForAnyKey() bool { return r.ruleIdentity == ruleIdentity{} }

func (r *StoredRule) isForKerberos() bool { return r.Principal != "" || r.Realm != "" }

// mayShareIdentity reports whether one key, token, user or principal can match both rules.
func (r *StoredRule) mayShareIdentity(other *StoredRule) bool {
	return r.ruleIdentity == other.ruleIdentity || r.mayInclude(other) || other.mayInclude(r)
}

// mayInclude reports whether r is for many identities, of which the other rule may name one.
func (r *StoredRule) mayInclude(other *StoredRule) bool {
	switch {
	case r.IsForAnyKey():
		return other.isForKerberos() || (other.Key != "" && !slices.Contains(r.ExceptKeys, other.Key))
	case r.Token == "*":
		return other.Token != ""
	case r.Group != "":
		return other.User != "" || other.Group != ""
	case r.Realm != "":
		return other.Principal != ""
	}
	return r.isPattern() && other.Principal != ""
}

// isPattern reports whether the rule is for several principals.
func (r *StoredRule) isPattern() bool { return strings.Contains(r.Principal, "*") }

func (r *StoredRule) mayShareAddress(other *StoredRule) bool {
	overlaps := func(p netip.Prefix) bool { return slices.ContainsFunc(other.Prefixes, p.Overlaps) }
	return len(r.Prefixes) == 0 || len(other.Prefixes) == 0 || slices.ContainsFunc(r.Prefixes, overlaps)
}

// hasLimitOf reports whether r limits all clients of a removed rule in the same way, in one of its zones.
func (r *StoredRule) hasLimitOf(removed *StoredRule, zone Name) bool {
	if r.ruleIdentity != removed.ruleIdentity || r.Own != removed.Own || r.View != removed.View {
		return false
	}

	// A rule for all zones that has a name applies only to the zones with that name.
	hasSameNames := r.Owner == "any" || (r.Owner == removed.Owner && slices.Contains(removed.Zones, everyZone))
	appliesToZone := (zone != everyZone && slices.Contains(r.Zones, zone)) || (slices.Contains(r.Zones, everyZone) && hasSameNames)
	if !appliesToZone || r.Own { // --own applies to every address, transport and operation
		return appliesToZone
	}

	hasSameAddresses := len(r.Prefixes) == 0 || (len(removed.Prefixes) > 0 && containsAll(r.Prefixes, removed.Prefixes))
	hasSameClients := hasSameAddresses && containsAll(removed.ExceptKeys, r.ExceptKeys) && (removed.TLS || !r.TLS)
	return hasSameClients && containsAll(r.Allow, removed.Allow)
}

func containsAll[T comparable](list, wanted []T) bool {
	return !slices.ContainsFunc(wanted, func(element T) bool { return !slices.Contains(list, element) })
}

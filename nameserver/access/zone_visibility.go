package access

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Generated records copy data from one zone to another. The functions in this file decide whether
// that reveals the data to clients that could not get it from its own zone.

// allAddresses contains all IPv4 and IPv6 addresses.
var allAddresses = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// OpenTo reports whether all clients in the given networks may query the zone with this apex key.
// Without networks, it checks all clients.
func (q *QueryRestrictions) OpenTo(from []netip.Prefix, apexKey []byte) bool {
	if q == nil {
		return true
	}
	rules, isRestricted := q.zones[string(apexKey)]
	return !isRestricted || admitAll(&Rule{Prefixes: from}, rules)
}

// OpenToAllOf reports whether all clients of the first zone, including its secondaries, may read
// the second. Both arguments are apex keys.
func (q *QueryRestrictions) OpenToAllOf(zone, apexKey []byte) bool {
	if q.OpenTo(nil, apexKey) {
		return true
	}
	apex, _ := record.NameFromKey(zone)
	return q.OpenToAudience(record.Audience{Zone: apex}, nil, apexKey)
}

// OpenToAudience reports whether all clients that get the records of an audience, by queries or by
// transfers, may read the zone with this apex key. viewPrefixes are the networks of the audience's
// view; nil if any client may be in it.
func (q *QueryRestrictions) OpenToAudience(a record.Audience, viewPrefixes []netip.Prefix, apexKey []byte) bool {
	if q.OpenTo(nil, apexKey) || (a.Zone != "" && string(a.Zone.Key()) == string(apexKey)) {
		return true
	}
	return (q.OpenTo(viewPrefixes, apexKey) || q.openToQueryClients(a.Zone, apexKey)) && q.openToSecondaries(a, apexKey)
}

// openToQueryClients reports whether a zone is restricted to clients that may also query the zone
// with this apex key.
func (q *QueryRestrictions) openToQueryClients(zone record.Name, apexKey []byte) bool {
	if zone == "" {
		return false
	}
	rules, isRestricted := q.zones[string(zone.Key())]
	return isRestricted && !slices.ContainsFunc(rules.list(), func(r *Rule) bool { return !admitAll(r, q.zones[string(apexKey)]) })
}

// openToSecondaries reports whether all clients whose transfers contain the records of an audience
// may query or transfer the zone with this apex key.
func (q *QueryRestrictions) openToSecondaries(a record.Audience, apexKey []byte) bool {
	source, _ := record.NameFromKey(apexKey)
	secondaries := q.transferRules(a.Zone)
	if len(secondaries) == 0 {
		return true
	}
	queries := q.zones[string(apexKey)]
	transfers := newRuleSet(q.transferRules(source), func(*Rule) bool { return true })
	for _, r := range secondaries {
		allowed := []*ruleSet{queries, transfers}
		if a.View != "" && r.View != a.View {
			continue
		}
		if q.rules.Writer(Client{Key: r.Key}, source).Limited {
			allowed = allowed[:1]
		}
		if !admitAll(r, allowed...) {
			return false
		}
	}
	return true
}

// transferRules returns the rules that allow transfers of all records of a zone, or of any zone if
// zone is empty. Generated records belong to no key, so rules with Own do not reveal them.
func (q *QueryRestrictions) transferRules(zone record.Name) (out []*Rule) {
	s := q.rules
	rules := s.list
	if zone != "" {
		rules = append(s.rulesOf(zone), s.memberRules(q.settings, zone)...)
	}
	for _, r := range rules {
		if r.Allow&Transfer == 0 || r.Own {
			continue
		}
		if zone == "" || (r.appliesToZone(zone) && !s.Writer(Client{Key: r.Key}, zone).Limited) {
			out = append(out, r)
		}
	}
	return out
}

// admitAll reports whether the rules of sets allow queries or transfers to every client that matches
// the rule clients.
func admitAll(clients *Rule, sets ...*ruleSet) bool {
	from := clients.Prefixes
	if len(from) == 0 {
		from = allAddresses
	}
	for _, network := range from {
		first := Client{From: network.Addr(), Key: clients.Key, TLS: clients.TLS}
		contains := func(p netip.Prefix) bool { return p.Bits() <= network.Bits() && p.Contains(network.Addr()) }
		admits := func(r *Rule) bool {
			return r.allowsClient(first, Query|Transfer) && (len(r.Prefixes) == 0 || slices.ContainsFunc(r.Prefixes, contains))
		}
		if !slices.ContainsFunc(sets, func(s *ruleSet) bool { return s.any(&first, admits) }) {
			return false
		}
	}
	return true
}

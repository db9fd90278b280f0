package access

import (
	"net/netip"
	"slices"
)

// allAddresses contains all IPv4 and IPv6 addresses.
var allAddresses = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// OpenTo reports whether all clients in the given networks may query the zone with this apex key.
// Without networks, it checks all clients.
func (g *Guards) OpenTo(from []netip.Prefix, apexKey []byte) bool {
	if len(from) == 0 {
		from = allAddresses
	}
	return g == nil || g.admitsAll(&Rule{Allow: Query, Prefixes: from}, apexKey)
}

// OpenToAllOf reports whether all clients that may query the first zone may also query the second.
// Both arguments are apex keys.
func (g *Guards) OpenToAllOf(zone, apexKey []byte) bool {
	if g == nil || string(zone) == string(apexKey) {
		return true
	}
	rules, guarded := g.zones[string(zone)]
	if !guarded {
		return g.OpenTo(nil, apexKey)
	}
	return !slices.ContainsFunc(rules, func(r Rule) bool { return r.Allow&(Query|Transfer) != 0 && !g.admitsAll(&r, apexKey) })
}

// admitsAll reports whether every client that matches a rule may query the zone.
func (g *Guards) admitsAll(clients *Rule, apexKey []byte) bool {
	rules, guarded := g.zones[string(apexKey)]
	if !guarded {
		return true
	}
	from := clients.Prefixes
	if len(from) == 0 {
		from = allAddresses
	}
	return !slices.ContainsFunc(from, func(p netip.Prefix) bool { // no rule covers all of p
		return !slices.ContainsFunc(rules, func(r Rule) bool {
			return r.Allow&(Query|Transfer) != 0 && !r.OverHTTP() && (r.Key == "" || r.Key == clients.Key) && (!r.TLS || clients.TLS) &&
				(len(r.Prefixes) == 0 || slices.ContainsFunc(r.Prefixes, func(q netip.Prefix) bool { return q.Bits() <= p.Bits() && q.Contains(p.Addr()) }))
		})
	})
}

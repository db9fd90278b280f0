package plan

import (
	"fmt"
	"maps"
	"slices"

	"go4.org/netipx"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// A merged zone has one set of rules for queries, and each client gets the version of its view. So a client
// may query the zone only if the version of its own view admits it. With a key, it may be in another view.

// queryClients has the addresses that may query a zone: without a key at the empty name, and with each
// key for which they differ.
type queryClients map[record.Name]*netipx.IPSet

// queryRules returns the rules for queries of the merged zone z, or nil if all clients may query it.
func (m *merger) queryRules(z *Zone, list []viewZone) []access.Rule {
	if slices.ContainsFunc(list, func(version viewZone) bool { return !slices.ContainsFunc(version.Rules, isQueryRule) }) {
		return nil
	}

	var served []viewZone
	for _, version := range list {
		isLost := !sameContent(list[0].Zone, version.Zone) && !canDiffer(list[0], version)
		if !isLost || m.isPublic(list[0]) {
			served = append(served, version)
		}
	}

	resolving := m.resolvingViews(list)
	clients := m.cachedQueryClients(served, resolving)
	clients = m.withoutNeedlessExceptions(z, list[0], clients)

	// Clients of other views are answered from the parent zone.
	isHidden := len(list) < m.configured
	if isHidden && slices.ContainsFunc(list, func(version viewZone) bool { return m.deniesAnyClient(version) }) {
		m.p.ZoneRemark(list[0].Zone, access.Query, Remark{
			Code: "zone_hidden",
			What: "clients that may not query a zone get the response of a parent zone, if there is one, instead of REFUSED",
		})
	}

	id := fmt.Sprint(isHidden)
	for _, key := range slices.Sorted(maps.Keys(clients)) {
		id += fmt.Sprintf(" %q %p", key, clients[key])
	}
	if _, ok := m.queryRuleCache[id]; !ok {
		m.queryRuleCache[id] = clients.rules(isHidden)
	}
	return m.queryRuleCache[id]
}

func isQueryRule(r access.Rule) bool { return r.Allow == access.Query }

// resolvingViews returns the views that lack a public zone, and whose clients have had it resolved.
func (m *merger) resolvingViews(list []viewZone) (views []int) {
	for i, v := range m.views {
		hasZone := slices.ContainsFunc(list, func(z viewZone) bool { return z.view == i })
		if !hasZone && v.Resolves && m.isPublic(list[0]) {
			views = append(views, i)
			m.p.ZoneRemark(list[0].Zone, access.Query, Remark{
				Code: "open_to_resolvers",
				What: fmt.Sprintf("clients of view %q may query the public zones that they had to resolve", v.Name),
			})
		}
	}
	return views
}

// cachedQueryClients returns the clients that some versions admit, and all clients of the resolving views.
// The caller must not modify the result.
func (m *merger) cachedQueryClients(versions []viewZone, resolving []int) queryClients {
	id := fmt.Sprint(resolving)
	for _, z := range versions {
		id += fmt.Sprint(z.view, queryRulesOf(z.Zone))
	}
	if clients, ok := m.queryClientCache[id]; ok {
		return clients
	}

	keys := append(m.selectingKeys(), "")
	for _, z := range versions {
		for _, r := range queryRulesOf(z.Zone) {
			keys = append(append(keys, r.Key), r.ExceptKeys...)
		}
	}
	slices.Sort(keys)

	clients := queryClients{}
	for _, key := range slices.Compact(keys) { // the empty name is first
		from := m.clientsOfViews(key, resolving)
		for _, z := range versions {
			from = union(from, Intersect(admittedSources(z.Rules, key), m.views[z.view].clientsWith(key)))
		}
		if key == "" || !from.Equal(clients[""]) {
			clients[key] = from
		}
	}
	m.queryClientCache[id] = clients
	return clients
}

func queryRulesOf(z *Zone) []access.Rule {
	return slices.DeleteFunc(slices.Clone(z.Rules), func(r access.Rule) bool { return !isQueryRule(r) })
}

// admittedSources returns the addresses from which the rules for queries admit a key, which may be empty.
func admittedSources(rules []access.Rule, key record.Name) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, r := range rules {
		matchesKey := (r.Key == "" || r.Key == key) && !slices.Contains(r.ExceptKeys, key)
		if isQueryRule(r) && matchesKey && !deniesQueries(r) {
			b.AddSet(sourcesOf(r))
		}
	}
	return buildSet(&b)
}

// withoutNeedlessExceptions lets a key query a zone wherever unsigned queries may, if it gets the same
// public records there. It does so, too, for the keys that no view names, which must add no view's records.
func (m *merger) withoutNeedlessExceptions(z *Zone, first viewZone, clients queryClients) queryClients {
	unsigned := clients[""]
	isPublic := len(z.InViews) == 0 && m.isPublic(first)
	out := maps.Clone(clients)

	for key, signed := range clients {
		isUnassigned := slices.Contains(m.unassignedKeys, key)
		switch {
		case isUnassigned && len(z.InViews) > 0:
			delete(out, key)
		case contains(signed, unsigned):
		case isUnassigned || isPublic:
			out[key] = m.cachedUnion(unsigned, signed)
		}
	}

	if !maps.Equal(out, clients) {
		m.p.ZoneRemark(first.Zone, access.Query, KeyIgnoredRemark())
	}
	return out
}

// cachedUnion returns the same pointer for the same arguments, so that zones can share their rules.
func (m *merger) cachedUnion(a, b *netipx.IPSet) *netipx.IPSet {
	id := [2]*netipx.IPSet{a, b}
	if m.unionCache[id] == nil {
		m.unionCache[id] = union(a, b)
	}
	return m.unionCache[id]
}

// KeyIgnoredRemark returns the remark for a zone in which a signed query counts as an unsigned one.
func KeyIgnoredRemark() Remark {
	return Remark{Code: "view_by_key", What: "some signed queries get the response to an unsigned one from their address"}
}

// rules returns the rules that admit exactly these clients, or nil if that is everyone.
func (c queryClients) rules(isHidden bool) []access.Rule {
	unsigned := c[""]
	forAddresses := access.Rule{Allow: access.Query}
	var forKeys []access.Rule
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if !contains(c[key], unsigned) {
			forAddresses.ExceptKeys = append(forAddresses.ExceptKeys, key)
		}
		if !c[key].Equal(unsigned) {
			forKeys = append(forKeys, rulesForSet(c[key], key, access.Query)...)
		}
	}
	if unsigned.Equal(AllAddresses) && len(forAddresses.ExceptKeys) == 0 {
		return nil
	}

	rules := append(withPrefixes(forAddresses, unsigned), forKeys...)
	if len(rules) == 0 {
		rules = []access.Rule{DenyQueries()}
	}
	for i := range rules {
		rules[i].Hidden = isHidden
	}
	return rules
}

// isPublic reports whether a zone is in the default view, and all clients of that view may query it. Its
// records are then no secret to the clients of other views.
func (m *merger) isPublic(z viewZone) bool {
	return z.view == m.defaultView && !m.deniesClients(z, "")
}

// deniesClients reports whether a version refuses queries that select its view with a key, which may be empty.
func (m *merger) deniesClients(z viewZone, key record.Name) bool {
	return slices.ContainsFunc(z.Rules, isQueryRule) && !contains(admittedSources(z.Rules, key), m.views[z.view].clientsWith(key))
}

// deniesAnyClient is deniesClients for all keys that the view distinguishes, and for none.
func (m *merger) deniesAnyClient(z viewZone) bool {
	keys := append(slices.Collect(maps.Keys(m.views[z.view].ClientsByKey)), "")
	return slices.ContainsFunc(keys, func(key record.Name) bool { return m.deniesClients(z, key) })
}

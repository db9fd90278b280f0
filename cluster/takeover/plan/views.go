package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// View is the plan for one view of a configuration.
type View struct {
	*Plan // its rules allow only clients of the view
	At    Location
	Name  string
	// Clients are the addresses that select the view. They are disjoint from those of other views.
	Clients *netipx.IPSet
	Places  // for clients whose address selects no view
	// Resolves means that the old server resolves other names for these clients.
	Resolves bool
}

// Places lists countries and continents, as in record.ClientView.
type Places struct{ Countries, Continents []string }

// RestrictToClients limits the access rules of all zones to the clients of the view. It is for
// readers that build the rules without regard to views.
func (v *View) RestrictToClients() {
	for i := range v.Zones {
		z := &v.Zones[i]
		var rules []access.Rule
		hasQueryRule := false
		for _, r := range z.Rules {
			hasQueryRule = hasQueryRule || r.Allow == access.Query
			if deniesQueries(r) {
				rules = append(rules, r)
				continue
			}
			rules = append(rules, withPrefixes(r, Intersect(v.Clients, sourcesOf(r)))...)
		}
		if !hasQueryRule {
			rules = append(rules, rulesForSet(v.Clients, "", access.Query)...)
		}
		z.Rules = rules
	}
}

func deniesQueries(r access.Rule) bool { return fmt.Sprint(r) == fmt.Sprint(DenyQueries()) }

// InView is the version of a zone in one view.
type InView struct {
	View string // name in the cluster
	Zone *Zone
}

// Merge adds the plans of all views to p. The view with the most clients becomes the default; the
// versions of zones in other views go to Zone.InViews.
func (p *Plan) Merge(views []View) error {
	m := merger{p: p, views: views, names: make([]string, len(views)), queryRuleCache: map[string][]access.Rule{}, reported: map[int]bool{}}
	for i := range views {
		if i == 0 || compareSize(views[i].Clients, views[m.defaultView].Clients) >= 0 {
			m.defaultView = i
		}
	}

	if err := m.assignClients(); err != nil {
		return err
	}
	m.mergeKeys()

	for i := range views {
		p.RequireLevel(views[i].Level, views[i].LevelFor)
		for _, r := range views[i].Remarks {
			if !slices.Contains(p.Remarks, r) && !slices.ContainsFunc(p.Keys, func(k Key) bool { return r == RefusedKeyRemark(k.Name) }) {
				p.Remarks = append(p.Remarks, r)
			}
		}
	}

	p.Listens = views[0].Listens
	p.AcceptsKerberos = views[0].AcceptsKerberos // global, so equal in all views
	p.Keytab = views[0].Keytab
	if err := m.mergeZones(); err != nil {
		return err
	}

	if n := len(p.Views); n > record.MaxViews {
		return fmt.Errorf("found %d views, but the limit is %d; import some into separate clusters with --view NAME", n, record.MaxViews)
	}
	return nil
}

// RefusedKeyRemark returns the remark for a key removed by RefuseKey.
func RefusedKeyRemark(key record.Name) Remark {
	return Remark{
		At:   Location{File: "named.conf"},
		What: fmt.Sprintf("key %s grants no access and is not created; requests signed with it are still refused", key),
	}
}

// merger holds the state of Merge.
type merger struct {
	p              *Plan
	views          []View
	names          []string // view names in the cluster; empty for the default view, unless it needs one
	defaultView    int      // index of the view with the most clients
	queryRuleCache map[string][]access.Rule
	reported       map[int]bool // views for which reportMissing has added a remark
}

// assignClients sets Plan.Views.
func (m *merger) assignClients() error {
	var sets []*netipx.IPSet
	viewOf := []int{m.defaultView}
	for i := range m.views {
		if i != m.defaultView {
			sets = append(sets, m.views[i].Clients)
			viewOf = append(viewOf, i)
		}
	}
	tooMany := func(v *View, n int) error {
		return fmt.Errorf("%s: view %q needs %d prefixes, but the limit is %d; "+
			"use larger networks, or import each view into its own cluster with --view NAME",
			v.At, v.Name, n, record.MaxViewPrefixes)
	}
	for k, set := range sets {
		if n := len(set.Prefixes()); n > maxSetPrefixes {
			return tooMany(&m.views[viewOf[k+1]], n)
		}
	}
	for k, prefixes := range minimalPrefixes(sets) {
		v := &m.views[viewOf[k]]
		switch n := len(prefixes); {
		case n > record.MaxViewPrefixes:
			return tooMany(v, n)
		case k == 0 && n == 0:
			continue
		}
		name := viewName(v.Name, m.names)
		if name != v.Name {
			m.p.Difference(v.At, "", "view %q is renamed to %s", v.Name, name)
		}
		view := record.ClientView{Name: name, Prefixes: prefixes, Countries: v.Countries, Continents: v.Continents}
		m.p.Views = append(m.p.Views, view)
		if view.HasLocations() {
			m.p.Difference(v.At, "`eider view geoip FILE.mmdb`, with the file from `geoip-directory`",
				"view %q matches clients by country, so the cluster needs a GeoIP database", v.Name)
		}
		switch {
		case k == 0:
			m.p.Difference(v.At, "",
				"clients of view %q inside networks of other views are assigned to the empty view %s and get the default records",
				v.Name, name)
		case len(prefixes) == 0 && !view.HasLocations():
			m.p.NotImported(v.At, "`"+suggest.Command("eider view set %v PREFIX", name)+"`, to add clients",
				"no address selects view %q; its records are imported, but no client sees them", v.Name)
		}
		m.names[viewOf[k]] = name
	}
	return nil
}

// viewName converts text to a valid view name that is not in taken.
func viewName(text string, taken []string) string {
	name := strings.Trim(strings.Map(func(r rune) rune {
		isLetter := r >= 'a' && r <= 'z'
		isDigit := r >= '0' && r <= '9'
		if isLetter || isDigit || r == '_' {
			return r
		}
		return '-'
	}, strings.ToLower(text)), "-_")

	name = cmp.Or(strings.TrimRight(name[:min(len(name), record.MaxViewName-3)], "-_"), "view")
	for candidate, i := name, 2; ; i++ {
		if !slices.Contains(taken, candidate) {
			return candidate
		}
		candidate = fmt.Sprintf("%s-%d", name, i)
	}
}

// mergeKeys adds the TSIG keys that grant access in any view.
func (m *merger) mergeKeys() {
	for i := range m.views {
		for _, k := range m.views[i].Keys {
			m.p.AddKey(k.At, k.Name.String(), k.Algorithm, k.Secret)
			if !slices.ContainsFunc(m.p.Keys, func(kept Key) bool { return kept.Name == k.Name && kept.Secret == k.Secret }) {
				m.views[i].dropRulesOf(k.Name)
			}
		}
	}
	for i := range m.views {
		for _, key := range m.views[i].Refused {
			if !slices.Contains(m.p.Refused, key) && !slices.ContainsFunc(m.p.Keys, func(k Key) bool { return k.Name == key }) {
				m.p.Refused = append(m.p.Refused, key)
			}
		}
	}
}

// dropRulesOf removes the rules of a key whose name another view has taken for a different secret. They
// would grant access to the clients of that view.
func (v *View) dropRulesOf(key record.Name) {
	for i := range v.Zones {
		var kept []access.Rule
		for _, r := range v.Zones[i].Rules {
			switch {
			case r.Key != key:
				kept = append(kept, r)
			case r.Allow == access.Query: // without any rule for queries, the zone would be public
				kept = append(kept, DenyQueries())
			}
		}
		v.Zones[i].Rules = kept
	}
}

// viewZone is a zone and the index of its view.
type viewZone struct {
	view int
	*Zone
}

// mergeZones merges zones of the same name, ordered by the size of their views.
func (m *merger) mergeZones() error {
	order := []int{m.defaultView}
	for i := range m.views {
		if i != m.defaultView {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order[1:], func(a, b int) int { return compareSize(m.views[b].Clients, m.views[a].Clients) })

	all := make(map[record.Name][]viewZone)
	var names []record.Name
	for _, i := range order {
		for k := range m.views[i].Zones {
			z := &m.views[i].Zones[k]
			apex := z.Apex.Lower()
			if all[apex] == nil {
				names = append(names, apex)
			}
			all[apex] = append(all[apex], viewZone{i, z})
		}
	}

	for _, apex := range names {
		if m.skipIfSigningIsLost(all[apex]) {
			continue
		}
		if err := m.p.Add(m.mergeZone(all[apex])); err != nil {
			return err
		}
	}
	return nil
}

// skipIfSigningIsLost skips a zone that is signed in some view, but not in the one that provides the
// default records, and reports whether it did. Validating clients would reject the merged zone.
func (m *merger) skipIfSigningIsLost(list []viewZone) bool {
	at := slices.IndexFunc(list, func(z viewZone) bool { return z.Keys != nil })
	if at <= 0 {
		return false
	}

	signed := list[at]
	name := m.views[signed.view].Name
	m.p.SkipZone(signed.At, signed.Apex.String(),
		"repeat the import with --unsigned, if no client validates it; or `--view "+suggest.Word(name)+"` into a separate cluster",
		"it is signed in view %q, but not in view %q, so all clients would get it unsigned", name, m.views[list[0].view].Name)
	return true
}

// mergeZone merges the versions of a zone. The first provides the default records.
func (m *merger) mergeZone(list []viewZone) Zone {
	first := list[0]
	z := *first.Zone
	rules := slices.Clone(z.Rules)

	for _, other := range list[1:] {
		z.Closed &= other.Closed // the rules of each version already exclude its closed operations
		switch {
		case sameContent(first.Zone, other.Zone):
			rules = append(rules, other.Rules...)
			z.Settings = m.p.mergeNotify(other.At, z.Settings, other.Settings)
			continue
		case z.Secondary() || other.Secondary():
			if !m.mirrorsOwnServer(other.Zone) {
				z.LostClients = union(cmp.Or(z.LostClients, &netipx.IPSet{}), m.views[other.view].possibleClients())
			}
			m.reportLostVersion(first, other)
		default:
			z.InViews = append(z.InViews, InView{m.names[other.view], other.Zone})
			for _, r := range other.Rules {
				if r.Allow == access.Transfer {
					r.View = m.names[other.view]
					rules = append(rules, r)
				}
			}
			z.Settings = m.p.mergeNotify(other.At, z.Settings, other.Settings)
			m.reportLostKeys(first, other)
		}

		if slices.ContainsFunc(other.Rules, func(r access.Rule) bool { return r.Allow&access.Update != 0 }) {
			m.p.NotImported(other.At, "`"+suggest.Command("eider record set NAME@%v", m.names[other.view])+"`, or the HTTP API",
				"dynamic updates in view %q: an UPDATE in Eider changes the default records", m.views[other.view].Name)
		}
	}
	m.reportMissing(list)

	rules = slices.DeleteFunc(rules, func(r access.Rule) bool { return r.Allow == access.Query })
	if len(list) > 1 {
		rules = mergePrefixes(rules)
		m.selectDefaultByKey(first.view, rules)
	}
	z.Rules = append(rules, m.queryRules(list)...)
	return z
}

// mirrorsOwnServer reports whether a zone is a secondary of the old server itself, and so a copy of another view.
func (m *merger) mirrorsOwnServer(z *Zone) bool {
	isOtherServer := func(p secondary.Primary) bool { return !slices.Contains(m.p.Listens, p.Addr) }
	for _, setting := range z.Settings {
		if text, ok := strings.CutPrefix(setting, "primaries="); ok {
			primaries, err := secondary.ParsePrimaries(text)
			return err == nil && !slices.ContainsFunc(primaries, isOtherServer)
		}
	}
	return false
}

// possibleClients returns the addresses from which the old server may select the view.
func (v *View) possibleClients() *netipx.IPSet {
	if len(v.Clients.Ranges()) == 0 || len(v.Countries)+len(v.Continents) > 0 { // more than the address selects it
		return AllAddresses
	}
	return v.Clients
}

// selectDefaultByKey adds a view to the rules whose key transfers the default records from an address in
// another view. Otherwise the rule for that address would decide, since it has a view.
func (m *merger) selectDefaultByKey(view int, rules []access.Rule) {
	var b netipx.IPSetBuilder
	for _, r := range rules {
		if r.View != "" && r.Key == "" {
			b.AddSet(sourcesOf(r))
		}
	}
	inOtherViews := buildSet(&b)

	for i, r := range rules {
		transfersDefault := r.Allow == access.Transfer && r.View == ""
		if !transfersDefault || r.Key == "" || !inOtherViews.Overlaps(sourcesOf(r)) {
			continue
		}

		if m.names[view] == "" {
			m.names[view] = viewName(m.views[view].Name, m.names)
			m.p.Views = append(m.p.Views, record.ClientView{Name: m.names[view]})
			m.p.Difference(m.views[view].At, "", "the empty view %s lets a key transfer the default records", m.names[view])
		}
		rules[i].View = m.names[view]
	}
}

// reportLostVersion adds a remark for a version that cannot be merged, since it or the first is secondary.
func (m *merger) reportLostVersion(first, other viewZone) {
	outcome := "are denied"
	if m.isOnInternet(first) {
		outcome = "get"
	}

	m.p.NotImported(other.At, "`--view "+suggest.Word(m.views[other.view].Name)+"` into a separate cluster, "+
		"or a primary zone with records for @"+m.names[other.view]+"; `eider acl add` grants access, also to secondaries",
		"secondary zones cannot differ by view: clients of view %q %s the data of view %q",
		m.views[other.view].Name, outcome, m.views[first.view].Name)
}

// reportLostKeys adds a remark if a further version of a zone is signed. A zone has only one set of keys.
func (m *merger) reportLostKeys(first, other viewZone) {
	if other.Keys == nil {
		return
	}

	name := m.views[other.view].Name
	m.p.Difference(other.At, "`--view "+suggest.Word(name)+"` into a separate cluster, if its clients trust other keys",
		"view %q is signed with the keys of view %q", name, m.views[first.view].Name)
}

// reportMissing adds remarks for a zone that exists only in some views, if views match by country.
// Access rules match addresses only.
func (m *merger) reportMissing(list []viewZone) {
	has := func(i int) bool { return slices.ContainsFunc(list, func(z viewZone) bool { return z.view == i }) }
	if !slices.ContainsFunc(list, func(z viewZone) bool { return !m.views[z.view].isRegional() }) {
		m.p.NotImported(list[0].At, "to serve it to all clients, find its query rule with `eider acl list` and run `eider acl remove`",
			"a zone that was visible only in some countries is denied to all clients")
	}

	for i := range m.views {
		lacksZoneOfDefault := has(m.defaultView) && !has(i)
		if v := &m.views[i]; !m.reported[i] && lacksZoneOfDefault && v.isRegional() {
			m.reported[i] = true
			m.p.Difference(v.At, "", "clients of view %q also see zones of the default view that their view did not have", v.Name)
		}
	}
}

// isRegional reports whether the view matches clients only by country or continent.
func (v *View) isRegional() bool {
	return len(v.Countries)+len(v.Continents) > 0 && len(v.Clients.Prefixes()) == 0
}

// mergeNotify returns settings with the NOTIFY targets of other added.
func (p *Plan) mergeNotify(at Location, settings, other []string) []string {
	const prefix = "notify="
	isNotify := func(s string) bool { return strings.HasPrefix(s, prefix) }
	i := slices.IndexFunc(settings, isNotify)
	k := slices.IndexFunc(other, isNotify)
	if k < 0 || other[k] == prefix+"off" {
		return settings
	}

	settings = slices.Clone(settings)
	if i < 0 {
		return append(settings, prefix+strings.TrimPrefix(other[k][len(prefix):], "only:"))
	}

	list, only := strings.CutPrefix(settings[i][len(prefix):], "only:")
	if list == "off" {
		list = ""
		only = true
	}

	all := strings.Split(list, ",")
	for _, server := range strings.Split(strings.TrimPrefix(other[k][len(prefix):], "only:"), ",") {
		if !slices.Contains(all, server) {
			all = append(all, server)
		}
	}
	all = slices.DeleteFunc(all, func(s string) bool { return s == "" })

	text := p.JoinTargets(at, all)
	if only {
		text = "only:" + text
	}
	settings[i] = prefix + text
	return settings
}

// sameContent reports whether two zones have the same file or the same primaries.
func sameContent(a, b *Zone) bool {
	if a.Secondary() && b.Secondary() {
		return slices.Equal(a.Settings, b.Settings)
	}
	return a.File == b.File && (a.File != "" || a.At == b.At)
}

// mergePrefixes merges rules that differ only in their prefixes.
func mergePrefixes(rules []access.Rule) (out []access.Rule) {
	from := make(map[string]*netipx.IPSet)
	var order []access.Rule
	for _, r := range rules {
		set := sourcesOf(r)
		r.Prefixes = nil
		id := fmt.Sprint(r)
		if from[id] == nil {
			order = append(order, r)
			from[id] = &netipx.IPSet{}
		}
		from[id] = union(from[id], set)
	}
	for _, r := range order {
		set := from[fmt.Sprint(r)]
		if (r.Key != "" || r.UsesKerberos()) && set.Equal(AllAddresses) {
			out = append(out, r)
			continue
		}
		out = append(out, withPrefixes(r, set)...)
	}
	return out
}

// isPublic reports whether a zone is in the default view, and all clients of that view may query it.
func (m *merger) isPublic(z viewZone) bool {
	if z.view != m.defaultView {
		return false
	}

	var denied netipx.IPSetBuilder
	denied.AddSet(m.views[z.view].Clients)
	for _, r := range z.Rules {
		if r.Allow == access.Query && r.Key == "" {
			denied.RemoveSet(sourcesOf(r))
		}
	}

	rest, err := denied.IPSet()
	return err == nil && len(rest.Ranges()) == 0
}

// isOnInternet reports whether a zone is public in a view that has most of all addresses. Its records are
// then no secret to the clients of other views.
func (m *merger) isOnInternet(z viewZone) bool {
	half := Addresses(netip.MustParsePrefix("0.0.0.0/1"))
	return m.isPublic(z) && compareSize(m.views[z.view].Clients, half) > 0
}

// withoutExposure limits a query rule of a version, so that its clients get no private records of the first one.
func (m *merger) withoutExposure(r access.Rule, first, z viewZone) []access.Rule {
	switch {
	case deniesQueries(r), sameContent(first.Zone, z.Zone), m.isOnInternet(first):
		return []access.Rule{r}
	case first.Secondary() || z.Secondary():
		return nil
	}

	// A key does not select the view of a query.
	return withPrefixes(r, Intersect(sourcesOf(r), m.views[z.view].Clients))
}

// queryRules returns rules that allow the clients of any version of a zone to query it, or nil if
// all clients may.
func (m *merger) queryRules(list []viewZone) []access.Rule {
	var all []access.Rule
	has := make([]bool, len(m.views))
	for _, z := range list {
		has[z.view] = true
		isRestricted := false
		for _, r := range z.Rules {
			if r.Allow == access.Query {
				isRestricted = true
				all = append(all, m.withoutExposure(r, list[0], z)...)
			}
		}
		if !isRestricted {
			return nil
		}
	}

	for i := range m.views {
		if !has[i] && m.views[i].Resolves && m.isPublic(list[0]) { // they resolved the zone by recursion
			all = append(all, rulesForSet(m.views[i].Clients, "", access.Query)...)
		}
	}

	id := fmt.Sprint(all, slices.Contains(has, false))
	if rules, ok := m.queryRuleCache[id]; ok {
		return rules
	}

	var b netipx.IPSetBuilder
	var keys []record.Name
	signed := make(map[record.Name]*netipx.IPSet)
	for _, r := range all {
		switch {
		case deniesQueries(r):
		case r.Key != "":
			if signed[r.Key] == nil {
				keys = append(keys, r.Key)
				signed[r.Key] = &netipx.IPSet{}
			}
			signed[r.Key] = union(signed[r.Key], sourcesOf(r))
		default:
			for _, p := range r.Prefixes {
				b.AddPrefix(p)
			}
		}
	}

	unsigned := buildSet(&b)
	if unsigned.Equal(AllAddresses) {
		m.queryRuleCache[id] = nil
		return nil
	}

	rules := rulesForSet(unsigned, "", access.Query)
	for _, key := range keys {
		if set := union(unsigned, signed[key]); !contains(unsigned, set) {
			rules = append(rules, rulesForSet(set, key, access.Query)...)
		}
	}
	if len(rules) == 0 {
		rules = []access.Rule{DenyQueries()}
	}

	if slices.Contains(has, false) { // clients of other views are answered from the parent zone
		for i := range rules {
			rules[i].Hidden = true
		}
	}
	m.queryRuleCache[id] = rules
	return rules
}

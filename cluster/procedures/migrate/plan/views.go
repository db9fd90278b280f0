package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// ClientView is the plan for one view of a configuration.
type ClientView struct {
	*Plan // its rules allow only clients of the view
	At    Location
	Name  string
	// Clients are the addresses that select the view. They are disjoint from those of other views.
	Clients *netipx.IPSet
	Places  // for clients whose address selects no view
	// Resolves means that the old server resolves other names for these clients.
	Resolves bool
	// ClientsByKey replaces Clients for requests that are signed with one of its keys.
	ClientsByKey map[record.Name]*netipx.IPSet
	// KeyOfServer returns the key that signs messages to a server, which may be empty. It may be nil.
	KeyOfServer func(netip.Addr) record.Name
}

// ZoneOf returns the zone of the view that contains a name, or nil.
func (v *ClientView) ZoneOf(name record.Name) *Zone {
	for name = name.Lower(); ; name = name.Parent() {
		if at, ok := v.zoneIndex[name]; ok {
			return &v.Zones[at]
		}
		if name == record.Root {
			return nil
		}
	}
}

// ClientViewVersion is a zone as a view of the old server has it.
type ClientViewVersion struct {
	View *ClientView
	Zone *Zone
}

// Places lists countries and continents, as in record.ClientView.
type Places struct{ Countries, Continents []string }

// RestrictToClients limits the access rules of all zones to the clients of the view. It is for
// readers that build the rules without regard to views.
func (v *ClientView) RestrictToClients() {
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

// UpdatesView reports whether a rule of the zone allows updates into a view.
func (z *Zone) UpdatesView(view string) bool {
	return slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return r.UpdatesView() && r.View == view })
}

// Merge adds the plans of all views to p. The view that serves the Internet becomes the default; the
// versions of zones in other views go to Zone.InViews.
func (p *Plan) Merge(views []ClientView) error {
	m := merger{
		p: p, views: views, configured: len(views), reported: map[int]bool{},
		queryClientCache: map[string]queryClients{},
		queryRuleCache:   map[string][]access.Rule{},
		unionCache:       map[[2]*netipx.IPSet]*netipx.IPSet{},
	}
	m.defaultView = slices.IndexFunc(views, ClientView.ServesInternet)
	if m.defaultView < 0 {
		m.defaultView = len(views)
		m.views = append(slices.Clip(views), viewOfOthers(views))
	}
	m.names = make([]string, len(m.views))

	for i := range m.configured {
		p.Merged = append(p.Merged, &m.views[i])
	}

	m.mergeKeys()
	if err := m.assignClients(); err != nil {
		return err
	}

	p.Host = views[0].Host
	p.Listens = views[0].Listens
	p.AcceptsKerberos = views[0].AcceptsKerberos // global, so equal in all views
	p.Keytab = views[0].Keytab
	if err := m.mergeZones(); err != nil {
		return err
	}
	m.mergeRemarks()

	if n := len(p.Views); n > record.MaxViews {
		return fmt.Errorf("found %d views, but the limit is %d; import some into separate clusters with --view NAME", n, record.MaxViews)
	}
	return nil
}

// ServesInternet reports whether a view has most of all addresses. At most one view does.
func (v ClientView) ServesInternet() bool {
	return compareSize(v.Clients, Addresses(netip.MustParsePrefix("0.0.0.0/1"), netip.MustParsePrefix("::/0"))) > 0
}

// viewOfOthers returns a view without zones for the addresses that no view has.
func viewOfOthers(views []ClientView) ClientView {
	others := ClientView{Plan: &Plan{}, At: views[0].At, Name: "others", Clients: AllAddresses}
	for i := range views {
		others.Clients = subtract(others.Clients, views[i].Clients)
	}
	return others
}

// mergeRemarks adds the remarks of all views. Call it after mergeZones.
func (m *merger) mergeRemarks() {
	isAdded := map[Remark]bool{}
	for i, v := range m.views {
		for _, r := range v.Remarks {
			if r.Code == "transfers_closed" {
				r.Instead = m.adviceInView(r, i)
			}
			if !isAdded[r] {
				isAdded[r] = true
				m.p.Remarks = append(m.p.Remarks, r)
			}
		}
	}
}

// adviceInView adapts the advice for the secondaries of a view to the place of its version of the zone.
func (m *merger) adviceInView(r Remark, view int) string {
	apex := record.MustName(r.Concerns).Lower()
	at, isImported := m.p.zoneIndex[apex]
	if !isImported {
		return ""
	}

	z := &m.p.Zones[at]
	version := &m.views[view].Zones[m.views[view].zoneIndex[apex]]
	switch {
	case slices.ContainsFunc(z.InViews, func(in InView) bool { return in.Zone == version }):
		return strings.Replace(r.Instead, "--allow transfer", "--allow transfer --view "+m.names[view], 1)
	case sameContent(z, version):
		return r.Instead
	}
	return "" // the secondaries would get the records of another view
}

// RefusedKeyRemark returns the remark for a key removed by RefuseKey.
func RefusedKeyRemark(key record.Name) Remark {
	return Remark{
		At:   Location{File: "named.conf"},
		Code: "key_refused",
		What: fmt.Sprintf("key %s grants no access and is not created; "+
			"all zones refuse queries, transfers, updates and NOTIFY with it", key),
	}
}

// merger holds the state of Merge.
type merger struct {
	p              *Plan
	views          []ClientView
	configured     int           // number of views without viewOfOthers
	names          []string      // view names in the cluster; empty for the default view, unless it needs one
	defaultView    int           // index of the view that serves the Internet
	reported       map[int]bool  // views for which reportMissing has added a remark
	unassignedKeys []record.Name // keys that select a view, but do not fit in its definition

	queryClientCache map[string]queryClients
	queryRuleCache   map[string][]access.Rule
	unionCache       map[[2]*netipx.IPSet]*netipx.IPSet
}

// assignClients sets Plan.Views.
func (m *merger) assignClients() error {
	// If no view has records of its own, access rules separate the clients. The largest view then needs
	// no prefixes, and may have more than the limit.
	largest := m.defaultView
	if m.defaultView == m.configured && !hasDifferingZone(m.views) {
		largest = m.viewsBySize()[1]
	}

	var sets []*netipx.IPSet
	viewOf := []int{largest}
	for i := range m.views {
		if i != m.defaultView && i != largest {
			sets = append(sets, m.views[i].Clients)
			viewOf = append(viewOf, i)
		}
	}
	tooMany := func(v *ClientView, n int) error {
		return fmt.Errorf("%s: view %q needs %d prefixes, but the limit is %d; "+
			"use larger networks, or import each view into its own cluster with --view NAME",
			v.At, v.Name, n, record.MaxViewPrefixes)
	}
	for k, set := range sets {
		if n := len(set.Prefixes()); n > maxSetPrefixes {
			return tooMany(&m.views[viewOf[k+1]], n)
		}
	}

	views := make([]record.ClientView, len(viewOf))
	for k, prefixes := range minimalPrefixes(sets) {
		v := &m.views[viewOf[k]]
		if len(prefixes) > record.MaxViewPrefixes {
			return tooMany(v, len(prefixes))
		}

		// addView chooses the name. Until then, the longest one reserves its room in the setting.
		views[k] = record.ClientView{
			Name: strings.Repeat("x", record.MaxViewName), Prefixes: prefixes, Countries: v.Countries, Continents: v.Continents,
		}
	}
	if err := m.assignKeys(views, viewOf); err != nil {
		return err
	}

	for k, view := range views {
		if k > 0 || len(view.Prefixes)+len(view.Keys) > 0 {
			m.addView(viewOf[k], view, k == 0)
		}
	}
	if len(m.unassignedKeys) > 0 {
		m.p.NotImported(m.views[0].At, "`eider view set NAME PREFIX`, with the addresses of these clients",
			"too many keys select a view: for queries, the address selects it instead of %s and %d other keys",
			m.unassignedKeys[0], len(m.unassignedKeys)-1)
	}
	return nil
}

// addView names the view with an index, and adds it to the plan. isEmpty means that its clients get the default records.
func (m *merger) addView(index int, view record.ClientView, isEmpty bool) {
	v := &m.views[index]
	view.Name = viewName(v.Name, m.names)
	m.names[index] = view.Name
	m.p.Views = append(m.p.Views, view)

	if view.Name != v.Name {
		m.p.Difference(v.At, "", "view %q is renamed to %s", v.Name, view.Name)
	}
	if view.HasLocations() {
		m.p.Difference(v.At, "`eider view geoip FILE.mmdb`, with the file from `geoip-directory`",
			"view %q matches clients by country, so the cluster needs a GeoIP database", v.Name)
	}

	switch {
	case isEmpty && len(view.Prefixes) > 0:
		m.p.Difference(v.At, "",
			"clients of view %q inside networks of other views are assigned to the empty view %s and get the default records",
			v.Name, view.Name)
	case len(view.Clients()) == 0:
		m.p.NotImported(v.At, "`"+suggest.Command("eider view set %v PREFIX", view.Name)+"`, to add clients",
			"no address selects view %q; its records are imported, but no client sees them", v.Name)
	}
}

// hasDifferingZone reports whether a primary zone has other records in one view than in another.
func hasDifferingZone(views []ClientView) bool {
	primaries := map[record.Name]*Zone{}
	for _, v := range views {
		for i := range v.Zones {
			z := &v.Zones[i]
			if z.Secondary() {
				continue
			}
			if other := primaries[z.Apex.Lower()]; other != nil && !sameContent(other, z) {
				return true
			}
			primaries[z.Apex.Lower()] = z
		}
	}
	return false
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

// mergeKeys adds the TSIG keys of all views.
func (m *merger) mergeKeys() {
	for i := range m.views {
		for _, k := range m.views[i].Keys {
			m.p.AddKey(k.At, k.Name.String(), k.Algorithm, k.Secret)
			if !slices.ContainsFunc(m.p.Keys, func(kept Key) bool { return kept.Name == k.Name && kept.Secret == k.Secret }) {
				m.views[i].dropRulesOf(k.Name)
			}
		}
	}
}

// dropRulesOf removes the rules of a key whose name another view has taken for a different secret. They
// would grant access to the clients of that view. For the same reason, the key adds no clients to the view.
func (v *ClientView) dropRulesOf(key record.Name) {
	if _, ok := v.ClientsByKey[key]; ok {
		v.ClientsByKey[key] = Intersect(v.ClientsByKey[key], v.Clients)
	}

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

// viewsBySize returns the index of the default view, followed by those of the others, the largest first.
func (m *merger) viewsBySize() []int {
	order := []int{m.defaultView}
	for i := range m.views {
		if i != m.defaultView {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order[1:], func(a, b int) int { return compareSize(m.views[b].Clients, m.views[a].Clients) })
	return order
}

// mergeZones merges zones of the same name, ordered by the size of their views.
func (m *merger) mergeZones() error {
	all := make(map[record.Name][]viewZone)
	var names []record.Name
	for _, i := range m.viewsBySize() {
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
		if m.skipIfSigningIsLost(all[apex]) || m.skipIfSourceSelectsVersion(all[apex]) {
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

// skipIfSourceSelectsVersion skips a secondary zone whose versions differ only in the source of their
// transfers, and reports whether it did. The cluster has other addresses, so it may get any version.
func (m *merger) skipIfSourceSelectsVersion(list []viewZone) bool {
	first := list[0]
	at := slices.IndexFunc(list, func(z viewZone) bool {
		return sameContent(first.Zone, z.Zone) && z.TransferSources != first.TransferSources
	})
	if at < 0 {
		return false
	}

	m.p.SkipZone(first.At, first.Apex.String(),
		"repeat the import with `--ignore transfer-source`, if both views may see the version that the primaries send to the nodes; "+
			"or `--view NAME` into separate clusters",
		"views %q and %q transfer it from different source addresses, so the clients of one may get the records of the other",
		m.views[first.view].Name, m.views[list[at].view].Name)
	return true
}

// mergeZone merges the versions of a zone. The first provides the default records, unless the zone is private.
func (m *merger) mergeZone(list []viewZone) Zone {
	first := list[0]
	z := *first.Zone
	z.Rules = nil
	z.Private = first.view != m.defaultView && slices.ContainsFunc(list, func(other viewZone) bool { return canDiffer(first, other) })

	for _, version := range list {
		z.Closed &= version.Closed // the rules of each version already exclude its closed operations
		z.Versions = append(z.Versions, ClientViewVersion{View: &m.views[version.view], Zone: version.Zone})

		view := ""
		switch isSame := sameContent(first.Zone, version.Zone); {
		case canDiffer(first, version), isSame && z.Private:
			view = m.names[version.view]
			z.InViews = append(z.InViews, InView{view, version.Zone})
		case !isSame:
			if !m.mirrorsOwnServer(version.Zone) {
				z.LostClients = union(cmp.Or(z.LostClients, &netipx.IPSet{}), m.views[version.view].possibleClients())
			}
			m.reportLostVersion(first, version)
			continue
		}

		z.Rules = append(z.Rules, rulesOfVersion(version, view)...)
		if version != first {
			z.Settings = m.p.mergeNotify(version.At, z.Settings, version.Settings)
			m.reportLostKeys(first, version)
		}
	}
	m.reportMissing(list)

	if len(list) > 1 {
		z.Rules = mergePrefixes(z.Rules)
	}
	z.Rules = append(z.Rules, m.queryRules(&z, list)...)

	m.checkUpdates(&z, first)
	return z
}

// canDiffer reports whether two versions of a zone have other records, and Eider can store both.
func canDiffer(a, b viewZone) bool {
	return !sameContent(a.Zone, b.Zone) && !a.Secondary() && !b.Secondary()
}

// rulesOfVersion returns the rules of a version, except those for queries. view is empty if the version
// is the default one.
func rulesOfVersion(version viewZone, view string) (rules []access.Rule) {
	for _, r := range version.Rules {
		r.View = view
		if !isQueryRule(r) {
			rules = append(rules, r)
		}
	}
	return rules
}

// checkUpdates removes the rules for updates that a merged zone cannot have, and reports which clients
// see an update that they did not see before, or the reverse.
func (m *merger) checkUpdates(z *Zone, first viewZone) {
	if len(z.InViews) == 0 {
		return
	}

	firstName := m.views[first.view].Name
	changesDefaults := func(r access.Rule) bool { return r.Allow == access.Update && r.View == "" }
	m.p.CloseUpdates(z, func(r access.Rule) bool { return r.UpdatesView() && r.UsesKerberos() }, "a separate zone for these machines",
		"updates with Kerberos are refused, since they cannot change the records of a view")

	// Certificates depend on rules for TXT records, and their challenges are no secret.
	revealsHosts := func(r access.Rule) bool {
		isPublicText := m.isPublic(first) && slices.Equal(r.Types, []record.Type{record.TypeTXT})
		return changesDefaults(r) && !isPublicText
	}
	m.p.CloseUpdates(z, revealsHosts, HintUpdates+", if all views may see these records",
		fmt.Sprintf("updates in view %q are refused, since other views would see them", firstName))

	if slices.ContainsFunc(z.Rules, changesDefaults) {
		m.p.ZoneRemark(z, access.Update, Remark{
			Code: "updates_inherited",
			What: fmt.Sprintf("updates in view %q change the default TXT records, which the other views inherit", firstName),
		})
	}

	for _, in := range z.InViews {
		isShared := slices.ContainsFunc(z.InViews, func(other InView) bool { return other != in && sameContent(in.Zone, other.Zone) })
		if isShared && z.UpdatesView(in.View) {
			m.p.ZoneRemark(z, access.Update, Remark{
				Code: "updates_unshared", Instead: "one view for all these clients",
				What: fmt.Sprintf("updates in view %s no longer reach the views that share its zone by `in-view`", in.View),
			})
		}
	}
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
func (v *ClientView) possibleClients() *netipx.IPSet {
	if len(v.Clients.Ranges()) == 0 || len(v.Countries)+len(v.Continents) > 0 { // more than the address selects it
		return AllAddresses
	}
	return v.Clients
}

// reportLostVersion adds a remark for a version that cannot be merged, since it or the first is secondary.
func (m *merger) reportLostVersion(first, other viewZone) {
	outcome := "are denied"
	if m.isPublic(first) {
		outcome = "get"
	}

	name := m.views[other.view].Name
	m.p.ZoneRemark(other.Zone, AllOperations, Remark{
		Code: "version_lost", Lost: true,
		What: fmt.Sprintf("secondary zones cannot differ by view: clients of view %q %s the data of view %q",
			name, outcome, m.views[first.view].Name),
		Instead: "`--view " + suggest.Word(name) + "` into a separate cluster, or a primary zone with records for @" + m.names[other.view] +
			"; `eider acl add` grants access, also to secondaries",
	})
}

// reportLostKeys adds a remark if a further version of a zone is signed. A zone has only one set of keys.
func (m *merger) reportLostKeys(first, other viewZone) {
	if other.Keys == nil || sameContent(first.Zone, other.Zone) {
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
func (v *ClientView) isRegional() bool {
	return len(v.Countries)+len(v.Continents) > 0 && len(v.Clients.Prefixes()) == 0
}

// sameContent reports whether two zones have the same file or the same primaries.
func sameContent(a, b *Zone) bool {
	if a.Secondary() && b.Secondary() {
		return slices.Equal(withoutNotify(a.Settings), withoutNotify(b.Settings))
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

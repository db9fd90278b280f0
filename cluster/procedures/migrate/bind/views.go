package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// named answers a client from the first view that matches it. A [reader] converts one view, and
// limits the access rules of its zones to the clients that reach this view. If the configuration has
// several views and the user has selected none, each gets its own reader, and the plans are merged.

// clientFilter is an address match list that clients must match in addition to the list of an
// operation: that of their view, and possibly allow-query.
type clientFilter struct {
	text string // cache key: equal for equal lists
	list []plan.Match
}

// allClients allows all clients.
var allClients = clientFilter{list: []plan.Match{{}}}

// and returns a filter that requires both f and list.
func (f clientFilter) and(text string, list []plan.Match) clientFilter {
	return clientFilter{text: f.text + text + "\n", list: plan.MatchBoth(f.list, list)}
}

// selectView returns the view that [plan.Options.View] names, or else the only view, or nil.
func (r *reader) selectView(views []*statement) (view *statement, err error) {
	var names []string
	for _, v := range views {
		names = append(names, v.text(1))
		if v.text(1) == r.View || (r.View == "" && len(views) == 1) {
			view = v
		}
	}
	if view == nil && r.View != "" {
		return nil, fmt.Errorf("unknown view %q; defined views: %s", r.View, cmp.Or(strings.Join(names, ", "), "none"))
	}
	return view, nil
}

// readAllViews reads the configuration once per view and merges the plans.
func (r *reader) readAllViews(all []statement, views []*statement, global *scope) error {
	parts := make([]plan.ClientView, len(views))
	r.byCountry = r.hasCatchAll(views)
	for i, v := range views {
		o := r.Options
		o.View = v.text(1)
		sub := newReader(o)
		sub.dir = r.dir
		sub.merged = true
		sub.byCountry = r.byCountry
		if err := sub.read(all); err != nil {
			return err
		}
		parts[i] = plan.ClientView{
			Plan:     sub.plan,
			At:       v.at,
			Name:     o.View,
			Clients:  plan.UnsignedClients(sub.viewClients.list),
			Resolves: allowsRecursion(newScope(v.block(), global)) && sub.earlierViewsResolve(),

			KeyOfServer: sub.keyOfServer,
		}
		switch {
		case r.dependsOn(v, "match-destinations"):
			parts[i].Clients = plan.UnsignedClients(nil)
			sub.plan.NotImported(v.at, hintSeparateViews,
				"view %q is selected by the server's address, so its clients get only those zones of later views that it has, too", o.View)
		case r.dependsOn(v, "match-recursive-only"):
			parts[i].Clients = plan.UnsignedClients(nil)
			sub.plan.NotImported(v.at, hintSeparateViews,
				"view %q is selected by the RD flag, so its clients get the zones and records of later views", o.View)
		default:
			_, parts[i].Places = r.splitRegions(newScope(v.block(), nil).find("match-clients"))
			parts[i].ClientsByKey = plan.SignedClients(sub.viewClients.list)
		}
	}
	return r.plan.Merge(parts)
}

// allowsRecursion reports whether a view resolves names for its clients.
func allowsRecursion(in *scope) bool {
	allow := in.find("allow-recursion")
	return !isNo(in.value("recursion")) && (allow == nil || !isOnly(allow.block(), "none"))
}

const hintSeparateViews = "separate the views by `match-clients` in a copy of the configuration; or import one with `--view NAME`, " +
	"and `--ignore match-destinations` or `--ignore match-recursive-only`"

// dependsOn reports whether a view has an option, such as match-destinations, that restricts which
// queries it matches. An option that is listed in --ignore does not count.
func (r *reader) dependsOn(view *statement, option string) bool {
	s := newScope(view.block(), nil).find(option)
	return s != nil && r.hasEffect(s) && !slices.Contains(r.Ignore, option)
}

// isClassIN reports whether a view or zone has class IN.
func isClassIN(s *statement) bool {
	class := s.text(2)
	return class == "" || strings.EqualFold(class, "IN")
}

// computeViewClients sets r.viewClients to the clients that reach view. It excludes blackholed
// clients and those of earlier views.
func (r *reader) computeViewClients(global *scope, views []*statement, view *statement) {
	r.viewClients = allClients
	if view != nil {
		r.viewAt = view.at
	}
	if s := global.find("blackhole"); s != nil {
		r.viewClients = r.viewClients.and("not "+statementText(s), []plan.Match{{Not: true, List: r.elements(s)}, {}})
	}

	if r.merged {
		r.denyKeysOf(views)
	}

	for _, v := range views {
		in := newScope(v.block(), nil)
		clients, _ := r.splitRegions(in.find("match-clients"))
		fallsThrough := r.ignored(in, "match-destinations", "match-recursive-only")
		if r.merged { // the clients of such a view reach the later views (destinations.go)
			fallsThrough = r.dependsOn(v, "match-recursive-only") || r.dependsOn(v, "match-destinations")
		}

		switch {
		case v != view && fallsThrough:
		case v != view && clients != nil && !r.isAny(clients):
			r.viewClients = r.viewClients.and("not "+statementText(clients), []plan.Match{{Not: true, List: r.elements(clients)}, {}})
			if r.merged {
				continue
			}
			r.plan.Difference(v.at, hintAccess, "clients of view %q are denied access to the later view %q", v.text(1), r.viewName(view))
		case v != view:
			if r.merged {
				r.viewClients = r.viewClients.and("nobody", nil)
			}
			r.closed |= r.plan.CloseZones(v.at, plan.AllOperations, hintSeparateViews,
				"view %q matches all clients and precedes view %q", v.text(1), r.viewName(view))
		case clients != nil:
			r.viewClients = r.viewClients.and(statementText(clients), r.elements(clients))
			return
		default:
			return
		}
	}
}

// denyKeysOf excludes from r.viewClients the keys that only other views define, and that occur in
// some match-clients. named knows such a key only in its own view, but the cluster knows it in all
// views. Other keys need no exclusion: they select no view, so a client with one of them gets the
// same access as without it.
func (r *reader) denyKeysOf(views []*statement) {
	u := r.newKeyUsage()
	for _, v := range views {
		if clients := newScope(v.block(), nil).find("match-clients"); clients != nil {
			u.scan(clients.block(), false)
		}
	}

	var denied []plan.Match
	for _, v := range views {
		for _, s := range v.block() {
			key, err := record.ParseName(s.text(1))
			selectsView := err == nil && (u.allowed[key.Lower()] || u.denied[key.Lower()])
			if s.name() == "key" && selectsView && !r.plan.HasKey(key) {
				denied = append(denied, plan.Match{Not: true, Key: key.Lower()})
			}
		}
	}
	r.viewClients = r.viewClients.and("not the keys of other views", append(denied, plan.Match{}))
}

// ignored reports whether one of the statements is present and listed in --ignore.
func (r *reader) ignored(in *scope, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return in.find(name) != nil && slices.Contains(r.Ignore, name) })
}

func (r *reader) viewName(view *statement) string {
	if view == nil {
		return ""
	}
	return view.text(1)
}

// viewZones returns the zones of a view, with in-view references resolved.
func (r *reader) viewZones(views []*statement, view *statement, global *scope) (zones []scopedZone) {
	enclosing := newScope(view.block(), global)
	for i := range view.block() {
		s := &view.block()[i]
		if s.name() != "zone" {
			continue
		}
		other := newScope(s.block(), nil).find("in-view")
		if other == nil {
			zones = append(zones, scopedZone{s, enclosing})
			continue
		}
		if z, ok := findZone(views, other.text(1), s.text(1), global); ok {
			zones = append(zones, z)
		} else {
			r.plan.SkipZone(s.at, s.text(1), "", "not found in view %q", other.text(1))
		}
	}
	return zones
}

// scopedZone is a zone statement and its enclosing scope.
type scopedZone struct {
	*statement
	enclosing *scope
}

func findZone(views []*statement, view, name string, global *scope) (scopedZone, bool) {
	apex, err := record.ParseName(name)
	for _, v := range views {
		for i := range v.block() {
			s := &v.block()[i]
			if v.text(1) != view || s.name() != "zone" || err != nil {
				continue
			}
			if other, err := record.ParseName(s.text(1)); err == nil && other.Equal(apex) {
				return scopedZone{s, newScope(v.block(), global)}, true
			}
		}
	}
	return scopedZone{}, false
}

// queryClients returns the allow-query statement, if it restricts anything, and the clients that
// may query the zone.
func (r *reader) queryClients(in *scope, clients clientFilter) (*statement, clientFilter) {
	s := in.find("allow-query")
	if s == nil || r.isAny(s) {
		return nil, clients
	}
	return s, clients.and(statementText(s), r.elements(s))
}

// queryRules returns the rules for queries, or nil if all clients may query the zone.
func (r *reader) queryRules(in *scope, clients clientFilter) []access.Rule {
	s, clients := r.queryClients(in, clients)
	if s == nil {
		s = &statement{at: r.viewAt, words: []word{{text: "match-clients"}}}
	}
	return r.cached("query "+clients.text, func() []access.Rule { return r.buildRules(s, clients.list, access.Query) })
}

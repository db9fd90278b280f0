package bind

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
)

// match-destinations selects a view by the address to which a client sends its query. Eider cannot
// do that. The clients of such a view therefore reach later views, although they may be unable to
// reach those in BIND. So that this reveals nothing, they get access to a zone of a later view only
// if their own view defines that zone in the same way.

// These are the options in which the two definitions of a zone must agree. Queries require
// queryOptions. Updates also require updateOptions, and transfers and NOTIFY also transferOptions.
var (
	queryOptions    = []string{"file", "primaries", "masters", "allow-query", "allow-query-on", "catalog-zones"}
	updateOptions   = []string{"allow-update", "update-policy"}
	transferOptions = []string{"allow-transfer", "allow-notify"}
)

// destinationClientView is a view with match-destinations that precedes the one being read.
type destinationClientView struct {
	name     string
	others   []plan.Match           // the clients that it does not match, or whose key selects only the later view
	zones    map[record.Name]*scope // by apex in lower case
	resolves bool                   // it allows recursion
}

// findDestinationViews sets r.destinationViews from the views that precede the one being read.
func (r *reader) findDestinationViews(earlier []*statement, current *statement) {
	for _, v := range earlier {
		if !r.dependsOn(v, "match-destinations") || r.dependsOn(v, "match-recursive-only") { // any client can clear the RD flag
			continue
		}

		resolves := allowsRecursion(newScope(v.block(), r.global))
		view := destinationClientView{name: v.text(1), zones: map[record.Name]*scope{}, resolves: resolves}
		if clients, _ := r.splitRegions(newScope(v.block(), nil).find("match-clients")); clients != nil {
			view.others = []plan.Match{{Not: true, List: r.elements(clients)}, {}}
		}

		// A client with a key that selects only the later view is meant to reach that view.
		for _, key := range r.selectingKeys(current) {
			if !slices.Contains(r.selectingKeys(v), key) {
				view.others = slices.Insert(view.others, 0, plan.Match{Key: key})
			}
		}

		for _, z := range r.viewZones(earlier, v, r.global) {
			block, _ := r.withTemplate(z.statement) // the reader of that view reports errors
			if apex, err := record.ParseName(z.text(1)); err == nil {
				view.zones[apex.Lower()] = newScope(block, z.enclosing)
			}
		}
		r.destinationViews = append(r.destinationViews, view)
	}
}

// selectingKeys returns the TSIG keys with which a client can match a view that it does not match
// without a key.
func (r *reader) selectingKeys(view *statement) []record.Name {
	clients, _ := r.splitRegions(newScope(view.block(), nil).find("match-clients"))
	if clients == nil {
		return nil
	}
	return plan.KeysThatExtendAccess(r.elements(clients))
}

// earlierViewsResolve reports whether all earlier views with match-destinations allow recursion.
func (r *reader) earlierViewsResolve() bool {
	return !slices.ContainsFunc(r.destinationViews, func(v destinationClientView) bool { return !v.resolves })
}

// zoneClients returns the clients that reach a zone of the view being read. It excludes the clients
// of an earlier view with match-destinations if that view lacks the zone, or has other values for
// the options.
func (r *reader) zoneClients(apex record.Name, in *scope, options ...[]string) clientFilter {
	clients := r.viewClients
	for _, view := range r.destinationViews {
		differs := func(option string) bool { return !sameOption(in.find(option), view.zones[apex.Lower()].find(option)) }
		if slices.ContainsFunc(slices.Concat(options...), differs) {
			clients = clients.and("not view "+view.name, view.others)
		}
	}
	return clients
}

// sameOption reports whether statements of two views have the same meaning. Each may be nil.
func sameOption(a, b *statement) bool {
	if a == nil || b == nil {
		return a == b
	}

	text := statementText(a)
	return text == statementText(b) && !strings.Contains(text, "$view")
}

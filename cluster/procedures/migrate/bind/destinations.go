package bind

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
)

// Eider cannot select a view by the address of the server. The clients of a view with match-destinations
// therefore reach later views, although they may be unable to reach those in BIND. So that this reveals
// nothing, they get access to a zone there only if their own view defines it in the same way.

// The options in which two views must agree for queries, and in addition for the other operations.
var (
	queryOptions    = []string{"file", "primaries", "masters", "allow-query", "allow-query-on", "catalog-zones"}
	updateOptions   = []string{"allow-update", "update-policy"}
	transferOptions = []string{"allow-transfer", "allow-notify"}
)

// destinationClientView is a view with match-destinations that precedes the one being read.
type destinationClientView struct {
	name     string
	others   []plan.Match           // the clients that it does not match, or whose key is for the later view
	zones    map[record.Name]*scope // by apex in lower case
	resolves bool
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

		// A key that selects only the later view was handed out to reach it.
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

// selectingKeys returns the keys with which further clients match a view.
func (r *reader) selectingKeys(view *statement) []record.Name {
	clients, _ := r.splitRegions(newScope(view.block(), nil).find("match-clients"))
	if clients == nil {
		return nil
	}
	return plan.KeysThatExtendAccess(r.elements(clients))
}

// earlierViewsResolve reports whether all clients that come from views with match-destinations had recursion.
func (r *reader) earlierViewsResolve() bool {
	return !slices.ContainsFunc(r.destinationViews, func(v destinationClientView) bool { return !v.resolves })
}

// zoneClients returns the clients that reach a zone, without those whose own view lacks it, or has other
// values for the options.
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

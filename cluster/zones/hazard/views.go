package hazard

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
)

// A view also keeps its clients out of other views. If the view guests has 10.0.9.0/24, and the view
// office has 10.0.0.0/8, the removal of guests gives its clients the records of the office. This file
// finds such moves by asking the tables of the query path about a few clients.

// maxPublicBits is the length up to which a prefix stands for the whole internet, as 2000::/3 does.
const maxPublicBits = 3

func isView(id record.Setting) bool { return isSlot(id, record.SettingView, record.MaxViews) }

// viewClient is a sender of queries.
type viewClient struct {
	from netip.Addr
	key  record.Name // empty if its queries are not signed
}

func (c viewClient) String() string {
	if c.key == "" {
		return c.from.String()
	}
	return fmt.Sprintf("%v with the key %v", c.from, c.key)
}

// viewIn returns the view that a table, which may be nil, selects for the client, or "".
func (c viewClient) viewIn(table *views.Table) string {
	if table == nil {
		return ""
	}
	if name, ok := table.OfKey(c.key, c.from); ok {
		return name
	}
	return table.Of(c.from)
}

// findOtherViews finds the clients that fall into a view with records, although the change has not
// added them to it.
func (s *Step) findOtherViews(found *findings) {
	if !slices.ContainsFunc(s.Written, isView) {
		return
	}

	before := viewsIn(s.Before)
	after := viewsIn(s.After)
	tableBefore := views.New(before, nil)
	tableAfter := views.New(after, nil)
	grants := views.New(entriesOnlyIn(after, before), nil)

	isReported := map[[2]string]bool{}
	for _, client := range sampleClients(before, after) {
		was := client.viewIn(tableBefore)
		is := client.viewIn(tableAfter)
		if is == "" || is == was || isReported[[2]string{was, is}] {
			continue
		}
		if client.viewIn(grants) == is || isPublic(viewNamed(after, is)) {
			continue
		}

		isReported[[2]string{was, is}] = true
		found.add(operator.Harm{
			Hazard: operator.Exposure,
			Effect: fmt.Sprintf("clients of the view %s, such as %v, get the records that the view %s has in", was, client, is),
			Remedy: fmt.Sprintf("first remove these clients from the view %s, or keep them in a view of their own", is),
		}, s.After.zonesWithRecordsIn(is)...)
	}
}

func viewsIn(state State) (list []record.ClientView) {
	for i := range record.Setting(record.MaxViews) {
		if view, ok := record.DecodeClientView(state.Setting(record.SettingView + i)); ok {
			list = append(list, view)
		}
	}
	return list
}

// viewNamed returns the view with a name, or one without clients.
func viewNamed(list []record.ClientView, name string) record.ClientView {
	for _, view := range list {
		if view.Name == name {
			return view
		}
	}
	return record.ClientView{Name: name}
}

// isPublic reports whether anybody can get the records of a view. Any client can claim a location.
func isPublic(view record.ClientView) bool {
	return view.HasLocations() || slices.ContainsFunc(view.Prefixes, func(p netip.Prefix) bool { return p.Bits() <= maxPublicBits })
}

// entriesOnlyIn returns the views of a list with only those prefixes and keys that they lack in the other list.
func entriesOnlyIn(list, other []record.ClientView) (rest []record.ClientView) {
	for _, view := range list {
		known := viewNamed(other, view.Name)
		prefixes := slices.DeleteFunc(slices.Clone(view.Prefixes), func(p netip.Prefix) bool { return slices.Contains(known.Prefixes, p) })
		keys := slices.DeleteFunc(slices.Clone(view.Keys), func(key string) bool { return slices.Contains(known.Keys, key) })
		rest = append(rest, record.ClientView{Name: view.Name, Prefixes: prefixes, Keys: keys})
	}
	return rest
}

// sampleClients returns a client for each range of addresses within which no view changes: once without
// a key, and once with each key that has lost an entry. A key with the same or more entries only leads
// to its former view, to a grant, or to the view of the unsigned query.
func sampleClients(before, after []record.ClientView) (clients []viewClient) {
	edges := map[netip.Addr]bool{}
	addEdges := func(p netip.Prefix) {
		edges[p.Masked().Addr()] = true
		edges[netipx.PrefixLastIP(p).Next()] = true
	}
	for _, view := range slices.Concat(before, after) {
		for _, p := range view.Prefixes {
			addEdges(p)
		}
		for _, key := range view.ViewKeys() {
			addEdges(key.From)
		}
	}
	edges[netip.IPv4Unspecified()] = true
	edges[netip.IPv6Unspecified()] = true
	delete(edges, netip.Addr{}) // it follows the last address, and stands for a key without a prefix

	keys := []record.Name{""}
	for _, view := range entriesOnlyIn(before, after) {
		for _, key := range view.ViewKeys() {
			keys = append(keys, key.Name)
		}
	}
	slices.Sort(keys)

	addresses := slices.SortedFunc(maps.Keys(edges), netip.Addr.Compare)
	for _, key := range slices.Compact(keys) {
		for _, from := range addresses {
			clients = append(clients, viewClient{from, key})
		}
	}
	return clients
}

// zonesWithRecordsIn returns the zones in which a view has records of its own. Hidden names do not count.
func (s *Side) zonesWithRecordsIn(view string) (zones []record.Name) {
	for name, data := range s.InViews() {
		inView, _ := record.SplitInView(data) // invalid data names no view
		if inView.View != view || inView.Type == record.Nothing {
			continue
		}
		if zone, ok := s.ZoneOf(name); ok {
			zones = append(zones, zone.Apex)
		}
	}
	return slices.Compact(zones)
}

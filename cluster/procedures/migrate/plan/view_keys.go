package plan

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/eider-dns/eider/store/record"
)

// In BIND, the view of a signed query may depend on its key and its address. If a key makes any difference,
// the views of the cluster name it for all addresses. The address alone then decides nothing for that key.

// clientsWith returns the addresses from which a request with a key selects the view. key is empty for
// unsigned requests.
func (v *ClientView) clientsWith(key record.Name) *netipx.IPSet {
	if clients, ok := v.ClientsByKey[key]; ok {
		return clients
	}
	return v.Clients
}

// selectingKeys returns the keys with which some address selects another view than without.
func (m *merger) selectingKeys() []record.Name {
	isSelecting := map[record.Name]bool{}
	for _, v := range m.views {
		for key, clients := range v.ClientsByKey {
			if !clients.Equal(v.Clients) {
				isSelecting[key] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(isSelecting))
}

// assignKeys adds the keys to the views, and sets m.unassignedKeys. The arguments are by view; the first
// view gets the default records, and all requests that select no other.
func (m *merger) assignKeys(views []record.ClientView, viewOf []int) error {
	// If a key with which clients leave the inside views is not assigned, its queries get inside records.
	// These keys therefore come first, and must fit.
	var leaving, entering []record.Name
	for _, key := range m.selectingKeys() {
		if contains(m.clientsOfViews(key, viewOf[1:]), m.clientsOfViews("", viewOf[1:])) {
			entering = append(entering, key)
		} else {
			leaving = append(leaving, key)
		}
	}

	for _, key := range leaving {
		if !m.assignKey(key, views, viewOf) {
			return fmt.Errorf("%s: too many keys select a view, such as %s; import each view into its own cluster with --view NAME",
				m.views[0].At, key)
		}
	}

	for _, key := range entering {
		if !m.assignKey(key, views, viewOf) {
			m.unassignedKeys = append(m.unassignedKeys, key)
		}
	}
	return nil
}

// clientsOfViews returns the addresses from which a request with a key selects one of some views.
func (m *merger) clientsOfViews(key record.Name, views []int) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, i := range views {
		b.AddSet(m.views[i].clientsWith(key))
	}
	return buildSet(&b)
}

// assignKey adds a key to the views that it selects. If it does not fit, it changes none, and returns false.
func (m *merger) assignKey(key record.Name, views []record.ClientView, viewOf []int) bool {
	sets := []*netipx.IPSet{subtract(AllAddresses, m.clientsOfViews(key, viewOf[1:]))}
	for _, i := range viewOf[1:] {
		sets = append(sets, m.views[i].clientsWith(key))
	}

	next := slices.Clone(views)
	for i, prefixes := range minimalPrefixes(sets)[1:] { // the sets cover all addresses, so there are no exceptions
		next[i].Keys = slices.Concat(next[i].Keys, keyEntries(key, prefixes))
		slices.Sort(next[i].Keys)
		if !next[i].FitsInSetting() {
			return false
		}
	}

	copy(views, next)
	return true
}

// keyEntries returns the elements of record.ClientView.Keys for a key from some addresses.
func keyEntries(key record.Name, prefixes []netip.Prefix) (entries []string) {
	all := AllAddresses.Prefixes()
	hasAll := slices.Contains(prefixes, all[0]) && slices.Contains(prefixes, all[1])
	if hasAll {
		entries = append(entries, record.ViewKey{Name: key}.String())
	}

	for _, p := range prefixes {
		if !hasAll || p.Bits() > 0 {
			entries = append(entries, record.ViewKey{Name: key, From: p}.String())
		}
	}
	return entries
}

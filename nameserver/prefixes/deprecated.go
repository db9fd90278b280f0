package prefixes

import "net/netip"

// Around is the former name of LookupWithScope.
//
// Deprecated: Use LookupWithScope.
func (t *Table[V]) Around(a netip.Addr) (value V, length int) { return t.LookupWithScope(a) }

// Lists is the former name of FromLists.
//
// Deprecated: Use FromLists.
func Lists(include, exclude []netip.Prefix, otherwise bool) *Table[bool] {
	return FromLists(include, exclude, otherwise)
}

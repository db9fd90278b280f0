package admin

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// replacedAddresses returns notes about the addresses that a name loses when it gets a POOL or an
// ALIAS, which generates all addresses of the name. Users may overlook one address family.
func replacedAddresses(op *record.Op, view Reader) (notes []string) {
	if !op.Type.Maker() || len(op.Data) != 1 {
		return nil
	}
	var pool record.Pool
	if op.Type == record.TypePool {
		var err error
		if pool, err = record.ParsePool(string(op.Data[0])); err != nil {
			return nil // applying the op reports the error
		}
	}
	addresses, generated := slices.Concat(pool.Groups...), hasSource(view, op.Owner)
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		previous := addressesAt(view, op.Owner, t)
		switch {
		case len(previous) == 0:
		case op.Type == record.TypeAlias:
			target := record.Name(op.Data[0])
			if _, ours := view.ZoneOf(target); !ours {
				if !generated {
					notes = append(notes, fmt.Sprintf("the %s records of %s are replaced by those of %s, if it has any", t, op.Owner, target))
				}
			} else if len(addressesAt(view, target, t)) == 0 {
				notes = append(notes, fmt.Sprintf("%s loses its %s records unless %s has some: an ALIAS provides all addresses of its name", op.Owner, t, target))
			}
		case !slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Is4() == (t == record.TypeA) }):
			notes = append(notes, fmt.Sprintf("%s loses its %s records: a POOL provides all addresses of its name", op.Owner, t))
		case !generated:
			removed := slices.DeleteFunc(previous, func(a netip.Addr) bool { return slices.Contains(addresses, a) })
			if len(removed) > 0 {
				notes = append(notes, fmt.Sprintf("%s loses %s: a POOL provides all addresses of its name", op.Owner, strings.Trim(fmt.Sprint(removed), "[]")))
			}
		}
	}
	return notes
}

// hasSource reports whether a POOL or an ALIAS already generates the addresses of a name.
func hasSource(view Reader, owner record.Name) bool {
	v, ok := view.(addressSourceReader)
	zone, inZone := view.ZoneOf(owner)
	if !ok || !inZone {
		return false
	}
	for m := range v.AddressSourcesAt(zone, owner) {
		if m.View == "" {
			return true
		}
	}
	return false
}

// addressesAt returns the addresses in the A or AAAA records of a name.
func addressesAt(view Reader, owner record.Name, t record.Type) (list []netip.Addr) {
	set, _, _ := LookupRRset(view, owner, t)
	for _, data := range set.Data {
		if a, ok := netip.AddrFromSlice(data); ok {
			list = append(list, a)
		}
	}
	return list
}

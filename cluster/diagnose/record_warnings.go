package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/wire"
)

// RecordWarnings returns warnings about the names and records that an op adds.
func RecordWarnings(op *record.Op, view operator.Reader) (warnings []string) {
	if op.Kind != record.OpAdd && op.Kind != record.OpReplaceRRset || view == nil {
		return nil
	}
	if reverse, isAddress := reverseNameOf(op.Owner); isAddress {
		warnings = append(warnings, fmt.Sprintf("%s is a name, not an address; the name of this address is %s", op.Owner, reverse))
	}
	for _, data := range op.Data {
		if mistake := LikelyMistake(view, op.Owner, op.Type, data); mistake != "" {
			warnings = append(warnings, mistake)
			continue
		}
		if f := wire.CheckPowerDNS(op.Owner, op.Type, data); f != nil {
			warnings = append(warnings, f.Error())
		}
		for _, target := range zonefile.Targets(op.Type, data) {
			if _, isLocal := view.ZoneOf(target); !LooksUnqualified(target) || isLocal {
				continue
			}
			text := fmt.Sprintf("names are absolute, and %s is a top-level domain", target)
			zone, ok := view.ZoneOf(op.Owner)
			if ok && zone.Apex != record.Root {
				if suggestion := Qualify(target, zone.Apex); suggestion != "" {
					text += fmt.Sprintf("; did you mean %s?", suggestion)
				}
			}
			warnings = append(warnings, text)
		}
	}
	if op.Kind == record.OpAdd && recordCount(op, view)+len(op.Data) > zonefile.MaxRecordsPerType {
		warnings = append(warnings, zonefile.TooManyRecords(op.Owner, op.Type))
	}
	return append(warnings, replacedAddressWarnings(op, view)...)
}

// LikelyMistake calls zonefile.LikelyMistake for a record of a zone in view.
func LikelyMistake(view operator.Reader, owner record.Name, t record.Type, data []byte) string {
	zone, ok := view.ZoneOf(owner)
	if !ok {
		zone.Apex = record.Root
	}
	return zonefile.LikelyMistake(zone.Apex, owner, t, data, func(name record.Name) bool { return nameExists(view, zone, name) })
}

// nameExists reports whether a zone has data at or below a name, or delegates it.
func nameExists(view operator.Reader, zone record.Zone, name record.Name) bool {
	if other, _ := view.ZoneOf(name); !other.Apex.Equal(zone.Apex) {
		return true
	}
	if hasDataBelow(view, zone, name) {
		return true
	}
	for n := name; !n.Equal(zone.Apex) && n != record.Root; n = n.Parent() {
		if view.Get(zone.ID, n.Key(), record.TypeNS) != nil || n != name && hasDataBelow(view, zone, "\x01*"+n) {
			return true
		}
	}
	return false
}

// recordCount returns the number of stored records with the owner and type of op.
func recordCount(op *record.Op, view operator.Reader) int {
	key := op.Owner.Key()
	if zone, ok := view.Zone(key); ok {
		if set := view.Get(zone.ID, key, op.Type); set != nil {
			return set.Count()
		}
	}
	return 0
}

// RepeatedOrigin returns a name of a record that ends with the same domain twice, such as
// www.example.org.example.org. This happens if the final dot is missing in a zone file.
func RepeatedOrigin(owner record.Name, t record.Type, data []byte) (name record.Name, ok bool) {
	for _, name := range append([]record.Name{owner}, zonefile.Targets(t, data)...) {
		for end := name.Lower(); end.Labels() > 3; end = end.Parent() { // at least two labels, twice
			half := end
			for range end.Labels() / 2 {
				half = half.Parent()
			}
			if end.Labels()%2 == 0 && end == half[:len(half)-1]+half {
				return name, true
			}
		}
	}
	return "", false
}

// replacedAddressWarnings returns notes about the addresses that a name loses when it gets a POOL
// or an ALIAS, which generates all addresses of the name. Users may overlook one address family.
func replacedAddressWarnings(op *record.Op, view operator.Reader) (warnings []string) {
	if !op.Type.IsAddressSource() || len(op.Data) != 1 {
		return nil
	}
	var pool record.Pool
	if op.Type == record.TypePool {
		var err error
		if pool, err = record.ParsePool(string(op.Data[0])); err != nil {
			return nil // applying the op reports the error
		}
	}
	addresses, generated := slices.Concat(pool.Groups...), hasAddressSource(view, op.Owner)
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		previous := addressesAt(view, op.Owner, t)
		switch {
		case len(previous) == 0:
		case op.Type == record.TypeAlias:
			target := record.Name(op.Data[0])
			if _, isLocal := view.ZoneOf(target); !isLocal {
				if !generated {
					warnings = append(warnings,
						fmt.Sprintf("the %s records of %s are replaced by those of %s, if it has any", t, op.Owner, target))
				}
			} else if len(addressesAt(view, target, t)) == 0 {
				warnings = append(warnings,
					fmt.Sprintf("%s loses its %s records unless %s has some: an ALIAS provides all addresses of its name",
						op.Owner, t, target))
			}
		case !slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Is4() == (t == record.TypeA) }):
			warnings = append(warnings, fmt.Sprintf("%s loses its %s records: a POOL provides all addresses of its name", op.Owner, t))
		case !generated:
			removed := slices.DeleteFunc(previous, func(a netip.Addr) bool { return slices.Contains(addresses, a) })
			if len(removed) > 0 {
				warnings = append(warnings, fmt.Sprintf("%s loses %s: a POOL provides all addresses of its name",
					op.Owner, strings.Trim(fmt.Sprint(removed), "[]")))
			}
		}
	}
	return warnings
}

// hasAddressSource reports whether a POOL or an ALIAS already generates the addresses of a name.
func hasAddressSource(view operator.Reader, owner record.Name) bool {
	zone, inZone := view.ZoneOf(owner)
	if !inZone {
		return false
	}
	for source := range operator.Complete(view).AddressSourcesAt(zone, owner) {
		if source.View == "" {
			return true
		}
	}
	return false
}

// addressesAt returns the addresses in the A or AAAA records of a name.
func addressesAt(view operator.Reader, owner record.Name, t record.Type) (list []netip.Addr) {
	set, _, _ := operator.LookupRRset(view, owner, t)
	for _, data := range set.Data {
		if a, ok := netip.AddrFromSlice(data); ok {
			list = append(list, a)
		}
	}
	return list
}

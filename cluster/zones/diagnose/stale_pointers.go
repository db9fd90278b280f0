package diagnose

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// StalePTRWarnings returns a warning for each PTR record that still points to a host after it has
// lost the addresses in replaced. Automatic PTR records get none, since they follow the host.
func StalePTRWarnings(view store.Reader, replaced record.RRset) (warnings []string) {
	if !isAddress(replaced.Type) {
		return nil
	}

	host := replaced.Name
	for _, data := range replaced.Data {
		addr, ok := netip.AddrFromSlice(data)
		if !ok {
			continue
		}

		names := pointerNames(view, addr)
		i := slices.IndexFunc(names, func(name record.Name) bool { return hasManualPTR(view, name, host) })
		if i >= 0 {
			warnings = append(warnings, fmt.Sprintf("the old address %s keeps its manual PTR record for %s; move or remove it at %s",
				addr, host.WithoutDot(), names[i].WithoutDot()))
		}
	}
	return warnings
}

// pointerNames returns the names that may have the PTR record of an address: its reverse name, and
// those in classless zones (RFC 2317).
func pointerNames(view store.Reader, addr netip.Addr) []record.Name {
	name := record.ReverseName(addr)
	if alias, _, _ := operator.LookupRRset(view, name, record.TypeCNAME); len(alias.Data) > 0 {
		return []record.Name{record.Name(alias.Data[0])}
	}

	// The CNAME record is usually in a zone of the provider, so try the customary names of zones.
	names := []record.Name{name}
	for bits := 25; addr.Is4() && bits < 32; bits++ {
		network := netip.PrefixFrom(addr, bits).Masked()
		withLength := name.Parent().Below(fmt.Sprintf("%d/%d", network.Addr().As4()[3], bits))
		for _, apex := range append(reverse.ZonesOf(network), withLength) {
			if classless, ok := reverse.NameIn(apex, addr); ok {
				names = append(names, classless)
			}
		}
	}
	return names
}

// hasManualPTR reports whether a name has a PTR record for a host that the cluster does not maintain.
func hasManualPTR(view store.Reader, name, host record.Name) bool {
	zone, _ := view.ZoneOf(name)
	set := operator.ReadRRset(view, zone, name, record.TypePTR)
	return slices.ContainsFunc(set.Data, func(target []byte) bool {
		return host.Equal(record.Name(target)) && set.Ownerships.Of(record.TypePTR, target).Owner != record.OwnerReverse
	})
}

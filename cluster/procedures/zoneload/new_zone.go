package zoneload

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ParseNewApexes parses the name of a zone, or returns the reverse zones of a network.
func ParseNewApexes(text string) ([]record.Name, error) {
	address, length, hasLength := strings.Cut(text, "/")
	if _, err := netip.ParseAddr(address); err != nil || !hasLength || strings.Contains(length, ".") {
		apex, err := ParseNewZone(text)
		return []record.Name{apex}, cmp.Or(err, zonefile.CheckTypedName(text))
	}
	network, err := ParseReverseNetwork(text)
	if err != nil {
		return nil, err
	}
	return reverse.ZonesOf(network), nil
}

// ZoneText returns the name of the reverse zone for a network, and any other text unchanged. A network
// with several reverse zones is an error.
func ZoneText(text string) (string, error) {
	network, _ := netip.ParsePrefix(text)
	if network.Bits() <= 0 || network.IsSingleIP() {
		return text, nil
	}

	zones := reverse.ZonesOf(network)
	if len(zones) > 1 {
		return "", fmt.Errorf("%s has %d reverse zones, from %s to %s; name one at a time", text, len(zones), zones[0], zones[len(zones)-1])
	}
	return zones[0].String(), nil
}

// ParseReverseNetwork parses a network that is to get reverse zones.
func ParseReverseNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if err != nil || network.Bits() == 0 || network.IsSingleIP() {
		return network, fmt.Errorf("invalid network %q; for example 192.168.1.0/24 or fd00:1::/64", text)
	}
	return network.Masked(), nil
}

// ParseNameServers parses the name servers of a new zone, NAME[=ADDRESS,...]. It returns the names, and
// operations that add the addresses.
func ParseNameServers(apex record.Name, list []string) (servers []record.Name, addresses []record.Op, err error) {
	for _, text := range list {
		name, after, given := strings.Cut(text, "=")
		if _, err := netip.ParseAddr(name); err == nil {
			return nil, nil, fmt.Errorf("%s is an address; expected a name, for example ns1.%s=%s",
				name, strings.TrimSuffix(apex.String(), "."), name)
		}
		if mistake := zonefile.NameMistake(name); mistake != "" {
			return nil, nil, fmt.Errorf("the name %q %s; use --ns once for each name server", name, mistake)
		}
		server, err := zonefile.ParseName(name)
		switch {
		case err != nil:
			return nil, nil, err
		case diagnose.LooksUnqualified(server) && !strings.HasSuffix(name, "."):
			return nil, nil, fmt.Errorf("%s is a top-level name, since names are absolute; did you mean %s?",
				server, diagnose.Qualify(server, apex))
		case given && !server.In(apex):
			return nil, nil, fmt.Errorf("%s is not in %s, so its addresses belong to another zone; omit them", name, apex)
		case slices.ContainsFunc(servers, server.Equal):
			return nil, nil, fmt.Errorf("duplicate name server %s", name)
		}
		servers = append(servers, server)
		if !given {
			continue
		}
		for text := range strings.SplitSeq(after, ",") {
			addr, err := netip.ParseAddr(text)
			if err != nil || addr.Zone() != "" {
				return nil, nil, fmt.Errorf("invalid address %q of %s; for example %s=192.0.2.1,2001:db8::1", text, name, name)
			}
			addresses = append(addresses, AddAddressOp(server, addr))
		}
	}
	return servers, addresses, nil
}

// AddAddressOp returns the operation that adds an A or AAAA record.
func AddAddressOp(name record.Name, addr netip.Addr) record.Op {
	t := record.TypeAAAA
	if addr.Is4() {
		t = record.TypeA
	}
	return record.AddOp("", name, t, zoneconfig.DefaultTTL, addr.AsSlice())
}

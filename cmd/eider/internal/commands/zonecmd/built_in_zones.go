package zonecmd

import (
	"fmt"
	"slices"
	"strings"
)

// builtInZones returns the zones below a top-level domain that resolvers answer themselves, as empty zones:
// those of RFC 6303, RFC 7534, RFC 7793, RFC 8375, RFC 9462 and RFC 9665.
func builtInZones() []string {
	ipv4 := strings.Fields("0 10 127 254.169 168.192 2.0.192 100.51.198 113.0.203 255.255.255.255")
	for second := 16; second <= 31; second++ { // 172.16.0.0/12
		ipv4 = append(ipv4, fmt.Sprintf("%d.172", second))
	}
	for second := 64; second <= 127; second++ { // 100.64.0.0/10
		ipv4 = append(ipv4, fmt.Sprintf("%d.100", second))
	}

	zeros := strings.Repeat(".0", 31)
	ipv6 := []string{"0" + zeros, "1" + zeros, "d.f", "8.e.f", "9.e.f", "a.e.f", "b.e.f", "8.b.d.0.1.0.0.2"}

	zones := []string{"empty.as112.arpa", "home.arpa", "resolver.arpa", "service.arpa"}
	for _, labels := range ipv4 {
		zones = append(zones, labels+".in-addr.arpa")
	}
	for _, labels := range ipv6 {
		zones = append(zones, labels+".ip6.arpa")
	}
	return zones
}

// builtInZonesBelow returns the built-in zones that are not among the zones, but lie inside one of them. A
// resolver prefers them to the larger zone, unless its configuration names them.
func builtInZonesBelow(zones []string) []string {
	isListed := make(map[string]bool, len(zones))
	for _, zone := range zones {
		isListed[zone] = true
	}

	return slices.DeleteFunc(builtInZones(), func(builtIn string) bool {
		if isListed[builtIn] {
			return true
		}
		for parent := builtIn; parent != ""; {
			_, parent, _ = strings.Cut(parent, ".")
			if isListed[parent] {
				return false
			}
		}
		return true
	})
}

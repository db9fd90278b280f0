package plan

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
)

const dnsPort = 53

// AddListener records a listen address of the old server. An empty host means all addresses, an
// empty port 53. Hosts that are not IP addresses, such as interface names, are ignored.
func (p *Plan) AddListener(host, port string) {
	n, err := strconv.ParseUint(cmp.Or(port, strconv.Itoa(dnsPort)), 10, 16)
	if err != nil || n == 0 {
		return
	}
	addr := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if host != "" {
		if addr, err = netip.ParseAddr(host); err != nil {
			return
		}
	}
	if addr.IsUnspecified() {
		addr = netip.IPv6Loopback()
		if host == "0.0.0.0" {
			addr = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
	}
	if at := netip.AddrPortFrom(addr, uint16(n)); !slices.Contains(p.Listens, at) {
		p.Listens = append(p.Listens, at)
	}
}

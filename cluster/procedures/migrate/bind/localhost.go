package bind

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

// In named, the element "localhost" matches all addresses of its host. That host is to be retired,
// so the import treats the element in two ways:
//   - Where it allows access, only 127.0.0.1 and ::1 get that access.
//   - Where it denies access, all known addresses of the host are denied. This includes a view that
//     it selects: its clients do not reach the later views.

// loopback contains the addresses that every host has.
var loopback = plan.Addresses(netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128"))

// ownAddressOptions are the options whose addresses belong to the host.
var ownAddressOptions = []string{
	"listen-on", "listen-on-v6", "notify-source", "notify-source-v6", "transfer-source", "transfer-source-v6",
	"query-source", "query-source-v6",
}

// findHostAddresses sets [plan.Plan.Host] to the known addresses of the old host: those in
// [plan.Options.Addresses], and those that the configuration reveals.
func (r *reader) findHostAddresses(all []statement) {
	r.plan.Host = nil
	for _, addr := range slices.Concat(r.Addresses, configuredAddresses(all, false)) {
		addr = addr.Unmap()
		isUsable := addr.IsGlobalUnicast() || addr.IsLoopback()
		if isUsable && !loopback.Contains(addr) && !slices.Contains(r.plan.Host, addr) {
			r.plan.Host = append(r.plan.Host, addr)
		}
	}
}

// configuredAddresses returns the addresses that the [ownAddressOptions] in block have, at any
// depth. isOwn means that block is itself part of such an option.
func configuredAddresses(block []statement, isOwn bool) (addresses []netip.Addr) {
	for i := range block {
		isOwn := isOwn || slices.Contains(ownAddressOptions, block[i].name())
		for _, w := range block[i].words {
			addresses = append(addresses, configuredAddresses(w.block, isOwn)...)
			if !isOwn {
				continue
			}
			if addr, err := netip.ParseAddr(w.text); err == nil {
				addresses = append(addresses, addr)
			}
		}
	}
	return addresses
}

// matchLocalhost converts the element "localhost".
func (r *reader) matchLocalhost(at plan.Location) plan.Match {
	if len(r.plan.Host) > 0 {
		r.plan.Difference(at, plan.HintPrefix+" for other addresses",
			"\"localhost\" allows only 127.0.0.1 and ::1; what it denies is also denied to %v", r.plan.Host)
	} else {
		r.plan.Difference(at, plan.HintPrefix+" for other addresses", "\"localhost\" is imported as 127.0.0.1 and ::1")
	}
	if r.Files.Root != "" {
		r.plan.Difference(at, "list them next to \"localhost\" in the copy of the configuration",
			"with --root, the old host may have further addresses, which are treated like those of any other client")
	}
	return plan.Match{Set: loopback, Possibly: plan.SetOf(r.plan.Host)}
}

package powerdns

import (
	"net/netip"
	"strconv"
)

// addListeners records the addresses in `local-address`. The default is all addresses.
func (r *reader) addListeners() {
	port := r.settings["local-port"].value
	hosts := r.list("local-address")
	if len(hosts) == 0 {
		r.plan.AddListener("", port)
	}
	for _, h := range hosts {
		if at, err := netip.ParseAddrPort(h); err == nil {
			r.plan.AddListener(at.Addr().String(), strconv.Itoa(int(at.Port())))
			continue
		}
		r.plan.AddListener(h, port)
	}
}

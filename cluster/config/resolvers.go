package config

import "net/netip"

// MaxResolvers is the maximum number of resolvers. They are tried in order.
const MaxResolvers = 8

const resolversExample = `["192.0.2.53", "[2001:db8::53]:5353"]`

// resolvers decodes addresses with an optional port; the default is 53.
func (d *decoder) resolvers(to *[]netip.AddrPort) func(string, any) {
	return func(path string, v any) {
		list, ok := v.([]any)
		if !ok || len(list) > MaxResolvers {
			d.problem("%s: %s is not a list of at most %d addresses; for example %s", path, describe(v), MaxResolvers, resolversExample)
			return
		}
		*to = nil
		for i, item := range list {
			text, _ := item.(string)
			at, err := netip.ParseAddrPort(text)
			if a, bad := netip.ParseAddr(text); bad == nil {
				at, err = netip.AddrPortFrom(a, 53), nil
			}
			if err != nil || at.Port() == 0 {
				d.problem("%s[%d]: %s is not an IP address with an optional port; for example %s", path, i, describe(item), resolversExample)
				continue
			}
			*to = append(*to, at)
		}
	}
}

package countries

import "net/netip"

// Merge adds the address family that is missing in m from other, and returns the packed result.
// Some publishers provide separate files for IPv4 and IPv6. ok is false if m has both families, or
// if other does not have the missing one.
func (m *Map) Merge(other *Map) (packed []byte, ok bool) {
	b := Builder{About: m.About}
	for i, width := range [...]int{32, 128} {
		from := m
		if !m.hasFamily(i) && other.hasFamily(i) {
			from, ok = other, true
		}
		at := position{}
		for _, l := range from.families[i] {
			if err := b.Add(netip.PrefixFrom(at.addr(width), int(l.bits)), from.locations[l.location]); err != nil {
				return nil, false // together they exceed the maximum number of locations
			}
			at, _ = at.next(int(l.bits))
		}
	}
	if !ok {
		return nil, false
	}
	return b.Pack(), true
}

// hasFamily reports whether any address of a family has a location.
func (m *Map) hasFamily(family int) bool {
	for _, l := range m.families[family] {
		if l.location != 0 {
			return true
		}
	}
	return false
}

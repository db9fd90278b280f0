package prefixes

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

func prefixes(list ...string) (out []netip.Prefix) {
	for _, p := range list {
		out = append(out, netip.MustParsePrefix(p))
	}
	return out
}

func TestPrefixTable(t *testing.T) {
	for _, tt := range []struct {
		rule      string
		yes, no   []netip.Prefix
		otherwise bool
		addr      string
		want      bool
	}{
		{"in neither list", prefixes("10.0.0.0/8"), nil, false, "192.0.2.1", false},
		{"in neither list, default true", nil, prefixes("10.0.0.0/8"), true, "192.0.2.1", true},
		{"first address", prefixes("10.0.0.0/8"), nil, false, "10.0.0.0", true},
		{"last address", prefixes("10.0.0.0/8"), nil, false, "10.255.255.255", true},
		{"the following address", prefixes("10.0.0.0/8"), nil, false, "11.0.0.0", false},
		{"a prefix written with host bits", prefixes("10.9.9.9/8"), nil, false, "10.0.0.1", true},
		{"the longest prefix wins, no within yes", prefixes("10.0.0.0/8"), prefixes("10.1.0.0/16"), false, "10.1.2.3", false},
		{"after a longer prefix", prefixes("10.0.0.0/8"), prefixes("10.1.0.0/16"), false, "10.2.0.0", true},
		{"the longest prefix wins, yes within no", prefixes("10.1.0.0/16"), prefixes("10.0.0.0/8"), true, "10.1.2.3", true},
		{"equal prefixes: no wins", prefixes("10.0.0.0/8"), prefixes("10.0.0.0/8"), true, "10.0.0.1", false},
		{"the last address", prefixes("255.255.255.255/32"), nil, false, "255.255.255.255", true},
		{"0.0.0.0/0 does not match IPv6", prefixes("0.0.0.0/0"), nil, false, "2001:db8::1", false},
		{"::/0 does not match IPv4", prefixes("::/0"), nil, false, "192.0.2.1", false},
		{"IPv4 in IPv6 is IPv4", prefixes("192.0.2.0/24"), nil, false, "::ffff:192.0.2.1", true},
		{"IPv6", prefixes("2001:db8::/32"), prefixes("2001:db8:1::/48"), false, "2001:db8:2::1", true},
		{"IPv6, longer", prefixes("2001:db8::/32"), prefixes("2001:db8:1::/48"), false, "2001:db8:1:ffff::1", false},
	} {
		if got := FromLists(tt.yes, tt.no, tt.otherwise).Of(netip.MustParseAddr(tt.addr)); got != tt.want {
			t.Errorf("%s: %s: got %v, want %v", tt.rule, tt.addr, got, tt.want)
		}
	}
}

// Random tables give the same results as checking every prefix.
func TestPrefixTableAgainstModel(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	addr := func() netip.Addr { // few bits differ, so that prefixes are nested or adjacent
		if rnd.IntN(2) == 0 {
			return netip.AddrFrom4([4]byte{10, byte(rnd.IntN(4)), byte(rnd.IntN(2)) * 255, byte(rnd.IntN(4))})
		}
		return netip.AddrFrom16([16]byte{0x20, 1, byte(rnd.IntN(4)), 15: byte(rnd.IntN(4))})
	}
	for range 500 {
		var lists [2][]netip.Prefix
		for range rnd.IntN(8) {
			a := addr()
			i := rnd.IntN(2)
			lists[i] = append(lists[i], netip.PrefixFrom(a, rnd.IntN(a.BitLen()+1)))
		}
		otherwise := rnd.IntN(2) == 0
		table := FromLists(lists[1], lists[0], otherwise)
		for range 50 {
			a := addr()
			want := otherwise
			longest := -1
			for i, list := range lists {
				for _, p := range list {
					if p.Contains(a) && p.Bits() > longest {
						want = i == 1
						longest = p.Bits()
					}
				}
			}
			if got := table.Of(a); got != want {
				t.Fatalf("yes %v no %v otherwise %v: %v: got %v", lists[1], lists[0], otherwise, a, got)
			}
		}
	}
}

// RFC 7871 section 7.2.1: all addresses of the returned prefix have the same value, and no shorter
// prefix has this property.
func TestAround(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		var b Builder[uint8]
		var values [256]uint8
		for i := range values { // values for 10.0.0.0/24 and 2001:db8::/120
			values[i] = uint8(rnd.IntN(20) / 19)
		}
		b.From(netip.IPv4Unspecified(), 0)
		b.From(netip.IPv6Unspecified(), 0)
		v4 := netip.MustParseAddr("10.0.0.0")
		v6 := netip.MustParseAddr("2001:db8::")
		for i := range values {
			b.From(v4, values[i])
			b.From(v6, values[i])
			v4 = v4.Next()
			v6 = v6.Next()
		}
		b.From(v4, 0)
		b.From(v6, 0)
		table := b.Table()
		at := rnd.IntN(256)
		for _, a := range []netip.Addr{
			netip.AddrFrom4([4]byte{10, 0, 0, byte(at)}),
			netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 15: byte(at)}),
		} {
			got, length := table.LookupWithScope(a)
			same := func(length int) bool {
				low := a.BitLen() - length
				if low > 8 {
					return !slices.Contains(values[:], 1)
				}
				size := 1 << low
				first := at / size * size
				return !slices.Contains(values[first:first+size], 1-values[at])
			}
			if got != values[at] || table.Of(a) != got || !same(length) || (length > 0 && same(length-1)) {
				t.Fatalf("%v has value %d in /%d; %v", a, got, length, values)
			}
		}
	}
}

// A table with an index returns the value of each range.
func TestIndexedTable(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	var long, short Builder[uint16]
	starts := map[netip.Addr]uint16{}
	at4 := uint32(0)
	at6 := uint32(0)
	for i := range 3 * minIndexed {
		value := uint16(i)
		four := netip.AddrFrom4([4]byte{byte(at4 >> 24), byte(at4 >> 16), byte(at4 >> 8), byte(at4)})
		six := netip.AddrFrom16([16]byte{byte(at6 >> 24), byte(at6 >> 16), byte(at6 >> 8), byte(at6)})
		for _, a := range []netip.Addr{four, six} {
			long.From(a, value)
			starts[a] = value
		}
		at4, at6 = at4+1+uint32(rnd.IntN(300_000)), at6+1+uint32(rnd.IntN(300_000))
	}
	short.From(netip.IPv4Unspecified(), 1)
	if table := long.Table(); table.v4.index == nil || table.v6.index == nil || short.Table().v4.index != nil {
		t.Fatal("no index, or one for a short list")
	}
	table := long.Table()
	for a, value := range starts {
		if got := table.Of(a); got != value {
			t.Fatalf("%v has value %d, want %d", a, got, value)
		}
		if before := a.Prev(); value > 0 && table.Of(before) != value-1 {
			t.Fatalf("%v has value %d, want %d", before, table.Of(before), value-1)
		}
	}
}

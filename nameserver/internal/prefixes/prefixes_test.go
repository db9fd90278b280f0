package prefixes

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func prefixes(list ...string) (out []netip.Prefix) {
	for _, p := range list {
		out = append(out, netip.MustParsePrefix(p))
	}
	return out
}

func TestPrefixTable(t *testing.T) {
	tests := []struct {
		rule      string
		yes, no   []netip.Prefix
		otherwise bool
		addr      string
		want      bool
	}{
		{rule: "in neither list", yes: prefixes("10.0.0.0/8"), addr: "192.0.2.1", want: false},
		{rule: "in neither list, default true", yes: nil, no: prefixes("10.0.0.0/8"), otherwise: true, addr: "192.0.2.1", want: true},
		{rule: "first address", yes: prefixes("10.0.0.0/8"), addr: "10.0.0.0", want: true},
		{rule: "last address", yes: prefixes("10.0.0.0/8"), addr: "10.255.255.255", want: true},
		{rule: "the following address", yes: prefixes("10.0.0.0/8"), addr: "11.0.0.0", want: false},
		{rule: "a prefix written with host bits", yes: prefixes("10.9.9.9/8"), addr: "10.0.0.1", want: true},
		{
			rule: "the longest prefix wins, no within yes",
			yes:  prefixes("10.0.0.0/8"),
			no:   prefixes("10.1.0.0/16"),
			addr: "10.1.2.3",
			want: false,
		},
		{rule: "after a longer prefix", yes: prefixes("10.0.0.0/8"), no: prefixes("10.1.0.0/16"), addr: "10.2.0.0", want: true},
		{
			rule:      "the longest prefix wins, yes within no",
			yes:       prefixes("10.1.0.0/16"),
			no:        prefixes("10.0.0.0/8"),
			otherwise: true,
			addr:      "10.1.2.3",
			want:      true,
		},
		{
			rule:      "equal prefixes: no wins",
			yes:       prefixes("10.0.0.0/8"),
			no:        prefixes("10.0.0.0/8"),
			otherwise: true,
			addr:      "10.0.0.1",
			want:      false,
		},
		{rule: "the last address", yes: prefixes("255.255.255.255/32"), addr: "255.255.255.255", want: true},
		{rule: "0.0.0.0/0 does not match IPv6", yes: prefixes("0.0.0.0/0"), addr: "2001:db8::1", want: false},
		{rule: "::/0 does not match IPv4", yes: prefixes("::/0"), addr: "192.0.2.1", want: false},
		{rule: "IPv4 in IPv6 is IPv4", yes: prefixes("192.0.2.0/24"), addr: "::ffff:192.0.2.1", want: true},
		{rule: "IPv6", yes: prefixes("2001:db8::/32"), no: prefixes("2001:db8:1::/48"), addr: "2001:db8:2::1", want: true},
		{rule: "IPv6, longer", yes: prefixes("2001:db8::/32"), no: prefixes("2001:db8:1::/48"), addr: "2001:db8:1:ffff::1", want: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, FromLists(tt.yes, tt.no, tt.otherwise).Of(netip.MustParseAddr(tt.addr)))
		})
	}
}

// longestMatch is the model of a table. lists contains the prefixes for false, and those for true.
func longestMatch(lists [2][]netip.Prefix, otherwise bool, a netip.Addr) bool {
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
	return want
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
			require.Equal(t, longestMatch(lists, otherwise, a), table.Of(a), "%v in %v", a, lists)
		}
	}
}

// tableOf returns a table with these values for 10.0.0.0/24 and 2001:db8::/120, and 0 elsewhere.
func tableOf(values [256]uint8) *Table[uint8] {
	var b Builder[uint8]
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
	return b.Table()
}

// RFC 7871 section 7.2.1: all addresses of the returned prefix have the same value, and no shorter
// prefix has this property.
func TestAround(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		var values [256]uint8
		for i := range values {
			values[i] = uint8(rnd.IntN(20) / 19)
		}
		table := tableOf(values)
		at := rnd.IntN(256)

		for _, a := range []netip.Addr{
			netip.AddrFrom4([4]byte{10, 0, 0, byte(at)}),
			netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 15: byte(at)}),
		} {
			got, length := table.LookupWithScope(a)
			isUniform := func(length int) bool {
				low := a.BitLen() - length
				if low > 8 {
					return !slices.Contains(values[:], 1)
				}
				size := 1 << low
				first := at / size * size
				return !slices.Contains(values[first:first+size], 1-values[at])
			}

			require.Equal(t, values[at], got, "%v", a)
			require.Equal(t, got, table.Of(a), "%v", a)
			require.True(t, isUniform(length), "the scope %v/%d is too wide", a, length)
			if length > 0 {
				require.False(t, isUniform(length-1), "the scope %v/%d is too narrow", a, length)
			}
		}
	}
}

// A table with an index returns the value of each range.
func TestIndexedTable(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	var long Builder[uint16]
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

		at4 += 1 + uint32(rnd.IntN(300_000))
		at6 += 1 + uint32(rnd.IntN(300_000))
	}

	table := long.Table()
	require.NotNil(t, table.v4.index)
	require.NotNil(t, table.v6.index)

	table = long.Table()
	for a, value := range starts {
		require.Equal(t, value, table.Of(a), "%v", a)
		if value > 0 {
			require.Equal(t, value-1, table.Of(a.Prev()), "before %v", a)
		}
	}
}

func TestShortTableHasNoIndex(t *testing.T) {
	var short Builder[uint16]
	short.From(netip.IPv4Unspecified(), 1)

	assert.Nil(t, short.Table().v4.index)
}

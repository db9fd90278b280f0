package geoip

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// randomNetworks returns sorted networks of both families that do not overlap.
func randomNetworks(r *rand.Rand) []netip.Prefix {
	var list []netip.Prefix
	for range r.IntN(60) {
		var b [16]byte
		for i := range b {
			b[i] = byte(r.Uint32()) & 0x81 // so that many networks are close to each other
		}
		a := netip.AddrFrom16(b)
		if r.IntN(2) == 0 {
			a = netip.AddrFrom4([4]byte(b[:4]))
		}

		p, _ := a.Prefix(r.IntN(a.BitLen() + 1))
		if !slices.ContainsFunc(list, p.Overlaps) {
			list = append(list, p)
		}
	}

	slices.SortFunc(list, netip.Prefix.Compare)
	return list
}

// Each address has the place of the network that contains it.
func TestPlaceOfAddress(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	codes := []Location{
		{Country: "DE", Continent: "EU"},
		{Country: "FR", Continent: "EU"},
		{Country: "US", Continent: "NA"},
		{Country: "", Continent: "AS"},
		{Country: "AQ", Continent: ""},
		{},
	}

	for range 200 {
		list := randomNetworks(r)
		var b Builder
		at := map[netip.Prefix]Location{}
		for _, p := range list {
			at[p] = codes[r.IntN(len(codes))]
			require.NoError(t, b.Add(p, at[p]))
		}

		m, err := Read(b.Pack())
		require.NoError(t, err)

		check := func(a netip.Addr) {
			var want Location
			for _, p := range list {
				if p.Contains(a) {
					want = at[p]
				}
			}
			require.Equal(t, want, m.Of(a), "%v", a)
		}

		check(netip.IPv4Unspecified())
		check(netip.IPv6Unspecified())
		check(netip.MustParseAddr("255.255.255.255"))
		check(netip.MustParseAddr("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"))

		for _, p := range list {
			check(p.Addr())
			if before := p.Addr().Prev(); before.IsValid() {
				check(before)
			}
		}
	}
}

func TestNetworksInOrder(t *testing.T) {
	t.Parallel()
	var b Builder
	add := func(prefix string) error {
		return b.Add(netip.MustParsePrefix(prefix), Location{Country: "DE", Continent: "EU"})
	}

	assert.NoError(t, add("10.0.0.0/8"))
	assert.Error(t, add("10.1.0.0/16"), "within the previous network")
	assert.Error(t, add("9.0.0.0/8"), "before the previous network")
	assert.NoError(t, add("2001:db8::/32"))
	assert.NoError(t, add("11.0.0.0/8"), "each family has its own order")
	assert.Error(t, add("::/0"), "around the previous network")
	assert.NoError(t, add("255.0.0.0/8"))
	assert.Error(t, add("255.255.0.0/16"), "within the last network")

	m, err := Read(b.Pack())
	require.NoError(t, err)
	assert.Len(t, m.Locations(), 1)
	assert.LessOrEqual(t, m.Networks(), 60)
}

func FuzzRead(f *testing.F) {
	var b Builder
	_ = b.Add(netip.MustParsePrefix("10.0.0.0/8"), Location{Country: "DE", Continent: "EU"})
	f.Add(b.Pack())
	f.Add([]byte(magic))

	f.Fuzz(func(t *testing.T, packed []byte) {
		m, err := Read(packed)
		if err != nil {
			assert.ErrorIs(t, err, ErrInvalidMap)
			return
		}
		m.Of(netip.MustParseAddr("192.0.2.1"))
	})
}

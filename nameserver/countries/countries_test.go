package countries

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

// Each address has the place of the network that contains it.
func TestPlaceOfAddress(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	codes := []Location{{"DE", "EU"}, {"FR", "EU"}, {"US", "NA"}, {"", "AS"}, {"AQ", ""}, {}}
	for range 200 {
		var list []netip.Prefix
		for range r.IntN(60) {
			var b [16]byte
			for i := range b {
				b[i] = byte(r.Uint32()) & 0x81 // so that many networks are close to each other
			}
			a := netip.AddrFrom16(b)
			width := 128
			if r.IntN(2) == 0 {
				a = netip.AddrFrom4([4]byte(b[:4]))
				width = 32
			}
			p, _ := a.Prefix(r.IntN(width + 1))
			if !slices.ContainsFunc(list, p.Overlaps) {
				list = append(list, p)
			}
		}
		slices.SortFunc(list, netip.Prefix.Compare)
		var b Builder
		at := map[netip.Prefix]Location{}
		for _, p := range list {
			at[p] = codes[r.IntN(len(codes))]
			if err := b.Add(p, at[p]); err != nil {
				t.Fatal(err)
			}
		}
		m, err := Read(b.Pack())
		if err != nil {
			t.Fatal(err)
		}
		check := func(a netip.Addr) {
			var want Location
			for _, p := range list {
				if p.Contains(a) {
					want = at[p]
				}
			}
			if got := m.Of(a); got != want {
				t.Fatalf("%v is in %+v, want %+v; %v", a, got, want, at)
			}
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
	for _, tt := range []struct {
		prefix string
		good   bool
	}{
		{"10.0.0.0/8", true},
		{"10.1.0.0/16", false},
		{"9.0.0.0/8", false},
		{"2001:db8::/32", true},
		{"11.0.0.0/8", true},
		{"::/0", false},
		{"255.0.0.0/8", true},
		{"255.255.0.0/16", false},
	} {
		if err := b.Add(netip.MustParsePrefix(tt.prefix), Location{"DE", "EU"}); (err == nil) != tt.good {
			t.Errorf("Add(%s) = %v, want success: %t", tt.prefix, err, tt.good)
		}
	}
	m, err := Read(b.Pack())
	if err != nil {
		t.Fatal(err)
	}
	if list := m.Locations(); len(list) != 1 || m.Networks() > 60 {
		t.Errorf("%d networks in %v", m.Networks(), list)
	}
}

func FuzzRead(f *testing.F) {
	var b Builder
	_ = b.Add(netip.MustParsePrefix("10.0.0.0/8"), Location{"DE", "EU"})
	f.Add(b.Pack())
	f.Add([]byte(magic))
	f.Fuzz(func(t *testing.T, packed []byte) {
		m, err := Read(packed)
		if err != nil {
			if !errors.Is(err, ErrInvalidMap) {
				t.Errorf("unexpected error: %v", err)
			}
			return
		}
		m.Of(netip.MustParseAddr("192.0.2.1"))
	})
}

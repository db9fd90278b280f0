package record

import (
	"math"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
)

// chosenAddress returns the address that a client gets from a pool with weights.
func chosenAddress(from netip.Addr, weights map[string]int) (chosen string) {
	lowest := uint64(math.MaxUint64)
	for a, w := range weights {
		if lot := ClientOf(from).Lot(SeedOf(netip.MustParseAddr(a)), w); lot < lowest {
			lowest = lot
			chosen = a
		}
	}
	return chosen
}

// clients returns consecutive addresses, like those of real clients.
func clients(n int) (list []netip.Addr) {
	for i := range n / 2 {
		list = append(list, netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}),
			netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 0, byte(i >> 16), byte(i >> 8), byte(i), 15: 1}))
	}
	return list
}

// The clients of each address are proportional to its weight, within four standard deviations.
func TestSharesAreProportionalToWeights(t *testing.T) {
	all := clients(200_000)
	for _, weights := range []map[string]int{
		{"192.0.2.10": 9, "192.0.2.11": 1},
		{"192.0.2.10": 1000, "192.0.2.11": 1},
		{"192.0.2.1": 1, "192.0.2.2": 1, "192.0.2.3": 1, "2001:db8::1": 1, "2001:db8::2": 1},
		{"192.0.2.1": 5, "192.0.2.2": 30, "192.0.2.3": 15, "192.0.2.4": 50},
	} {
		sum := 0
		for _, w := range weights {
			sum += w
		}

		got := map[string]int{}
		for _, from := range all {
			got[chosenAddress(from, weights)]++
		}

		for a, w := range weights {
			part := float64(w) / float64(sum)
			want := part * float64(len(all))
			tolerance := 4 * math.Sqrt(part*(1-part)*float64(len(all)))
			assert.InDelta(t, want, got[a], tolerance, "%v: %s", weights, a)
		}
	}
}

// A change of one address only moves clients from or to that address.
func TestOnlyAffectedClientsMove(t *testing.T) {
	before := map[string]int{"192.0.2.1": 5, "192.0.2.2": 30, "192.0.2.3": 15}
	tests := []struct {
		rule, changed string // only clients of this address may move
		after         map[string]int
	}{
		{rule: "an address fails", changed: "192.0.2.2", after: map[string]int{"192.0.2.1": 5, "192.0.2.3": 15}},
		{
			rule:    "an address is added",
			changed: "192.0.2.4",
			after:   map[string]int{"192.0.2.1": 5, "192.0.2.2": 30, "192.0.2.3": 15, "192.0.2.4": 9},
		},
		{rule: "a weight increases", changed: "192.0.2.1", after: map[string]int{"192.0.2.1": 50, "192.0.2.2": 30, "192.0.2.3": 15}},
		{rule: "a weight decreases", changed: "192.0.2.2", after: map[string]int{"192.0.2.1": 5, "192.0.2.2": 3, "192.0.2.3": 15}},
		{rule: "all weights are scaled", changed: "", after: map[string]int{"192.0.2.1": 50, "192.0.2.2": 300, "192.0.2.3": 150}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			moved := 0
			for _, from := range clients(20_000) {
				prev := chosenAddress(from, before)
				next := chosenAddress(from, tt.after)
				if prev == next {
					continue
				}
				moved++
				assert.Contains(t, []string{prev, next}, tt.changed, "client %v has moved", from)
			}

			assert.Equal(t, tt.changed == "", moved == 0, "%d clients have moved", moved)
		})
	}
}

// IPv4-mapped addresses equal their IPv4 address, and all addresses of an IPv6 /64 are one client.
func TestClientOf(t *testing.T) {
	tests := []struct {
		a, b string
		same bool
	}{
		{a: "192.0.2.1", b: "::ffff:192.0.2.1", same: true},
		{a: "192.0.2.1", b: "192.0.2.2", same: false},
		{a: "2001:db8::1", b: "2001:db8::ffff:1", same: true},
		{a: "2001:db8::1", b: "2001:db8:0:1::1", same: false},
	}

	for _, tt := range tests {
		assert.Equal(t, tt.same, ClientOf(netip.MustParseAddr(tt.a)) == ClientOf(netip.MustParseAddr(tt.b)), "%s and %s are one client",
			tt.a, tt.b)
	}
}

// Scores determine responses, so they must be equal in all releases.
func TestScoresAreStable(t *testing.T) {
	tests := map[string]struct{ ipv4, ipv6 uint64 }{
		"192.0.2.1":       {ipv4: 164357427167232, ipv6: 12805454014971904},
		"198.51.100.200":  {ipv4: 604721317179847, ipv6: 5589549344358400},
		"2001:db8:1:2::3": {ipv4: 192457994141696, ipv6: 12834632078721024},
	}

	for from, want := range tests {
		c := ClientOf(netip.MustParseAddr(from))

		assert.Equal(t, want.ipv4, c.Lot(SeedOf(netip.MustParseAddr("192.0.2.10")), 9), from)
		assert.Equal(t, want.ipv6, c.Lot(SeedOf(netip.MustParseAddr("2001:db8::1")), 1), from)
	}
}

func TestMinusLog2(t *testing.T) {
	for _, x := range []uint64{1, 3, 1 << 20, 1<<40 + 12345, 1 << 63, 3 << 62, math.MaxUint64 - 1<<40, math.MaxUint64} {
		want := -math.Log2(float64(x) / (1 << 64))
		got := float64(minusLog2(x)) / (1 << logBits)
		assert.InDelta(t, want, got, 5e-6, "-log2(%d)", x)
	}
}

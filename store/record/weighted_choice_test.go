package record

import (
	"fmt"
	"math"
	"net/netip"
	"testing"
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
		got := map[string]int{}
		for _, w := range weights {
			sum += w
		}
		for _, from := range all {
			got[chosenAddress(from, weights)]++
		}
		for a, w := range weights {
			part := float64(w) / float64(sum)
			want, tolerance := part*float64(len(all)), 4*math.Sqrt(part*(1-part)*float64(len(all)))
			if math.Abs(float64(got[a])-want) > tolerance {
				t.Errorf("%v: %s has %d of %d clients, want %.0f ± %.0f", weights, a, got[a], len(all), want, tolerance)
			}
		}
	}
}

// A change of one address only moves clients from or to that address.
func TestOnlyAffectedClientsMove(t *testing.T) {
	before := map[string]int{"192.0.2.1": 5, "192.0.2.2": 30, "192.0.2.3": 15}
	for _, tt := range []struct {
		rule, changed string // only clients of this address may move
		after         map[string]int
	}{
		{"an address fails", "192.0.2.2", map[string]int{"192.0.2.1": 5, "192.0.2.3": 15}},
		{"an address is added", "192.0.2.4", map[string]int{"192.0.2.1": 5, "192.0.2.2": 30, "192.0.2.3": 15, "192.0.2.4": 9}},
		{"a weight increases", "192.0.2.1", map[string]int{"192.0.2.1": 50, "192.0.2.2": 30, "192.0.2.3": 15}},
		{"a weight decreases", "192.0.2.2", map[string]int{"192.0.2.1": 5, "192.0.2.2": 3, "192.0.2.3": 15}},
		{"all weights are scaled", "", map[string]int{"192.0.2.1": 50, "192.0.2.2": 300, "192.0.2.3": 150}},
	} {
		moved := 0
		for _, from := range clients(20_000) {
			prev := chosenAddress(from, before)
			next := chosenAddress(from, tt.after)
			if prev == next {
				continue
			}
			moved++
			if prev != tt.changed && next != tt.changed {
				t.Errorf("%s: %v moved from %s to %s", tt.rule, from, prev, next)
			}
		}
		if (moved == 0) != (tt.changed == "") {
			t.Errorf("%s: %d clients moved", tt.rule, moved)
		}
	}
}

// IPv4-mapped addresses equal their IPv4 address, and all addresses of an IPv6 /64 are one client.
func TestClientOf(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		same bool
	}{
		{"192.0.2.1", "::ffff:192.0.2.1", true},
		{"192.0.2.1", "192.0.2.2", false},
		{"2001:db8::1", "2001:db8::ffff:1", true},
		{"2001:db8::1", "2001:db8:0:1::1", false},
	} {
		if same := ClientOf(netip.MustParseAddr(tt.a)) == ClientOf(netip.MustParseAddr(tt.b)); same != tt.same {
			t.Errorf("%s and %s are one client: %v, want %v", tt.a, tt.b, same, tt.same)
		}
	}
}

// Scores determine responses, so they must be equal in all releases.
func TestScoresAreStable(t *testing.T) {
	got := ""
	for _, from := range []string{"192.0.2.1", "198.51.100.200", "2001:db8:1:2::3"} {
		c := ClientOf(netip.MustParseAddr(from))
		got += fmt.Sprint(c.Lot(SeedOf(netip.MustParseAddr("192.0.2.10")), 9), " ",
			c.Lot(SeedOf(netip.MustParseAddr("2001:db8::1")), 1), "\n")
	}
	if want := "164357427167232 12805454014971904\n604721317179847 5589549344358400\n192457994141696 12834632078721024\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestMinusLog2(t *testing.T) {
	for _, x := range []uint64{1, 3, 1 << 20, 1<<40 + 12345, 1 << 63, 3 << 62, math.MaxUint64 - 1<<40, math.MaxUint64} {
		want := -math.Log2(float64(x) / (1 << 64))
		if got := float64(minusLog2(x)) / (1 << logBits); math.Abs(got-want) > 5e-6 {
			t.Errorf("-log2(%d / 2^64) = %v, want %v", x, got, want)
		}
	}
}

package record

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// Pools with weights use weighted rendezvous hashing: a client has a score (Lot) for each healthy
// address and gets the address with the lowest. If an address fails or its weight changes, clients
// only move from or to that address.

// Seed is the hash of a pool address.
type Seed uint64

// SeedOf returns the seed of an address.
func SeedOf(a netip.Addr) Seed {
	b := a.As16()
	return Seed(mix64(mix64(binary.BigEndian.Uint64(b[:])) ^ binary.BigEndian.Uint64(b[8:])))
}

// Client is the hash of a client address.
type Client uint64

// ClientOf returns the hash of a client address. For IPv6 it only uses the /64, since hosts and
// some resolvers change addresses within it.
func ClientOf(from netip.Addr) Client {
	from = from.Unmap()
	b := from.As16()
	if from.Is4() {
		return Client(mix64(binary.BigEndian.Uint64(b[8:])))
	}
	return Client(mix64(binary.BigEndian.Uint64(b[:])))
}

// Lot returns the score of a client for an address with a weight of at least 1. The share of
// clients for which an address has the lowest score is proportional to its weight. Lot uses integer
// arithmetic, so it is the same on all processors.
func (c Client) Lot(s Seed, weight int) uint64 {
	return minusLog2(mix64(uint64(c)^uint64(s))) << lotBits / uint64(max(weight, 1))
}

const (
	logBits  = 32 // fractional bits of a logarithm; the integer part has 7
	lotBits  = 20 // extra bits, so that dividing by a weight causes no ties
	logSteps = 8  // the table of logarithms has 1<<logSteps intervals
)

// mix64 is the finalizer of SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number
// generators, 2014).
func mix64(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// minusLog2 returns -log2(x / 2^64), accurate to five digits. For uniform input it has the
// exponential distribution that the division by a weight requires.
func minusLog2(x uint64) uint64 {
	x |= 1
	zeros := bits.LeadingZeros64(x)
	x = x << zeros << 1 // the bits after the leading 1

	// The first bits select an interval of the table, and the others interpolate within it.
	at := x >> (64 - logSteps)
	fraction := x << logSteps >> (64 - logBits)
	low := log2s[at]
	high := log2s[at+1]
	return uint64(zeros+1)<<logBits - (low + (high-low)*fraction>>logBits)
}

// log2s holds log2(1 + i / (len-1)), with logBits fractional bits. Squaring a number doubles its
// logarithm, so each squaring yields one bit: it is 1 if the square reaches 2, which is then halved.
var log2s = func() (table [1<<logSteps + 1]uint64) {
	for i := range 1 << logSteps {
		x := uint64(1<<logSteps+i) << (63 - logSteps) // from 1 to 2, with 63 fractional bits
		for range logBits {
			high, low := bits.Mul64(x, x)
			table[i] <<= 1
			x = high<<1 | low>>63
			if high>>63 != 0 {
				x = high
				table[i]++
			}
		}
	}
	table[1<<logSteps] = 1 << logBits
	return table
}()

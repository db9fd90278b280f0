// Package ratelimit limits the rate of responses and detects floods, without locks or allocations
// per packet. The caller decides which responses are counted together.
package ratelimit

import (
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"
)

const (
	// lineCount times ways buckets are the memory of a Limiter: 1 MiB for all workers. A
	// bucket matters only for one second after its last use.
	lineCount = 1 << 14
	// ways is the number of buckets per cache line; a key can be in any bucket of its line.
	ways = 8
	// maxTries limits the retries after another worker changed the same bucket. After that the
	// response is sent without being counted.
	maxTries = 4
	// burstTime is the time for which an idle client accumulates unused responses.
	burstTime = time.Second

	timeBits = 40 // bits of a bucket that hold the time in microseconds: 12 days
	timeMask = 1<<timeBits - 1
)

// Limiter is a fixed table that limits the rate of each key. A bucket is one word, changed by
// compare-and-swap: the upper bits of the key, and the time at which all admitted responses are
// paid off at the allowed rate (generic cell rate algorithm). So nothing needs to be refilled,
// cleaned up or locked, and a bucket whose time has passed counts as empty.
//
// If all buckets of a line are in use, the one with the earliest time is replaced: keys that occur
// once give way to limited ones, so a flood from many addresses cannot displace a limit.
type Limiter struct {
	lines    [lineCount][ways]atomic.Uint64
	seed     maphash.Seed // random, so that clients cannot predict which keys share a line
	interval uint64       // cost of a response in microseconds
}

// New returns a limiter for rate responses per second and key, at least 1.
func New(rate int) *Limiter {
	return &Limiter{seed: maphash.MakeSeed(), interval: max(uint64(time.Second/time.Microsecond)/uint64(rate), 1)}
}

// Allow counts a response for key at the time now, in microseconds. It returns false if the response
// exceeds the limit.
func (l *Limiter) Allow(key []byte, now uint64) bool { return l.allow(maphash.Bytes(l.seed, key), now) }

// allow is Allow for the hash of a key.
func (l *Limiter) allow(key, now uint64) bool {
	const burst = int64(burstTime / time.Microsecond)
	line := &l.lines[key%lineCount]
	tag := key >> timeBits

	for range maxTries {
		// Find the key's bucket, or else the one with the earliest time, which is replaced.
		at := 0
		old := uint64(0)
		ahead := int64(0) // microseconds until the key's admitted responses are paid off
		earliest := int64(1) << 62
		for i := range line {
			word := line[i].Load()
			spent := aheadOf(word, now)
			if spent > burst+int64(l.interval) || word == 0 {
				spent = -1 << timeBits // never used, or so old that the time has wrapped around
			}

			if word>>timeBits == tag && word != 0 {
				at = i
				old = word
				ahead = spent
				break
			}
			if spent < earliest {
				at = i
				old = word
				ahead = 0
				earliest = spent
			}
		}

		ahead = max(ahead, 0) + int64(l.interval)
		if ahead > burst {
			return false
		}
		if line[at].CompareAndSwap(old, tag<<timeBits|(now+uint64(ahead))&timeMask) {
			return true
		}
	}
	return true
}

// aheadOf returns by how many microseconds the time in a bucket is ahead of now, negative if it has
// passed.
func aheadOf(word, now uint64) int64 {
	return int64((word-now)<<(64-timeBits)) >> (64 - timeBits)
}

// ClientPrefix returns the /24 or /56 of an address as a number.
func ClientPrefix(a netip.Addr) uint64 {
	if a.Is4() || a.Is4In6() {
		b := a.As4()
		// Distinct from IPv6: ff00::/8 is multicast, which is never a source address.
		return 0xff<<56 | uint64(binary.BigEndian.Uint32(b[:])>>8)
	}
	b := a.As16()
	return binary.BigEndian.Uint64(b[:8]) &^ 0xff
}

// ClientNetwork returns the prefix whose connections and requests count as those of one client: an
// IPv4 address, or the /56 of an IPv6 subscriber.
func ClientNetwork(a netip.Addr) netip.Prefix {
	p, _ := a.Prefix(min(a.BitLen(), 56))
	return p
}

// PrefixOf is the inverse of ClientPrefix.
func PrefixOf(p uint64) netip.Prefix {
	if p>>56 == 0xff {
		var b [4]byte
		binary.BigEndian.PutUint32(b[:], uint32(p)<<8)
		return netip.PrefixFrom(netip.AddrFrom4(b), 24)
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], p)
	return netip.PrefixFrom(netip.AddrFrom16(b), 56)
}

// PrefixesOf applies PrefixOf to a list.
func PrefixesOf(list []uint64) []netip.Prefix {
	out := make([]netip.Prefix, len(list))
	for i, p := range list {
		out[i] = PrefixOf(p)
	}
	return out
}

package ratelimit

import (
	"slices"
	"sync/atomic"
)

const (
	// FloodMin is the number of useless packets from one prefix in an interval that make a flood:
	// packets over the rate limit or that are not queries. No resolver sends that many.
	FloodMin = 2500
	// FloodLost is the number of packets that the kernel must have dropped in an interval, from any
	// client, before a prefix is filtered.
	FloodLost = 64
	// floodPassRate: one in this many packets of a filtered prefix still passes. It must be a power
	// of two.
	floodPassRate = 64
	// maxFiltered is the maximum number of filtered prefixes.
	maxFiltered = 32
	// sourceSlots is the number of prefixes that a worker can count simultaneously. It must be a
	// power of two.
	sourceSlots = 64
)

// FloodSources counts the useless packets of the most active prefixes. Each slot holds one prefix;
// packets of others in the same slot reduce its count (Boyer-Moore majority vote). Only the worker
// writes, except that MoveTo resets the counts.
type FloodSources struct {
	prefix, count [sourceSlots]atomic.Uint64
}

// Add counts a packet from a prefix. hashFactor must be odd, and the same in all calls.
func (f *FloodSources) Add(prefix, hashFactor uint64) {
	i := prefix * hashFactor >> 32 % sourceSlots
	switch n := f.count[i].Load(); {
	case n == 0:
		f.prefix[i].Store(prefix)
		f.count[i].Store(1)
	case f.prefix[i].Load() == prefix:
		f.count[i].Store(n + 1)
	default:
		f.count[i].Store(n - 1)
	}
}

// MoveTo adds the counts to those in total, by prefix, and resets them.
func (f *FloodSources) MoveTo(total map[uint64]uint64) {
	for i := range sourceSlots {
		if n := f.count[i].Swap(0); n > 1 {
			total[f.prefix[i].Load()] += n
		}
	}
}

// NextFiltered returns the sorted prefixes to filter in the next interval, given the current ones and
// the number of useless packets per prefix and of lost packets. Prefixes that are already filtered
// send floodPassRate times more than was counted.
func NextFiltered(filtered []uint64, counts map[uint64]uint64, lost uint64, exempt func(uint64) bool) []uint64 {
	var out []uint64
	for prefix, n := range counts {
		isFlooding := lost >= FloodLost && n >= FloodMin
		if _, isFiltered := slices.BinarySearch(filtered, prefix); isFiltered {
			isFlooding = n*floodPassRate >= FloodMin/2
		}
		if isFlooding && !exempt(prefix) {
			out = append(out, prefix)
		}
	}

	// If there are too many, those with the most packets are filtered.
	slices.SortFunc(out, func(a, b uint64) int { return int(min(counts[b], 1<<32)) - int(min(counts[a], 1<<32)) })
	out = out[:min(len(out), maxFiltered)]
	slices.Sort(out)
	return out
}

package tuning

import (
	"slices"
	"testing"
	"time"
)

func TestGarbagePercent(t *testing.T) {
	for _, c := range []struct {
		room, inUse uint64 // in MB
		want        int
	}{
		{32, 0, maxGCPercent},
		{32, 4, maxGCPercent},
		{32, 16, 200},
		{32, 32, 100},
		{32, 128, 25},
		{32, 220, minGCPercent},
		{32, 1 << 20, minGCPercent},
		{128, 4, 4 * maxGCPercent},
		{128, 32, 400},
		{256, 24, 700},  // up to a total of 192 MB
		{256, 128, 50},  // 64 MB remain below the total
		{256, 200, 16},  // less than the default headroom
		{256, 1000, 15}, // the minimum applies
	} {
		if got := gcPercent(c.room<<20, c.inUse<<20, minGCPercent); got != c.want {
			t.Errorf("headroom %d MB, live heap %d MB: GOGC=%d, want %d", c.room, c.inUse, got, c.want)
		}
	}
}

// The headroom grows while there are queries and collections are frequent, up to its limit.
// Otherwise it is reset.
func TestGarbageNext(t *testing.T) {
	for _, c := range []struct {
		room  uint64
		after time.Duration
		asked bool
		want  uint64
	}{
		{gcHeadroom, 0, true, 2 * gcHeadroom},
		{gcHeadroom, frequentGC - 1, true, 2 * gcHeadroom},
		{2 * gcHeadroom, frequentGC, true, 2 * gcHeadroom},
		{2 * gcHeadroom, rareGC, true, 2 * gcHeadroom},
		{maxGCHeadroom, rareGC + 1, true, gcHeadroom},
		{gcHeadroom, time.Hour, true, gcHeadroom},
		{maxGCHeadroom, 0, true, maxGCHeadroom},
		{gcHeadroom, 0, false, gcHeadroom},
		{maxGCHeadroom, frequentGC, false, gcHeadroom},
	} {
		if got := nextHeadroom(c.room, c.after, c.asked); got != c.want {
			t.Errorf("headroom %d, collection after %v, queries %t: %d, want %d", c.room, c.after, c.asked, got, c.want)
		}
	}
}

// The minimum percentage grows while unforced collections are frequent.
func TestLeastNext(t *testing.T) {
	for _, c := range []struct {
		least  int
		after  time.Duration
		forced bool
		want   int
	}{
		{minGCPercent, 0, false, 2 * minGCPercent},
		{minGCPercent, veryFrequentGC, false, minGCPercent},
		{2 * minGCPercent, rareGC, false, 2 * minGCPercent},
		{maxMinGCPercent, 0, false, maxMinGCPercent},
		{maxMinGCPercent, rareGC + 1, false, minGCPercent},
		{maxMinGCPercent, 0, true, minGCPercent},
	} {
		if got := nextMinPercent(c.least, c.after, c.forced); got != c.want {
			t.Errorf("%d %%, collection after %v, forced %t: %d, want %d", c.least, c.after, c.forced, got, c.want)
		}
	}
}

// Memory is released once after a large burst, but neither during it nor for steady or scattered work.
func TestMemoryIsReleasedAfterBurst(t *testing.T) {
	for _, tt := range []struct {
		rule      string
		live      uint64 // MiB
		allocated []uint64
		want      []int // intervals after which memory is released
	}{
		{"after a load", 10, []uint64{10, 10, 0, 0}, []int{2}},
		{"after each load", 10, []uint64{20, 1, 20, 1}, []int{1, 3}},
		{"steady changes", 10, []uint64{20, 20, 20, 20}, nil},
		{"idle", 10, []uint64{4, 4, 4, 4, 4, 0}, nil},
		{"small bursts do not add up", 10, []uint64{10, 0, 10, 0, 10, 0}, nil},
		{"too little for a large heap", 1000, []uint64{100, 0, 130, 0}, []int{3}},
	} {
		var burst allocationBurst
		var total uint64
		var got []int
		for i, added := range tt.allocated {
			total += added
			if burst.hasEnded(total<<20, tt.live<<20) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: released after the intervals %v, want %v", tt.rule, got, tt.want)
		}
	}
}

package ratelimit

import (
	"maps"
	"slices"
	"testing"
)

func TestFloodSources(t *testing.T) {
	var c, other FloodSources
	take := func() map[uint64]uint64 {
		total := map[uint64]uint64{}
		c.MoveTo(total)
		other.MoveTo(total)
		return total
	}
	for i := range uint64(100_000) { // half of the packets are from one prefix
		c.Add(7, 0x9e3779b97f4a7c15)
		c.Add(1000+i%5000, 0x9e3779b97f4a7c15)
	}
	other.Add(8, 1)
	seen := take()
	if seen[7] < 90_000 {
		t.Errorf("%d packets of the flood were counted", seen[7])
	}
	delete(seen, 7)
	for _, n := range seen {
		if n > 5000 {
			t.Errorf("one of many prefixes was counted %d times", n)
		}
	}
	if seen := take(); len(seen) != 0 {
		t.Errorf("the counts were not reset: %v", slices.Collect(maps.Keys(seen)))
	}
}

func TestFloodFilterNext(t *testing.T) {
	exempt := func(p uint64) bool { return p == 99 }
	for _, tt := range []struct {
		rule     string
		filtered []uint64
		seen     map[uint64]uint64
		lost     uint64
		want     []uint64
	}{
		{"no packets lost", nil, map[uint64]uint64{1: 1e6}, FloodLost - 1, nil},
		{"a flood with packet loss", nil, map[uint64]uint64{1: FloodMin, 2: FloodMin - 1}, FloodLost, []uint64{1}},
		{"two floods", nil, map[uint64]uint64{2: 1e5, 1: 1e6}, 1e5, []uint64{1, 2}},
		{"exempt prefixes are not filtered", nil, map[uint64]uint64{99: 1e6}, 1e5, nil},
		{
			"the filter stays while the passing share indicates a flood",
			[]uint64{1},
			map[uint64]uint64{1: FloodMin/2/floodPassRate + 1},
			0,
			[]uint64{1},
		},
		{"the filter ends with the flood", []uint64{1}, map[uint64]uint64{1: FloodMin / 4 / floodPassRate}, 1e5, nil},
		{"the filter ends without packets", []uint64{1, 2}, nil, 1e5, nil},
	} {
		if got := NextFiltered(tt.filtered, tt.seen, tt.lost, exempt); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.rule, got, tt.want)
		}
	}
	many := make(map[uint64]uint64)
	for i := range uint64(2 * maxFiltered) {
		many[i] = FloodMin + i
	}
	if got := NextFiltered(nil, many, 1e5, exempt); len(got) != maxFiltered || got[0] != maxFiltered {
		t.Errorf("too many floods: the largest are filtered; got %v", got)
	}
}

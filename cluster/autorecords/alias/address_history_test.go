package alias

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

func addrs(text string) (out []netip.Addr) {
	for f := range strings.FieldsSeq(text) {
		out = append(out, netip.MustParseAddr("192.0.2."+f))
	}
	return out
}

// The queries have an interval of one minute.
func TestFollow(t *testing.T) {
	for _, tt := range []struct {
		rule  string
		looks string // results; "-": empty
		uses  string // used addresses after each query
	}{
		{"first result", "- 1", "- 1"},
		{"any order, duplicates", "1+2 2+1 2+1+2", "1+2 1+2 1+2"},
		{"an empty result keeps the addresses", "1 - - -", "1 1 1 1"},
		{"new addresses are used immediately", "1 1 2 2", "1 1 2 2"},
		{"after a change, addresses stay for ten minutes", "1 2 3 3 3 3 3 3 3 3 3 3 3", "1 2 2 2 2 2 2 2 2 2 2 3 3"},
		{"additional address", "1 1+2", "1 1+2"},
		{"removed address", "1+2 2", "1+2 2"},
		{
			"two alternating addresses stay once this is detected",
			"1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2 1 2", "1 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var h addressHistory
			now := time.Unix(1e9, 0)
			uses := strings.Fields(tt.uses)
			for i, look := range strings.Fields(tt.looks) {
				found := addrs(strings.Trim(strings.ReplaceAll(look, "+", " "), "-"))
				want := addrs(strings.Trim(strings.ReplaceAll(uses[i], "+", " "), "-"))
				if got := h.update(now, found); !slices.Equal(got, want) {
					t.Fatalf("query %d returned %v: got %v, want %v", i+1, found, got, want)
				}
				now = now.Add(time.Minute)
			}
		})
	}
}

// If the provider returns another of many addresses each minute, the serial changes once in ten
// minutes.
func TestRotatingAddresses(t *testing.T) {
	var h addressHistory
	now := time.Unix(1e9, 0)
	changes := 0
	for i := range 600 {
		before := h.addresses
		if !slices.Equal(h.update(now, []netip.Addr{netip.AddrFrom4([4]byte{198, 51, 100, byte(i % 200)})}), before) {
			changes++
		}
		now = now.Add(time.Minute)
	}
	if changes > 61 {
		t.Errorf("%d changes in ten hours", changes)
	}
}

package rollover_test

import (
	"testing"

	"github.com/eider-dns/eider/store/dnssec/rollover"
)

func TestGapsCountTowardNoWait(t *testing.T) {
	t.Parallel()
	const start, seconds = 100, 10
	for _, tt := range []struct {
		rule       string
		gaps       [][2]int64
		end, began int64 // began is the result of Before for end
	}{
		{"no step", nil, 110, 100},
		{"the rest of the wait remains", [][2]int64{{104, 900}}, 906, 100},
		{"a small step delays the end", [][2]int64{{104, 106}}, 112, 100},
		{"two steps add up", [][2]int64{{902, 2000}, {104, 900}}, 2004, 100},
		{"a step that two nodes noticed counts once", [][2]int64{{104, 900}, {105, 901}}, 907, 100},
		{"the wait was over before the step", [][2]int64{{111, 900}}, 110, 100},
		{"the wait began after the step", [][2]int64{{1, 100}}, 110, 100},
		{"a clock that was behind restarts the wait", [][2]int64{{1, 105}}, 115, 105},
		{"a step back skips nothing", [][2]int64{{108, 102}}, 110, 100},
	} {
		var list []rollover.Gap
		for _, g := range tt.gaps {
			list = append(list, rollover.Gap{From: g[0], To: g[1]})
		}
		gaps := rollover.NewGaps(list)
		if end, began := gaps.After(start, seconds), gaps.Before(tt.end, seconds); end != tt.end || began != tt.began {
			t.Errorf("%s: the wait lasts from %d to %d, want %d to %d", tt.rule, began, end, tt.began, tt.end)
		}
	}
}

func TestStepDoesNotSkipDelayOfOtherSigners(t *testing.T) {
	t.Parallel()
	s := rollover.New(1).Join(1, false).ObserveOthers(1, 0, false, 10).LeaveAfter(100, 50)
	f := rollover.Facts{Gaps: rollover.NewGaps([]rollover.Gap{{From: 120, To: 1000}})}
	if until := s.Others[0].CachedUntil(f); until != 1040 {
		t.Errorf("cached until %d, want 1040", until)
	}
}

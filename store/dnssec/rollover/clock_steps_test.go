package rollover_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/dnssec/rollover"
)

func TestGapsCountTowardNoWait(t *testing.T) {
	t.Parallel()
	const start, seconds = 100, 10
	tests := []struct {
		rule       string
		gaps       []rollover.Gap
		end, began int64 // began is the result of Before for end
	}{
		{rule: "no step", gaps: nil, end: 110, began: 100},
		{rule: "the rest of the wait remains", gaps: []rollover.Gap{{From: 104, To: 900}}, end: 906, began: 100},
		{rule: "a small step delays the end", gaps: []rollover.Gap{{From: 104, To: 106}}, end: 112, began: 100},
		{rule: "two steps add up", gaps: []rollover.Gap{{From: 902, To: 2000}, {From: 104, To: 900}}, end: 2004, began: 100},
		{
			rule:  "a step that two nodes noticed counts once",
			gaps:  []rollover.Gap{{From: 104, To: 900}, {From: 105, To: 901}},
			end:   907,
			began: 100,
		},
		{rule: "the wait was over before the step", gaps: []rollover.Gap{{From: 111, To: 900}}, end: 110, began: 100},
		{rule: "the wait began after the step", gaps: []rollover.Gap{{From: 1, To: 100}}, end: 110, began: 100},
		{rule: "a clock that was behind restarts the wait", gaps: []rollover.Gap{{From: 1, To: 105}}, end: 115, began: 105},
		{rule: "a step back skips nothing", gaps: []rollover.Gap{{From: 108, To: 102}}, end: 110, began: 100},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			gaps := rollover.NewGaps(tt.gaps)

			assert.Equal(t, tt.end, gaps.After(start, seconds))
			assert.Equal(t, tt.began, gaps.Before(tt.end, seconds))
		})
	}
}

func TestStepDoesNotSkipDelayOfOtherSigners(t *testing.T) {
	t.Parallel()
	s := rollover.New(1).Join(1, false).ObserveOthers(1, 0, false, 10).LeaveAfter(100, 50)
	f := rollover.Facts{Gaps: rollover.NewGaps([]rollover.Gap{{From: 120, To: 1000}})}

	assert.EqualValues(t, 1040, s.Others[0].CachedUntil(f))
}

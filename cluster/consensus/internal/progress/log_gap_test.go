package progress

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// gapPhase is a period in which a node observes and hears from the leader once a second.
type gapPhase struct {
	seconds    int
	target     uint64 // 0: no announcement
	grows      bool   // the target grows by one each second
	position   func(second uint64) Position
	isOutdated bool // at the end
}

func standsAt(p Position) func(uint64) Position { return func(uint64) Position { return p } }

func TestLogGap(t *testing.T) {
	stuck := standsAt(Position{Applied: 5, ToApply: 5, Commit: 5, Last: 5})
	outdated := gapPhase{seconds: 32, target: 9, position: stuck, isOutdated: true}

	for _, tt := range []struct {
		rule   string
		phases []gapPhase
	}{
		{rule: "a gap counts after 30 s", phases: []gapPhase{
			{seconds: 30, target: 9, position: stuck},
			{seconds: 1, target: 9, position: stuck, isOutdated: true},
		}},
		{rule: "the last survivor answers", phases: []gapPhase{
			{seconds: 20, target: 9, position: stuck},
			{seconds: 600, position: stuck},
		}},
		{rule: "without a leader, the gap ends after 30 s", phases: []gapPhase{
			outdated,
			{seconds: 29, position: stuck, isOutdated: true},
			{seconds: 1, position: stuck},
		}},
		{rule: "slow applying does not count", phases: []gapPhase{
			{seconds: 600, target: 9, position: standsAt(Position{Applied: 5, ToApply: 9, Commit: 9, Last: 9})},
		}},
		{rule: "nor does a log that waits for it", phases: []gapPhase{
			{seconds: 600, target: 900, position: standsAt(Position{Applied: 5, ToApply: 200, Commit: 200, Last: 200})},
		}},
		{rule: "a growing log is progress", phases: []gapPhase{
			{seconds: 600, target: 9000, position: func(second uint64) Position { return Position{Last: second} }},
		}},
		{rule: "a slow snapshot is progress", phases: []gapPhase{
			{seconds: 600, target: 9, position: func(second uint64) Position { return Position{Last: 5, Received: second} }},
		}},
		{rule: "restarts of Raft on a full disk are no progress", phases: []gapPhase{
			{seconds: 45, target: 9, isOutdated: true, position: func(second uint64) Position {
				if second%10 < 5 {
					return Position{Applied: 5}
				}
				return Position{Applied: 5, Last: 6, Received: second % 10}
			}},
		}},
		{rule: "a stopped Raft with all commits does not count", phases: []gapPhase{
			{seconds: 600, target: 5, position: standsAt(Position{Applied: 5})},
		}},
		{rule: "progress alone does not end it", phases: []gapPhase{
			outdated,
			{seconds: 5, target: 9, position: standsAt(Position{Last: 8}), isOutdated: true},
			{seconds: 1, target: 9, position: standsAt(Position{Last: 9})},
		}},
		{rule: "it ends under a busy leader", phases: []gapPhase{
			outdated,
			{seconds: 10, target: 20, grows: true, position: func(second uint64) Position { return Position{Last: 6 + second} }},
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var gap LogGap
			now := time.Unix(1_000_000, 0)

			for i, phase := range tt.phases {
				for second := range uint64(phase.seconds) {
					now = now.Add(time.Second)
					gap.Observe(now, phase.position(second))
					if phase.grows {
						phase.target++
					}
					if phase.target > 0 {
						gap.Announce(now, phase.target)
					}
				}
				assert.Equal(t, phase.isOutdated, gap.IsOutdated(), "after phase %d", i)
			}
		})
	}
}

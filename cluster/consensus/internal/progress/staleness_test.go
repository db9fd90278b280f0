package progress

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func at(second int) time.Time { return time.Unix(1e9+int64(second), 0) }

func appliedTo(index uint64) Position {
	return Position{Applied: index, ToApply: index, Commit: index, Last: index}
}

// second is what a node sees in one second.
type second struct {
	target                     uint64
	position                   Position
	noPoll, noContact, unsound bool
}

func TestStalenessAfterOneMinute(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		each                 func(i uint64) second
		stale, behind, stuck int
	}{
		{"idle", func(uint64) second { return second{} }, 0, 0, 0},
		{"one poll behind a busy leader", func(i uint64) second { return second{target: i, position: appliedTo(i - 1)} }, 0, 0, 0},
		{"rare polls", func(i uint64) second { return second{noPoll: i%9 != 0} }, 0, 0, 0},
		{"committed read", func(uint64) second { return second{target: 1, position: Position{Commit: 1, Last: 1}} }, 0, 0, 0},
		{"heartbeats without entries", func(uint64) second { return second{target: 1} }, 59, 59, 59},
		{"heartbeats without polls", func(uint64) second { return second{noPoll: true} }, 50, 0, 0},
		{"isolated", func(uint64) second { return second{noPoll: true, noContact: true} }, 60, 0, 0},
		{"diverged", func(uint64) second { return second{unsound: true} }, 60, 0, 0},
		{"half the speed", func(i uint64) second { return second{target: 2 * i, position: appliedTo(i)} }, 29, 29, 0},
		{"slow snapshot", func(i uint64) second { return second{target: 1, position: Position{Received: i}} }, 59, 59, 0},
		{"hung state machine", func(i uint64) second {
			return second{target: i, position: Position{ToApply: i, Commit: i, Last: i, Received: i}}
		}, 59, 59, 59},
	} {
		var s Staleness
		contact := at(0)
		s.Observe(contact, contact, Position{}, true)
		for i := 1; i <= 60; i++ {
			e := tt.each(uint64(i))
			if !e.noPoll {
				s.Expect(at(i), e.target)
			}
			if !e.noContact {
				contact = at(i)
			}
			s.Observe(at(i), contact, e.position, !e.unsound)
		}
		behind, stuck := s.Behind(at(60))
		got := [3]int{int(at(60).Sub(s.AsOf).Seconds()), int(behind.Seconds()), int(stuck.Seconds())}
		want := [3]int{tt.stale, tt.behind, tt.stuck}
		assert.Equal(t, want, got, "%s: stale, behind and stuck for %v s, want %v", tt.name, got, want)
	}
}

func TestRestartedNodeIsStaleUntilItHasCaughtUp(t *testing.T) {
	s := Staleness{AsOf: at(0)}
	s.Observe(at(100), at(100), appliedTo(1), true)
	s.Expect(at(101), 3)
	s.Observe(at(102), at(102), appliedTo(2), true)
	assert.True(t, s.AsOf.Equal(at(0)), "while behind: current as of %v", s.AsOf)
	s.Observe(at(103), at(103), appliedTo(3), true)
	assert.True(t, s.AsOf.Equal(at(103)), "after catching up: current as of %v", s.AsOf)
}

func TestNodeHasEverythingPolledBeforeItWasCurrent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s Staleness
		var targets []uint64
		var committed, applied uint64
		for range 8 {
			commits := rapid.Uint64Range(0, 3).Draw(t, "commits")
			applies := rapid.Uint64Range(0, 5).Draw(t, "applies")
			for range rapid.IntRange(1, 2*maxTargets).Draw(t, "seconds") {
				now := at(len(targets))
				before := s.AsOf
				committed += commits
				applied = min(applied+applies, committed)
				targets = append(targets, committed)
				s.Expect(now, committed)
				s.Observe(now, now, appliedTo(applied), true)
				asOf := int(s.AsOf.Sub(at(0)).Seconds())
				switch {
				case s.AsOf.Before(before), len(s.pending) > maxTargets:
					require.FailNow(t, "wrong state", "current as of %v after %v, with %d targets", s.AsOf, before, len(s.pending))
				case applied == committed && !s.AsOf.Equal(now):
					require.FailNow(t, "stale with all entries")
				case asOf > 0 && applied < targets[asOf-1]:
					require.FailNow(t, "wrong state", "current as of second %d with %d of %d entries", asOf, applied, targets[asOf-1])
				}
			}
		}
	})
}

func TestTargetExcludesUncommittedEntries(t *testing.T) {
	for p, want := range map[Position]uint64{
		{Applied: 3, ToApply: 5, Commit: 6}: 5,
		{Applied: 3, ToApply: 5, Commit: 4}: 3,
		{Applied: 3}:                        3,
	} {
		assert.Equal(t, want, p.Target(), "%+v", p)
	}
}

func TestIdleNodeSavesAtATenthOfTheLimit(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{
		0: maxSaveInterval, time.Second: minSaveInterval, 10 * time.Minute: time.Minute, 24 * time.Hour: maxSaveInterval,
	} {
		assert.Equal(t, want, SaveInterval(limit, true), "an idle node with the limit %v", limit)
		assert.Equal(t, minSaveInterval, SaveInterval(limit, false), "a busy node with the limit %v", limit)
	}
}

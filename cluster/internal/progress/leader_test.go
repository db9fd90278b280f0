package progress

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const timeout = 10 * time.Second

func twoVoters() []Voter {
	return []Voter{{ID: "a", CanWrite: true, Reaches: []string{"b"}}, {ID: "b", CanWrite: true, Reaches: []string{"a"}}}
}

func TestLeaderYieldsOnlyToAWorkingMajority(t *testing.T) {
	for _, tt := range []struct {
		name   string
		voters int
		change func(v []Voter) // each second
		want   string
	}{
		{"no progress", 3, func([]Voter) {}, "a"},
		{"longer log", 3, func(v []Voter) { v[1].LastIndex = 1 }, "b"},
		{"witness", 3, func(v []Voter) { v[0].Witness = true }, "b"},
		{"witness with a longer log", 3, func(v []Voter) { v[0].Witness, v[0].LastIndex = true, 1 }, "a"},
		{"large entry on a slow link", 3, func(v []Voter) { v[0].Received++ }, ""},
		{"follower catches up", 3, func(v []Voter) { v[0].LastIndex++ }, ""},
		{"follower has all entries", 3, func(v []Voter) { v[0].LastTerm, v[0].LastIndex, v[0].Acknowledged = 1, 9, true }, ""},
		{"only old entries are acknowledged", 3, func(v []Voter) { v[0].Acknowledged = true }, "a"},
		{"entries arrive without acknowledgment", 3, func(v []Voter) { v[0].LastTerm, v[0].LastIndex = 1, v[0].LastIndex+1 }, "a"},
		{"follower cannot write", 3, func(v []Voter) { v[0].CanWrite = false }, ""},
		{"followers do not reach each other", 3, func(v []Voter) { v[0].Reaches = nil }, ""},
		{"other voters are down or of an older release", 4, func([]Voter) {}, ""},
	} {
		var l Leader
		voters := twoVoters()
		got := ""
		for i := 0; i < 60 && got == ""; i++ {
			tt.change(voters)
			l.Observe(at(i), 1, Position{Last: 9})
			got = l.Decide(at(i), timeout, tt.voters, voters)
		}
		if got != tt.want {
			t.Errorf("%s: successor %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAttemptsBecomeRarerUntilOneHelps(t *testing.T) {
	var l Leader
	var attempts []int
	stall := func(from, to int, applied uint64) {
		for i := from; i < to; i++ {
			l.Observe(at(i), 1, Position{Applied: applied, Commit: applied, Last: applied + 1})
			if l.Decide(at(i), timeout, 3, twoVoters()) != "" {
				attempts = append(attempts, i)
			}
		}
	}
	stall(0, 100, 1)
	stall(1000, 1020, 2)
	if want := []int{10, 30, 70, 1010}; !slices.Equal(attempts, want) {
		t.Errorf("attempts at %v, want %v", attempts, want)
	}
}

func TestSuspendedLeaderStays(t *testing.T) {
	var l Leader
	for _, now := range []time.Time{at(0), at(3600)} {
		l.Observe(now, 1, Position{Last: 1})
		if id := l.Decide(now, timeout, 3, twoVoters()); id != "" {
			t.Errorf("yields to %s", id)
		}
	}
}

func TestLeaderWithAnyProgressStays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l Leader
		voters := twoVoters()
		p := Position{Last: 1000}
		now := 0
		counters := []*uint64{&p.Commit, &voters[0].Received, &voters[1].Received, &voters[1].LastIndex}
		for range 30 {
			*counters[rapid.IntRange(0, len(counters)-1).Draw(t, "counter")]++
			for range rapid.IntRange(1, 10).Draw(t, "seconds") {
				now++
				l.Observe(at(now), 1, p)
				if id := l.Decide(at(now), timeout, 3, voters); id != "" {
					t.Fatalf("yields to %s", id)
				}
			}
		}
	})
}

package progress

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

const timeout = 10 * time.Second

func twoVoters() []Voter {
	return []Voter{{ID: "a", CanWrite: true, Reaches: []string{"b"}}, {ID: "b", CanWrite: true, Reaches: []string{"a"}}}
}

func TestLeaderYieldsOnlyToAWorkingMajority(t *testing.T) {
	tests := []struct {
		name   string
		voters int
		change func(v []Voter) // each second
		want   string
	}{
		{name: "no progress", voters: 3, change: func([]Voter) {}, want: "a"},
		{name: "longer log", voters: 3, change: func(v []Voter) { v[1].LastIndex = 1 }, want: "b"},
		{name: "witness", voters: 3, change: func(v []Voter) { v[0].Witness = true }, want: "b"},
		{
			name:   "witness with a longer log",
			voters: 3,
			change: func(v []Voter) {
				v[0].Witness = true
				v[0].LastIndex = 1
			},
			want: "a",
		},
		{name: "large entry on a slow link", voters: 3, change: func(v []Voter) { v[0].Received++ }, want: ""},
		{name: "follower catches up", voters: 3, change: func(v []Voter) { v[0].LastIndex++ }, want: ""},
		{
			name:   "follower has all entries",
			voters: 3,
			change: func(v []Voter) {
				v[0].LastTerm = 1
				v[0].LastIndex = 9
				v[0].Acknowledged = true
			},
			want: "",
		},
		{name: "only old entries are acknowledged", voters: 3, change: func(v []Voter) { v[0].Acknowledged = true }, want: "a"},
		{
			name:   "entries arrive without acknowledgment",
			voters: 3,
			change: func(v []Voter) {
				v[0].LastTerm = 1
				v[0].LastIndex++
			},
			want: "a",
		},
		{name: "follower cannot write", voters: 3, change: func(v []Voter) { v[0].CanWrite = false }, want: ""},
		{name: "followers do not reach each other", voters: 3, change: func(v []Voter) { v[0].Reaches = nil }, want: ""},
		{name: "other voters are down or of an older release", voters: 4, change: func([]Voter) {}, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var l Leader
			voters := twoVoters()

			successor := ""
			for i := 0; i < 60 && successor == ""; i++ {
				tt.change(voters)
				l.Observe(at(i), 1, Position{Last: 9})
				successor = l.Decide(at(i), timeout, tt.voters, voters)
			}

			assert.Equal(t, tt.want, successor)
		})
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
	assert.Equal(t, []int{10, 30, 70, 1010}, attempts)
}

func TestSuspendedLeaderStays(t *testing.T) {
	var l Leader
	for _, now := range []time.Time{at(0), at(3600)} {
		l.Observe(now, 1, Position{Last: 1})
		assert.Empty(t, l.Decide(now, timeout, 3, twoVoters()))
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
				require.Empty(t, l.Decide(at(now), timeout, 3, voters))
			}
		}
	})
}

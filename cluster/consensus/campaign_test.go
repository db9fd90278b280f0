package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A node that has lost its leader starts an election if a majority has, too. It leaves the election
// to a voter with a longer log, or with the same log whose timeout expires at about the same time
// and whose ID is lower.
func TestCanWin(t *testing.T) {
	const timeout, far = time.Second, 50 * time.Millisecond
	at := time.Now()
	local := leaderSilence{Term: 3, Index: 30}
	voter := func(id string, silent time.Duration, term, index uint64) silentVoter {
		return silentVoter{leaderSilence{SilentMS: silent.Milliseconds(), Term: term, Index: index}, raft.ServerID(id), at.Add(-silent)}
	}
	for _, tt := range []struct {
		rule                string
		voters              int
		list                []silentVoter
		hasMajority, yields bool
	}{
		{"no other voter responds", 3, nil, false, false},
		{"one of two others has lost the leader", 3, []silentVoter{voter("c", timeout, 3, 30)}, true, false},
		{"two others are required", 5, []silentVoter{voter("c", timeout, 3, 30)}, false, false},
		{"the other voter has recent contact", 3, []silentVoter{voter("c", timeout/2, 3, 30)}, false, false},
		{"the other voter has a longer log", 3, []silentVoter{voter("c", timeout, 3, 31)}, false, true},
		{
			"another voter has a later term", 5,
			[]silentVoter{voter("c", timeout, 4, 2), voter("d", timeout, 3, 30), voter("e", timeout, 3, 1)},
			true, true,
		},
		{"same log and lower ID", 3, []silentVoter{voter("a", timeout, 3, 30)}, true, true},
		{"same log and lower ID, but a much later timeout", 3, []silentVoter{voter("a", timeout-far-campaignSpacing, 3, 30)}, true, false},
	} {
		hasMajority, yields := canWin("b", local, tt.voters, tt.list, at, timeout, far)
		if hasMajority != tt.hasMajority || yields != tt.yields {
			t.Errorf("%s: majority %t, yields %t", tt.rule, hasMajority, yields)
		}
	}
}

// Of two voters with the same log, a full node starts the election rather than a witness, whatever
// their IDs.
func TestWitnessYieldsElection(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		other                        raft.ServerID
		localPriority, otherPriority int
		yields                       bool
	}{
		{"c", priorityWitness, priorityFull, true},
		{"a", priorityFull, priorityWitness, false},
	} {
		other := silentVoter{leaderSilence{SilentMS: 1000, Priority: tt.otherPriority}, tt.other, now.Add(-time.Second)}
		wins, yields := canWin("b", leaderSilence{Priority: tt.localPriority}, 3, []silentVoter{other}, now, time.Second, 0)
		if !wins || yields != tt.yields {
			t.Errorf("%+v: majority %t, yields %t", tt, wins, yields)
		}
	}
}

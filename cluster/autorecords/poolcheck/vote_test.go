package poolcheck

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// newReport returns the report of a node that disagrees about subject 1, but has recently reached
// another address.
func newReport(node string, o Outcome, runs uint8) nodeReport {
	return nodeReport{node, noon, report{AllDown: -1, LastUp: 0, Disagreements: resultList(nil).add(probeResult{1, o, runs})}}
}

func emptyReport(node string) nodeReport {
	return nodeReport{node, noon, report{AllDown: -1, LastUp: 0}}
}

func TestStateDecision(t *testing.T) {
	dark := func(received nodeReport, dark, good time.Duration) nodeReport {
		received.report.AllDown = dark.Milliseconds()
		received.report.LastUp = good.Milliseconds()
		return received
	}
	for _, tt := range []struct {
		rule    string
		down    bool // the decided state
		lookers int
		all     []nodeReport
		later   []nodeReport // later reports; nil: none
		want    bool
	}{
		{
			"three of three nodes disagree", false, 3,
			[]nodeReport{newReport("0", timedOut, 1), newReport("1", refused, 1), newReport("2", timedOut, 1)},
			nil, true,
		},
		{
			"two of three nodes, one of them twice", false, 3,
			[]nodeReport{newReport("0", timedOut, 1), newReport("1", refused, 1), emptyReport("2")},
			[]nodeReport{newReport("0", timedOut, 2), newReport("1", refused, 1), emptyReport("2")},
			true,
		},
		{
			"one node disagreed alone for a long time, then a second one", false, 3,
			[]nodeReport{newReport("0", timedOut, 200), emptyReport("1"), emptyReport("2")},
			[]nodeReport{newReport("0", timedOut, 200), newReport("1", refused, 1), emptyReport("2")},
			false,
		},
		{
			"two probes are not sufficient", false, 3,
			[]nodeReport{newReport("0", timedOut, 1), newReport("1", refused, 1), emptyReport("2")},
			nil, false,
		},
		{
			"one of three nodes is never sufficient", false, 3,
			[]nodeReport{newReport("0", timedOut, 255), emptyReport("1"), emptyReport("2")},
			nil, false,
		},
		{"one of two nodes is not a majority", false, 2, []nodeReport{newReport("0", timedOut, 255), emptyReport("1")}, nil, false},
		{
			"a single node needs three probes", false, 1,
			[]nodeReport{newReport("0", timedOut, 1)},
			[]nodeReport{newReport("0", timedOut, 3)},
			true,
		},
		{
			"two probes of a single node are not sufficient", false, 1,
			[]nodeReport{newReport("0", timedOut, 1)},
			[]nodeReport{newReport("0", timedOut, 2)},
			false,
		},
		{
			"three of five nodes", false, 5,
			[]nodeReport{
				newReport("0", timedOut, 1), newReport("1", timedOut, 1), newReport("2", timedOut, 1), emptyReport("3"), emptyReport("4"),
			},
			nil, true,
		},
		{
			"nodes without a report agree with the decided state", false, 5,
			[]nodeReport{newReport("0", timedOut, 9), newReport("1", timedOut, 9)},
			nil, false,
		},
		{
			"recovery needs as many probes", true, 3,
			[]nodeReport{newReport("0", healthy, 1), newReport("1", healthy, 1), emptyReport("2")},
			nil, false,
		},
		{"recovery", true, 3, []nodeReport{newReport("0", healthy, 1), newReport("1", healthy, 1), newReport("2", healthy, 1)}, nil, true},
		{
			"results that match the decided state", true, 3,
			[]nodeReport{newReport("0", timedOut, 9), newReport("1", timedOut, 9), newReport("2", timedOut, 9)},
			nil, false,
		},
		{
			"a node that cannot probe is not counted", false, 3,
			[]nodeReport{newReport("0", timedOut, 1), newReport("1", timedOut, 1), newReport("2", localFailure, 9)},
			[]nodeReport{newReport("0", timedOut, 2), newReport("1", timedOut, 1), newReport("2", localFailure, 9)},
			true,
		},
		{
			"a node that may not probe is not counted", false, 3,
			[]nodeReport{newReport("0", timedOut, 1), newReport("1", forbidden, 1), newReport("2", forbidden, 9)},
			[]nodeReport{newReport("0", timedOut, 3), newReport("1", forbidden, 1), newReport("2", forbidden, 9)},
			true,
		},
		{"no node can probe", false, 2, []nodeReport{newReport("0", localFailure, 3), newReport("1", forbidden, 9)}, nil, false},
		{"two isolated nodes: the third one has reached an address since", false, 3, []nodeReport{
			dark(newReport("0", timedOut, 2), 20*time.Second, time.Minute),
			dark(newReport("1", timedOut, 2), 20*time.Second, time.Minute),
			emptyReport("2"),
		}, nil, false},
		{"all nodes consider all addresses unhealthy", false, 3, []nodeReport{
			dark(newReport("0", timedOut, 1), 5*time.Second, 25*time.Second),
			dark(newReport("1", timedOut, 1), 8*time.Second, 22*time.Second),
			dark(newReport("2", timedOut, 1), 1*time.Second, 21*time.Second),
		}, nil, true},
		{
			"an isolated node does not prevent recovery", true, 3,
			[]nodeReport{newReport("0", healthy, 1), newReport("1", healthy, 1), dark(emptyReport("2"), 20*time.Second, time.Minute)},
			[]nodeReport{newReport("0", healthy, 2), newReport("1", healthy, 1), dark(emptyReport("2"), 20*time.Second, time.Minute)},
			true,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			j := voteCounter{}
			down := func(k uint64) (bool, bool) { return tt.down, k == 1 }
			tallies := j.count(tt.lookers, tt.all, down)
			if tt.later != nil {
				tallies = j.count(tt.lookers, tt.later, down)
			}
			got := tallies[1] != nil && tallies[1].isDecided()
			assert.Equal(t, tt.want, got, "state change: %t, want %t; %+v", got, tt.want, tallies[1])
		})
	}
}

func TestHasEnoughProbers(t *testing.T) {
	for _, tt := range []struct {
		lookers, voters int
		want            bool
	}{{1, 1, true}, {1, 2, false}, {2, 2, true}, {1, 3, false}, {2, 3, true}, {2, 4, false}, {2, 5, false}, {3, 5, true}, {3, 50, true}} {
		assert.Equal(t, tt.want, hasEnoughProbers(tt.lookers, tt.voters), "%d of %d voters are sufficient", tt.lookers, tt.voters)
	}
}

// sim simulates the probes of a cluster with the real schedule, reports and decisions.
type sim struct {
	nodes int
	every time.Duration
	keys  []uint64
	up    func(node, subject int, clock int64) bool // result of a probe

	votes     voteCounter
	results   map[[2]int]*simProbe
	down      []bool
	changedAt []int64 // times of the last state changes
	changes   int     // number of state changes
}

// simProbe is the last result of a simulated node for a subject.
type simProbe struct {
	last  int64
	down  bool
	runs  uint8
	since int64
	good  int64
	any   bool
}

// run simulates the probes and the decisions between two times.
func (s *sim) run(from, to int64) {
	for clock := from; clock < to; clock += s.step() {
		var all []nodeReport
		for n := range s.nodes {
			all = append(all, nodeReport{node: fmt.Sprint(n), received: time.UnixMilli(clock), report: s.report(n, clock)})
		}

		index := map[uint64]int{}
		for i, k := range s.keys {
			index[k] = i
		}

		for k, t := range s.votes.count(s.nodes, all, func(k uint64) (bool, bool) { i, ok := index[k]; return ok && s.down[i], ok }) {
			if t.isDecided() {
				i := index[k]
				s.down[i] = !s.down[i]
				s.changedAt[i] = clock
				s.changes++
			}
		}
	}
}

// probeIfDue returns the result of node n for subject i, after the probe that may be due.
func (s *sim) probeIfDue(n, i int, clock int64) *simProbe {
	k := s.keys[i]
	v := s.results[[2]int{n, i}]
	if v == nil {
		v = &simProbe{last: roundAt(k, s.every, clock)}
		s.results[[2]int{n, i}] = v
	}

	round := roundAt(k, s.every, clock)
	isDue := round != v.last && assignedNode(k, round, s.nodes) == n
	v.last = round
	if !isDue {
		return v
	}

	down := !s.up(n, i, clock)
	if !v.any || down != v.down {
		v.down = down
		v.runs = 0
		v.since = clock
		v.any = true
	}

	v.runs++
	if !down {
		v.good = clock
	}
	return v
}

// report returns the report of node n.
func (s *sim) report(n int, clock int64) report {
	r := report{AllDown: -1, LastUp: -1}
	dark := int64(0)
	anyGood := false
	anyDown := false

	for i, k := range s.keys {
		v := s.probeIfDue(n, i, clock)
		if !v.any {
			continue
		}
		if v.down {
			anyDown = true
			dark = max(dark, v.since)
		} else {
			anyGood = true
		}

		if v.good > 0 && (r.LastUp < 0 || clock-v.good < r.LastUp) {
			r.LastUp = clock - v.good
		}
		o := map[bool]Outcome{true: refused, false: healthy}[v.down]
		if v.down != s.down[i] {
			r.Disagreements = r.Disagreements.add(probeResult{k, o, v.runs})
		}
	}

	if anyDown && !anyGood {
		r.AllDown = clock - dark
	}
	return r
}

func newSim(t *rapid.T) *sim {
	s := &sim{
		nodes:   rapid.IntRange(1, maxProbers).Draw(t, "nodes"),
		every:   time.Duration(rapid.IntRange(2, 20).Draw(t, "every")) * time.Second,
		results: map[[2]int]*simProbe{},
		votes:   voteCounter{},
	}
	s.keys = rapid.SliceOfNDistinct(rapid.Uint64(), 1, 6, rapid.ID).Draw(t, "keys")
	s.down = make([]bool, len(s.keys))
	s.changedAt = make([]int64, len(s.keys))
	return s
}

// rounds returns the maximum number of rounds for a decision: three, or a majority of the nodes.
func (s *sim) rounds() int64 { return int64(max(requiredProbes, s.nodes/2+1)) }

// step returns the interval between two reports.
func (s *sim) step() int64 { return s.every.Milliseconds() / 8 }

const simStart = 1_800_000_000_000

// Addresses that fail are unhealthy after three rounds, even if others fail at the same time. They
// recover as quickly.
func TestFailureIsDetectedInTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newSim(t)
		every := s.every.Milliseconds()
		calm := simStart + 2*int64(s.nodes)*every
		dies := calm + rapid.Int64Range(0, every).Draw(t, "dies")
		lives := int64(1 << 62)
		dead := rapid.SliceOfN(rapid.Bool(), len(s.keys), len(s.keys)).Draw(t, "dead")
		s.up = func(_, i int, clock int64) bool { return !dead[i] || clock < dies || clock >= lives }

		s.run(simStart, dies)
		require.Zero(t, s.changes, "changes while all addresses are healthy")

		s.run(dies, dies+s.rounds()*every+s.step())
		for i := range dead {
			require.Equal(t, dead[i], s.down[i], "subject %d", i)
		}

		lives = dies + s.rounds()*every + 500
		s.run(lives, lives+s.rounds()*every+s.step())
		for i := range dead {
			require.False(t, s.down[i], "subject %d", i)
		}
	})
}

// With three or more nodes, an isolated node changes nothing, nor do several nodes that are
// isolated one after the other.
func TestIsolatedNodeDoesNotAffectDecisions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newSim(t)
		s.nodes = max(s.nodes, 3)
		every := s.every.Milliseconds()
		who := rapid.SliceOfN(rapid.IntRange(-1, s.nodes-1), 1, 6).Draw(t, "who")
		each := rapid.Int64Range(int64(s.nodes)*every, 12*every).Draw(t, "for") // a shorter time cannot be distinguished from a failure
		s.up = func(n, _ int, clock int64) bool { return n != who[int((clock-simStart)/each)%len(who)] }
		s.run(simStart, simStart+40*every)
		require.Zero(t, s.changes, "%d state changes although all addresses were healthy", s.changes)
	})
}

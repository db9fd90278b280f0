package poolcheck

import (
	"time"
)

const (
	// requiredProbes is the number of probes with the same result that are required for a state
	// change.
	requiredProbes = 3
	// clockMargin is the tolerance when comparing times of different nodes.
	clockMargin = time.Second
)

// nodeReport is the latest report of a node.
type nodeReport struct {
	node     string
	received time.Time // time of its arrival
	report   report
}

// isolatedNodes returns the nodes that consider every address unhealthy, while another node has
// since reached a healthy one: their own network has failed. If all nodes agree, the addresses have
// failed.
func isolatedNodes(reports []nodeReport) map[string]bool {
	out := map[string]bool{}
	for _, x := range reports {
		if x.report.AllDown < 0 {
			continue
		}
		downSince := x.received.Add(-time.Duration(x.report.AllDown) * time.Millisecond)
		for _, y := range reports {
			if y.report.LastUp >= 0 && y.received.Add(-time.Duration(y.report.LastUp)*time.Millisecond).After(downSince.Add(clockMargin)) {
				out[x.node] = true
			}
		}
	}
	return out
}

// tally counts the results that contradict the decided state of a subject, an address with a health
// check.
type tally struct {
	probers     int // nodes whose results are usable
	disagreeing int // nodes whose latest result contradicts the state
	probes      int // number of contradicting probes since a majority disagrees
	outcome     Outcome
	obstacle    Outcome          // an unusable result
	streaks     map[string]uint8 // consecutive probes of each disagreeing node
}

// isMajority reports whether most nodes disagree with the decided state.
func (t *tally) isMajority() bool { return 2*t.disagreeing > t.probers }

// isDisputed reports whether the nodes have different results. If all contradict the decided state,
// they agree, and the state is about to change. The nodes take turns, so a node must have contradicted it
// twice: before that, the others may not have probed the address at all.
func (t *tally) isDisputed() bool {
	if t.disagreeing == t.probers {
		return false
	}
	for _, streak := range t.streaks {
		if streak > 1 {
			return true
		}
	}
	return false
}

// isDecided reports whether the state changes: a majority must disagree, with at least
// requiredProbes probes. With three alternating nodes, these are the last three probes.
func (t *tally) isDecided() bool { return t.isMajority() && t.probes >= requiredProbes }

// voteCounter counts the results of nodes. It remembers when a majority started to disagree: of
// earlier probes, only one counts for each node, however long it disagreed alone.
type voteCounter map[uint64]map[string]uint8 // probe counts of the nodes at that time, by subject key

// count evaluates the reports of the scheduled nodes. The result contains a tally for each disputed
// subject. A node without a report counts as agreeing with the decided state. down returns that
// state; unknown subjects are ignored.
func (c voteCounter) count(probers int, reports []nodeReport, down func(key uint64) (isDown, known bool)) map[uint64]*tally {
	isolated := isolatedNodes(reports)
	out := map[uint64]*tally{}
	for _, received := range reports {
		if isolated[received.node] {
			continue
		}
		for r := range received.report.Disagreements.each {
			isDown, known := down(r.key)
			if !known {
				continue
			}

			t := out[r.key]
			if t == nil {
				t = &tally{probers: probers - len(isolated), streaks: map[string]uint8{}}
				out[r.key] = t
			}

			up, usable := r.outcome.health()
			switch {
			case !usable:
				t.probers--
				t.obstacle = max(t.obstacle, r.outcome)
			case up == isDown:
				t.disagreeing++
				t.outcome = r.outcome
				t.streaks[received.node] = r.streak
			}
		}
	}

	c.countProbes(out)
	return out
}

// countProbes sets the number of probes in each tally that has a majority. It remembers the streaks
// from the time when that majority formed, and forgets them when it is lost.
func (c voteCounter) countProbes(tallies map[uint64]*tally) {
	for k := range c {
		if t := tallies[k]; t == nil || !t.isMajority() {
			delete(c, k)
		}
	}

	for k, t := range tallies {
		if !t.isMajority() {
			continue
		}

		initial := c[k]
		if initial == nil {
			initial = t.streaks
			c[k] = initial
		}
		for node, streak := range t.streaks {
			if before, ok := initial[node]; ok && before <= streak {
				t.probes += 1 + int(streak-before)
			} else {
				t.probes += int(streak)
			}
		}
	}
}

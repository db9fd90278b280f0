package alerts

import (
	"cmp"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

const (
	// criticalDelay and warningDelay are the times for which a problem must last before it is reported.
	criticalDelay = time.Minute
	warningDelay  = 15 * time.Minute
	// endDelay is the time for which a reported problem must be absent before it has ended. A new leader
	// needs some seconds to find the problems of pools and secondaries again.
	endDelay = 45 * time.Second
)

// The codes of problems with which health is incomplete.
const (
	codeNoQuorum = "no_quorum"
	codeNoLeader = "no_leader"
	// codeZonesNotExamined is present until the zones have been examined after a restart or an election.
	codeZonesNotExamined = "zones_not_examined"
)

// Health is what one node knows about the cluster at one moment.
type Health struct {
	Problems    []monitor.Problem // the most severe first
	SilentNodes []string          // whose own problems are unknown
	Leader      string
}

// HealthOf returns the Health for a status. conditionsJob is the job with which a node examines itself:
// while that fails, the status lacks most problems of the node.
func HealthOf(st monitor.ClusterStatus, conditionsJob string) Health {
	h := Health{Problems: monitor.Problems(st, time.Now()), Leader: st.Leader()}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.Role == monitor.RoleUnreachable || n.Conditions.FailedJobs[conditionsJob] != "" {
			h.SilentNodes = append(h.SilentNodes, n.ID)
		}
	}
	return h
}

func (h Health) has(matches func(monitor.Problem) bool) bool {
	return slices.ContainsFunc(h.Problems, matches)
}

func (h Health) isCritical() bool {
	return h.has(func(p monitor.Problem) bool { return p.Severity == monitor.Critical })
}

// mayHide reports whether a problem that h lacks may still exist.
func (h Health) mayHide(absent monitor.Problem) bool {
	if slices.Contains(h.SilentNodes, cmp.Or(absent.Node, h.Leader)) { // the leader reports the problems of zones
		return true
	}

	return h.has(func(p monitor.Problem) bool {
		// Only a leader finds most problems of zones.
		lacksLeader := p.Code == codeNoQuorum || (p.Code == codeNoLeader && p.Node == "")
		// A long list names only its first zones or pools. One problem without a subject counts the others.
		countsOthers := p.Code == absent.Code && p.Subject == ""
		return lacksLeader || countsOthers
	})
}

// keyOf identifies a problem over time. Its texts change, since they contain times and numbers.
func keyOf(p monitor.Problem) string {
	return p.Code + "\n" + p.Node + "\n" + p.Zone + "\n" + p.Subject
}

// tracker decides when problems begin and end. It is not safe for concurrent use.
type tracker struct {
	byKey map[string]*trackedProblem
}

type trackedProblem struct {
	monitor.Problem           // as last seen
	position        int       // in the list in which it was last seen
	since           time.Time // start of its uninterrupted presence
	criticalSince   time.Time // the same as a critical problem; zero: it is a warning
	absentSince     time.Time // start of its certain absence; zero: it may exist

	reportedAs monitor.Severity // empty until it has lasted long enough
}

// restore tracks a problem that was reported before a restart.
func (t *tracker) restore(p monitor.Problem, now time.Time) {
	t.track(p, now).reportedAs = p.Severity
}

func (t *tracker) track(p monitor.Problem, now time.Time) *trackedProblem {
	if t.byKey == nil {
		t.byKey = map[string]*trackedProblem{}
	}

	tracked := t.byKey[keyOf(p)]
	if tracked == nil {
		tracked = &trackedProblem{since: now}
		t.byKey[keyOf(p)] = tracked
	}
	tracked.Problem = p
	return tracked
}

// observe updates the problems from the health at a time.
func (t *tracker) observe(h Health, now time.Time) {
	isPresent := map[string]bool{}
	for position, p := range h.Problems {
		if p.Severity == monitor.Notice || isPresent[keyOf(p)] {
			continue
		}
		isPresent[keyOf(p)] = true

		tracked := t.track(p, now)
		tracked.position = position
		tracked.advance(now)
	}

	areZonesExamined := !h.has(func(p monitor.Problem) bool { return p.Code == codeZonesNotExamined })
	for key, tracked := range t.byKey {
		switch {
		case isPresent[key]:
		case tracked.reportedAs == "":
			delete(t.byKey, key)
		case h.mayHide(tracked.Problem):
			tracked.absentSince = time.Time{}
		case tracked.absentSince.IsZero():
			tracked.absentSince = now
		case areZonesExamined && now.Sub(tracked.absentSince) >= endDelay:
			delete(t.byKey, key)
		}
	}
}

// advance records that the problem is present.
func (p *trackedProblem) advance(now time.Time) {
	p.absentSince = time.Time{}
	if p.Severity != monitor.Critical {
		p.criticalSince = time.Time{}
	} else if p.criticalSince.IsZero() {
		p.criticalSince = now
	}

	switch {
	case p.Severity == monitor.Critical && now.Sub(p.criticalSince) >= criticalDelay:
		p.reportedAs = monitor.Critical
	case p.reportedAs == "" && now.Sub(p.since) >= warningDelay:
		p.reportedAs = monitor.Warning
	}
}

// open returns the problems that have begun and not ended, with the severity that they have reached,
// in the order of health.
func (t *tracker) open() []monitor.Problem {
	var begun []*trackedProblem
	for _, tracked := range t.byKey {
		if tracked.reportedAs != "" {
			begun = append(begun, tracked)
		}
	}
	slices.SortFunc(begun, func(a, b *trackedProblem) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(keyOf(a.Problem), keyOf(b.Problem)))
	})

	problems := make([]monitor.Problem, len(begun))
	for i, tracked := range begun {
		problems[i] = tracked.Problem
		problems[i].Severity = tracked.reportedAs
	}
	return problems
}

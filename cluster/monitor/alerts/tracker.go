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

// codesOfZones are the critical problems that concern single zones and pools.
var codesOfZones = []string{"zone_expired", "pool_down", "addresses_outdated", "dnssec_invalid", "signatures_expiring", "wrong_ds"}

// Health is what one node knows about the cluster at one moment.
type Health struct {
	Problems    []monitor.Problem // the most severe first
	SilentNodes []string          // whose own problems are unknown
	Leader      string
	Starts      map[string]time.Time // of the nodes that answer queries, each by its own clock
}

// HealthOf returns the Health for a status. conditionsJob is the job with which a node examines itself:
// while that fails, the status lacks most problems of the node. For request, see monitor.AllProblems.
func HealthOf(st monitor.ClusterStatus, conditionsJob string, request func(string, []string) (monitor.NodeStatus, error)) Health {
	h := Health{Problems: monitor.AllProblems(st, time.Now(), request), Leader: st.Leader(), Starts: map[string]time.Time{}}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.Role == monitor.RoleUnreachable || n.Conditions.FailedJobs[conditionsJob] != "" {
			h.SilentNodes = append(h.SilentNodes, n.ID)
		}
		if !n.AnsweringSince.IsZero() {
			h.Starts[n.ID] = n.AnsweringSince
		}
	}
	return h
}

func (h Health) has(matches func(monitor.Problem) bool) bool {
	return slices.ContainsFunc(h.Problems, matches)
}

// stopsHeartbeat reports whether there is a critical problem, apart from those of zones and pools if a
// webhook reports them. A heartbeat that one zone has stopped could not show the loss of the cluster.
func (h Health) stopsHeartbeat(hasWebhook bool) bool {
	return h.has(func(p monitor.Problem) bool {
		isLeftToWebhook := hasWebhook && slices.Contains(codesOfZones, p.Code)
		return p.Severity == monitor.Critical && !isLeftToWebhook
	})
}

// hiding returns a function that reports whether a problem that h lacks may still exist.
func (h Health) hiding() func(*trackedProblem) bool {
	// Only a leader finds most problems of zones.
	lacksLeader := h.has(func(p monitor.Problem) bool {
		return p.Code == codeNoQuorum || (p.Code == codeNoLeader && p.Node == "")
	})

	type scope struct{ code, subject string }
	hasProblem := map[scope]bool{}
	isShortened := map[string]bool{} // by code
	for i := range h.Problems {
		p := &h.Problems[i]
		hasProblem[scope{p.Code, ""}] = true
		hasProblem[scope{p.Code, p.Zone}] = true
		if p.Omitted > 0 {
			isShortened[p.Code] = true
		}
	}

	return func(absent *trackedProblem) bool {
		// Release 1.3.0 has reported some problems of a zone or of the cluster as one.
		if absent.isRestored && absent.Node == "" && hasProblem[scope{absent.Code, absent.Subject}] {
			return true
		}

		reporter := cmp.Or(absent.Node, h.Leader) // the leader reports the problems of zones
		return lacksLeader || isShortened[absent.Code] || slices.Contains(h.SilentNodes, reporter)
	}
}

// tracker decides when problems begin and end. It is not safe for concurrent use.
type tracker struct {
	byKey    map[string]*trackedProblem
	restarts restartCounter
}

type trackedProblem struct {
	monitor.Problem      // as last seen
	position        int  // in the list in which it was last seen
	isRestored      bool // it is from the state file, and has not been seen since

	present     presence  // with any severity
	critical    presence  // as a critical problem
	absentSince time.Time // start of its certain absence; zero: it may exist

	reportedAs monitor.Severity // empty until it has lasted long enough
}

// restore tracks a problem that was reported before a restart.
func (t *tracker) restore(p monitor.Problem) {
	p.Cause = cmp.Or(p.Subject, "the cluster") + " had this problem before this node restarted, and its end is not confirmed"
	p.Next = "run `eider cluster health`"

	tracked := t.track(p.Key())
	tracked.Problem = p
	tracked.isRestored = true
	tracked.reportedAs = p.Severity
}

func (t *tracker) track(key string) *trackedProblem {
	if t.byKey == nil {
		t.byKey = map[string]*trackedProblem{}
	}
	if t.byKey[key] == nil {
		t.byKey[key] = &trackedProblem{}
	}
	return t.byKey[key]
}

// observe updates the problems from the health at one poll.
func (t *tracker) observe(h Health, now time.Time) {
	isPresent := map[string]bool{}
	for position, p := range slices.Concat(t.restarts.observe(h.Starts, now), h.Problems) {
		key := p.Key()
		if p.Severity == monitor.Notice || p.Omitted > 0 || isPresent[key] {
			continue
		}
		isPresent[key] = true

		tracked := t.track(key)
		tracked.Problem = p
		tracked.position = position
		tracked.advance(now)
	}

	mayHide := h.hiding()
	areZonesExamined := !h.has(func(p monitor.Problem) bool { return p.Code == codeZonesNotExamined })
	for key, tracked := range t.byKey {
		if isPresent[key] {
			continue
		}
		tracked.present.record(false, now)
		tracked.critical.record(false, now)

		switch {
		case tracked.reportedAs == "":
			if tracked.present.balance == 0 {
				delete(t.byKey, key)
			}
		case mayHide(tracked):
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
	p.isRestored = false
	p.absentSince = time.Time{}
	p.present.record(true, now)
	p.critical.record(p.Severity == monitor.Critical, now)

	switch {
	case p.critical.hasLasted(criticalDelay, now):
		p.reportedAs = monitor.Critical
	case p.reportedAs == "" && p.present.hasLasted(warningDelay, now):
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
		if a.position != b.position {
			return cmp.Compare(a.position, b.position)
		}
		return cmp.Compare(a.Key(), b.Key())
	})

	problems := make([]monitor.Problem, len(begun))
	for i, tracked := range begun {
		problems[i] = tracked.Problem
		problems[i].Severity = tracked.reportedAs
	}
	return problems
}

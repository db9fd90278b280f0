package poolcheck

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// maxActiveProbes is the maximum number of simultaneous probes of a node. 10,000 addresses that do
// not respond, probed every 10 s by three nodes, need 1,000. Further probes wait.
const maxActiveProbes = 2048

// localProbes contains the addresses that a node probes, and their last results. It is independent
// of the leader and safe for concurrent use.
type localProbes struct {
	id     string
	prober *Prober
	now    func() time.Time
	count  func(Outcome) // called after each probe

	running sync.WaitGroup

	mu          sync.Mutex
	subjects    map[uint64]*probeState
	schedule    Schedule
	clockOffset int64     // difference between the leader's clock and that of this node in milliseconds
	scheduled   time.Time // time at which the schedule was received
	active      int
	lastHealthy time.Time // time at which any address was healthy; zero: never
}

// probeState is the state of one subject, an address with a health check.
type probeState struct {
	subject record.Subject
	address netip.Addr
	check   record.Check
	down    bool // the decided state is unhealthy

	round  int64 // latest round that was handled; 0: none
	active bool

	outcome Outcome
	streak  int       // number of consecutive probes with the same health
	since   time.Time // time of the first of them
	last    time.Time // time of the last of them
}

func newLocalProbes(id string, prober *Prober, now func() time.Time, count func(Outcome)) *localProbes {
	return &localProbes{id: id, prober: prober, now: now, count: count, subjects: map[uint64]*probeState{}}
}

// setTargets replaces the probed addresses by those of state.
func (l *localProbes) setTargets(state *poolState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k := range l.subjects {
		if _, found := state.targets[k]; !found {
			delete(l.subjects, k)
		}
	}
	for k, s := range state.targets {
		target := l.subjects[k]
		if target == nil {
			target = &probeState{subject: s.subject, address: s.address, check: s.check}
			l.subjects[k] = target
		}
		target.down = state.observed[s.subject].State == record.Down
	}
}

// setSchedule sets the schedule from the leader. A new leader has not received any reports yet and
// sends an empty schedule: the nodes then continue with the previous one.
func (l *localProbes) setSchedule(s Schedule) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scheduled = l.now()
	if len(s.Nodes) > 0 && len(s.Nodes) <= maxProbers {
		l.schedule = s
	}
	l.clockOffset = s.Clock - l.scheduled.UnixMilli()
}

// startProbes starts all probes that are due. It does not wait for them.
func (l *localProbes) startProbes(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	position := -1
	for i, id := range l.schedule.Nodes {
		if id == l.id {
			position = i
		}
	}
	if position < 0 || now.Sub(l.scheduled) > scheduleLifetime {
		return
	}
	clock := now.UnixMilli() + l.clockOffset
	for k, s := range l.subjects {
		round := roundAt(k, s.check.Every(), clock)
		switch {
		case round == s.round || s.active:
		case s.round == 0: // a zone file can add thousands of addresses; their first probes are spread over time
			s.round = round
		case assignedNode(k, round, len(l.schedule.Nodes)) != position:
			s.round = round
		case l.active < maxActiveProbes:
			s.round = round
			s.active = true
			l.active++
			l.running.Go(func() {
				o := l.prober.Probe(ctx, s.address, &s.check)
				if ctx.Err() == nil {
					l.count(o)
				}
				l.recordResult(s, o)
			})
		}
	}
}

// recordResult records the result of a probe.
func (l *localProbes) recordResult(s *probeState, o Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active--
	now := l.now()
	up, conclusive := o.health()
	wasUp, wasConclusive := s.outcome.health()
	if s.streak == 0 || conclusive != wasConclusive || up != wasUp {
		s.streak = 0
		s.since = now
	}
	s.active = false
	s.outcome = o
	s.last = now
	s.streak++
	if up {
		l.lastHealthy = now
	}
}

// hasTargets reports whether there are addresses to probe.
func (l *localProbes) hasTargets() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.subjects) > 0
}

// report returns the results that differ from the decided states, and those that are unusable.
func (l *localProbes) report() report {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := l.now()
	r := report{LastUp: -1, AllDown: -1}
	if !l.lastHealthy.IsZero() {
		r.LastUp = now.Sub(l.lastHealthy).Milliseconds()
	}

	var downSince time.Time
	anyUp := false
	for k, s := range l.subjects {
		if s.streak == 0 {
			continue
		}
		up, conclusive := s.outcome.health()
		if !conclusive || up == s.down {
			r.Disagreements = r.Disagreements.add(probeResult{k, s.outcome, uint8(min(s.streak, 255))})
		}
		anyUp = anyUp || up
		if conclusive && !up && s.since.After(downSince) {
			downSince = s.since
		}
	}

	if !anyUp && !downSince.IsZero() {
		r.AllDown = now.Sub(downSince).Milliseconds()
	}
	return r
}

// allResults returns the last results of all subjects.
func (l *localProbes) allResults() []LastResult {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]LastResult, 0, len(l.subjects))
	for _, s := range l.subjects {
		if s.streak > 0 {
			out = append(out, LastResult{Subject: string(s.subject), Outcome: s.outcome, Runs: s.streak, Since: s.since, At: s.last})
		}
	}
	return out
}

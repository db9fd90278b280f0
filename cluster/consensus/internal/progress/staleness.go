// Package progress decides whether replication makes progress: how old the data of a node is, when
// a leader yields, and when a disk or a connection is reported.
//
// It does no I/O and reads no clock. Zero values are ready for use, and not safe for concurrent use.
package progress

import (
	"slices"
	"time"
)

const (
	// targetValidity is the time after a target for which contact with the leader keeps a node
	// current. Targets are too rare for the shortest stale_limit.
	targetValidity = 10 * time.Second
	// maxTargets limits the memory of a node that is behind.
	maxTargets = 256
)

// Position is the position of a node in the log.
type Position struct {
	Applied  uint64 // last entry that the state machine has applied
	ToApply  uint64 // last entry of the log that is meant for the state machine
	Commit   uint64 // last entry of any type that is known to be committed
	Last     uint64 // last entry of the log
	Received uint64 // see Furthest
}

// Target returns the index that a leader at this position expects all nodes to apply. It includes
// every acknowledged change.
func (p Position) Target() uint64 {
	// Commit may be an entry that no state machine sees, and an uncommitted ToApply may be
	// replaced. Applied is always safe, since a change is acknowledged only after the leader has
	// applied it.
	if p.ToApply <= p.Commit {
		return max(p.Applied, p.ToApply)
	}
	return p.Applied
}

// hasApplied reports whether no entry up to index remains to be applied.
func (p Position) hasApplied(index uint64) bool {
	return index <= p.Applied || (index <= p.Commit && p.ToApply <= p.Applied)
}

// target is an index that a leader with a quorum had committed at a local time.
type target struct {
	index   uint64
	at      time.Time
	renewed time.Time // later than at if the target combines several polls
}

// Staleness tracks the time as of which a node is current: it has applied everything that a leader
// with a quorum had committed then.
type Staleness struct {
	// AsOf is that time, or zero if there is none. It may be set before the first use.
	AsOf time.Time

	pending  []target  // not applied yet, oldest first
	reached  time.Time // time of the newest applied target
	position Position
	advanced time.Time // last progress towards the oldest pending target
}

// Expect records the Target of a leader with a quorum.
func (s *Staleness) Expect(now time.Time, index uint64) {
	if len(s.pending) == maxTargets { // the node then appears staler while it catches up
		s.pending[maxTargets-1].index = index
		s.pending[maxTargets-1].renewed = now
		return
	}
	s.pending = append(s.pending, target{index, now, now})
}

// Observe updates AsOf. contact is the last contact of a follower with a leader, or of a leader
// with a quorum. If isSound is false, the node has diverged or halted, and does not become current.
func (s *Staleness) Observe(now, contact time.Time, p Position, isSound bool) {
	if s.AsOf.IsZero() { // the staleness of a new node starts at its first contact
		s.AsOf = contact
		s.reached = contact
	}
	if !isSound {
		s.pending = nil
		return
	}

	// The newest applied target also settles all older ones.
	for i, t := range slices.Backward(s.pending) {
		if p.hasApplied(t.index) {
			s.reached = t.renewed
			s.pending = slices.Delete(s.pending, 0, i+1)
			break
		}
	}

	// Contact alone proves no progress, so it counts only for a while after an applied target, and
	// never beyond a missing one.
	asOf := earlier(contact, s.reached.Add(targetValidity))
	if len(s.pending) > 0 {
		next := s.pending[0]
		asOf = earlier(asOf, next.at)
		// Once the log has the target, only applying is progress. Further entries would otherwise
		// hide a state machine that hangs.
		isReceiving := s.position.Last < next.index && (p.Last != s.position.Last || p.Received != s.position.Received)
		if isReceiving || p.Applied != s.position.Applied {
			s.advanced = now
		}
	}
	s.position = p

	// AsOf never decreases. A value from before a restart stays until a target is reached.
	if !s.reached.IsZero() && asOf.After(s.AsOf) {
		s.AsOf = asOf
	}
}

// Behind returns the time for which the node has known that it lacks committed entries, and the
// part of that time since its last progress.
func (s *Staleness) Behind(now time.Time) (behind, stuck time.Duration) {
	if len(s.pending) == 0 {
		return 0, 0
	}
	behind = now.Sub(s.pending[0].at)
	return behind, min(behind, now.Sub(s.advanced))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

const minSaveInterval, maxSaveInterval = 5 * time.Second, 5 * time.Minute

// SaveInterval returns the interval at which a node stores Staleness.AsOf. After a crash, it may
// appear staler by this time. An idle node writes rarely, since flash memory wears out. A staleLimit
// of 0 means none.
func SaveInterval(staleLimit time.Duration, isIdle bool) time.Duration {
	switch {
	case !isIdle:
		return minSaveInterval
	case staleLimit == 0:
		return maxSaveInterval
	}
	return min(max(staleLimit/10, minSaveInterval), maxSaveInterval)
}

// ReadIndex returns the last committed entry that is meant for the state machine. Target is not
// sufficient for a linearizable read: a follower may apply an entry before the leader does.
// The state includes the entries up to durable. isApplicable reads an entry after it.
func (p Position) ReadIndex(durable uint64, isApplicable func(index uint64) (bool, error)) (uint64, error) {
	for index := min(p.Commit, p.ToApply); index > max(p.Applied, durable); index-- {
		if index == p.ToApply {
			return index, nil
		}
		if ok, err := isApplicable(index); ok || err != nil {
			return index, err
		}
	}
	return p.Applied, nil
}

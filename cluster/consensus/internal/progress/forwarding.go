package progress

import "time"

// Forwarding decides whether the changes of a follower reach the leader. A response to a small call
// does not prove that, since a path may drop only large packets.
type Forwarding struct {
	calls, probes Streak
	isInDoubt     bool
}

// RecordCall records whether the leader responded on the connection that forwards changes.
func (f *Forwarding) RecordCall(now time.Time, responded bool) { f.calls.Record(now, !responded) }

// RecordLostChange records that a forwarded change got no response. This alone is no failure of the
// path: its client may have left, or the leader may wait for a quorum.
func (f *Forwarding) RecordLostChange() { f.isInDoubt = true }

// NeedsProbe reports whether the follower should send a large message to the leader.
func (f *Forwarding) NeedsProbe() bool { return f.isInDoubt }

// RecordProbe records whether the leader responded to such a message.
func (f *Forwarding) RecordProbe(now time.Time, responded bool) {
	f.probes.Record(now, !responded)
	f.isInDoubt = !responded
}

// IsFailing reports whether the failure should be reported.
func (f *Forwarding) IsFailing(now time.Time) bool {
	return f.calls.IsLasting(now) || f.probes.IsLasting(now)
}

const (
	// A streak is reported once it has minFailures failures that span minStreak.
	minFailures = 3
	minStreak   = 15 * time.Second
	// streakExpiry is the time after its last failure at which a streak ends.
	streakExpiry = 45 * time.Second
)

// Streak distinguishes a lasting failure of an operation from occasional ones.
type Streak struct {
	failures    int
	first, last time.Time
}

// Record records the outcome of an operation. A success ends the streak.
func (s *Streak) Record(now time.Time, failed bool) {
	if !failed || now.Sub(s.last) >= streakExpiry { //chaos:streak-ends
		*s = Streak{}
	}
	if !failed {
		return
	}
	if s.failures == 0 {
		s.first = now
	}
	s.failures++
	s.last = now
}

// IsLasting reports whether the failure should be reported.
func (s *Streak) IsLasting(now time.Time) bool {
	return s.failures >= minFailures && s.last.Sub(s.first) >= minStreak && now.Sub(s.last) < streakExpiry //chaos:streak-lasts
}

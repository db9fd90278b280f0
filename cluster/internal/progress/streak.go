package progress

import "time"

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
	if !failed || now.Sub(s.last) >= streakExpiry {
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
	return s.failures >= minFailures && s.last.Sub(s.first) >= minStreak && now.Sub(s.last) < streakExpiry
}

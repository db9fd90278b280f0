package progress

import (
	"cmp"
	"slices"
	"time"
)

const (
	// minProbes is the number of probes before a leader yields. Time alone also passes while a host
	// is suspended.
	minProbes = 4
	// maxDoublings limits the growth of the timeout over attempts that did not help.
	maxDoublings = 6
	// calmTimeouts is the number of timeouts without a stall after which an attempt has helped.
	calmTimeouts = 6
)

// Voter is the response of another voter to the probe of a leader whose entries wait.
type Voter struct {
	ID        string   `json:"id"`
	Witness   bool     `json:"witness"`
	CanWrite  bool     `json:"can_write"`
	LastTerm  uint64   `json:"last_term"`
	LastIndex uint64   `json:"last_index"`
	Received  uint64   `json:"received"` // as in Position
	Reaches   []string `json:"reaches"`  // other voters that respond to it

	Acknowledged bool `json:"-"` // the leader has its acknowledgment of LastIndex
}

func (v Voter) compareLog(other Voter) int {
	return cmp.Or(cmp.Compare(v.LastTerm, other.LastTerm), cmp.Compare(v.LastIndex, other.LastIndex))
}

// Leader decides when a leader gives up leadership because it cannot commit.
type Leader struct {
	stall   stall
	applied uint64

	attempts       int // recent attempts to yield
	attemptAt      time.Time
	attemptApplied uint64
}

// stall is a period in which entries wait and none is committed.
type stall struct {
	term, commit uint64
	since        time.Time // zero: no entries wait
	probes       int
	voters       map[string]probed
}

type probed struct {
	Voter
	advanced time.Time // last progress, or the first response
}

// Observe records the position of the node. term is 0 unless it is the leader.
func (l *Leader) Observe(now time.Time, term uint64, p Position) {
	l.applied = p.Applied
	switch {
	case term == 0 || p.Last <= p.Commit:
		l.stall = stall{}
	case term != l.stall.term || p.Commit != l.stall.commit:
		l.stall = stall{term: term, commit: p.Commit, since: now, voters: map[string]probed{}}
	}
}

// Waiting returns the time for which entries have waited without any commit.
func (l *Leader) Waiting(now time.Time) time.Duration {
	if l.stall.since.IsZero() {
		return 0
	}
	return now.Sub(l.stall.since)
}

// Decide records the responses to a probe. It returns the voter that should take over, or "" if the
// leader stays. voters is the number of all voters, and timeout the tolerated time without progress.
func (l *Leader) Decide(now time.Time, timeout time.Duration, voters int, responses []Voter) string {
	s := &l.stall
	if s.since.IsZero() {
		return ""
	}

	if l.applied > l.attemptApplied && s.since.Sub(l.attemptAt) > calmTimeouts*timeout<<l.attempts {
		l.attempts = 0
	}
	timeout <<= l.attempts

	s.probes++
	for _, v := range responses {
		before, isKnown := s.voters[v.ID]
		if !isKnown || s.hasAdvanced(before.Voter, v) {
			s.voters[v.ID] = probed{v, now}
		}
	}

	advancing := 1 // the leader
	for _, v := range s.voters {
		if now.Sub(v.advanced) < timeout {
			advancing++
		}
	}
	if advancing > voters/2 || s.probes < minProbes || now.Sub(l.attemptAt) < timeout {
		return ""
	}

	id := successor(voters, responses)
	if id != "" {
		l.attempts = min(l.attempts+1, maxDoublings)
		l.attemptAt = now
		l.attemptApplied = l.applied
	}
	return id
}

// hasAdvanced reports whether a voter contributes to the next commit. Once it has a waiting entry,
// only acknowledgments count: messages may keep arriving after they have timed out.
func (s *stall) hasAdvanced(before, v Voter) bool {
	if before.LastTerm == s.term && before.LastIndex > s.commit {
		return v.Acknowledged
	}
	return v.Received != before.Received || v.compareLog(before) != 0
}

// successor returns a voter that can win an election and commit without the leader, or "". It
// prefers full nodes.
func successor(voters int, responses []Voter) (id string) {
	for _, candidate := range responses {
		votes := 1
		for _, v := range responses {
			areConnected := slices.Contains(candidate.Reaches, v.ID) && slices.Contains(v.Reaches, candidate.ID)
			if areConnected && v.CanWrite && candidate.compareLog(v) >= 0 {
				votes++
			}
		}
		if candidate.CanWrite && votes > voters/2 {
			id = candidate.ID
			if !candidate.Witness {
				break
			}
		}
	}
	return id
}

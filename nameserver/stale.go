package nameserver

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/lookup"
)

// Stale configures answers from a node that has lost contact with the cluster. The zero value
// continues to answer normally.
type Stale struct {
	Limit  time.Duration // time after which answers are stale; 0: no limit, unless Expire is set
	Expire bool          // answers are stale after the EXPIRE value of the zone's SOA
	Refuse bool          // stale answers are replaced by SERVFAIL with EDE 24; otherwise they are sent with EDE 3
}

// staleness is the age of this node's data, or 0 if it cannot be stale. SetStale updates it, since
// queries read no clock.
type staleness struct{ seconds atomic.Uint32 }

// SetStale sets the time since this node was last up to date. It is safe for concurrent use, and
// expected to be called several times per second.
func (s *Server) SetStale(d time.Duration) {
	seconds := uint32(min(max(d, 0)/time.Second, math.MaxUint32))
	if p := s.policy.Load().stale; !p.Expire && (p.Limit <= 0 || d < p.Limit) {
		seconds = 0
	}
	s.stale.seconds.Store(seconds)
}

// isStale reports whether the answer would be stale. It uses w.answer as temporary memory.
func (s *Server) isStale(w *scratch, view View) bool {
	seconds := s.stale.seconds.Load()
	if seconds == 0 {
		return false
	}
	expire, ok := lookup.Expire(view, &w.query.Question, &w.answer)
	switch {
	case !ok:
		return false // in no local zone
	case w.policy.stale.Limit > 0:
		return true
	}
	return w.policy.stale.Expire && seconds >= expire
}

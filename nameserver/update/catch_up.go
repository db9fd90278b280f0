package update

import (
	"context"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

// minCatchUpInterval is the minimum interval between two calls of CatchUp. Each call involves a
// majority of the nodes, which frequent unauthorized messages must not keep busy.
const minCatchUpInterval = 50 * time.Millisecond

// maxCatchUpWaiters is the maximum number of calls of Handle that wait for CatchUp. Each of them
// occupies one of the slots for UPDATE messages, and some must remain for authorized clients.
const maxCatchUpWaiters = 128

// catchUpCall is a call of CatchUp that several messages share. It includes all messages that
// arrived before it started.
type catchUpCall struct {
	done chan struct{}
	ok   bool // valid after done is closed
}

// CatchUp reports whether this node now has all changes that any node confirmed before the call. It
// waits until ctx ends at most. Without catching up, an outdated node could refuse an authorized
// client. Clients give up after a refusal, but without a response they try again, maybe on another
// node.
func (s *Server) CatchUp(ctx context.Context) bool {
	s.mu.Lock()
	if s.catchUpWaiters == maxCatchUpWaiters {
		s.mu.Unlock()
		return false
	}

	s.catchUpWaiters++
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.catchUpWaiters--
	}()

	c := s.pendingCatchUp
	isFirst := c == nil
	if isFirst {
		c = &catchUpCall{done: make(chan struct{})}
		s.pendingCatchUp = c
	}
	pause := time.Until(s.lastCatchUp.Add(minCatchUpInterval))
	s.mu.Unlock()

	if !isFirst {
		<-c.done // the first call has the earliest deadline
		return c.ok
	}

	defer close(c.done)
	if pause > 0 {
		sleep.For(ctx, pause)
	}

	s.mu.Lock()
	// Later messages must not join this call: it may miss changes acknowledged before they arrived.
	s.pendingCatchUp = nil
	s.lastCatchUp = time.Now()
	s.mu.Unlock()

	c.ok = s.options.CatchUp(ctx) == nil
	return c.ok
}

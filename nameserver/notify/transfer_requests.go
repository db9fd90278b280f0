package notify

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// requestersInterval is the minimum interval at which a follower reports transfer requests to the
// leader.
const requestersInterval = time.Second

// TransferRequested reports an authorized transfer request, which shows that a secondary at this
// address is running. It never blocks.
func (s *Sender) TransferRequested(from netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requesters == nil {
		s.requesters = make(map[netip.Addr]struct{})
	}
	if len(s.requesters) < maxLagAddresses {
		s.requesters[from.Unmap()] = struct{}{}
	}
}

// takeRequesters returns the addresses that were reported since the last call.
func (s *Sender) takeRequesters() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	requesters := slices.Collect(maps.Keys(s.requesters))
	s.requesters = nil
	return requesters
}

// resumeRequesters ends the pause of the silent targets at these addresses. They still get one
// message at a time until they reply, since a firewall may pass their requests only.
func (st *senderState) resumeRequesters(requesters []netip.Addr, now time.Time) {
	if len(requesters) == 0 {
		return
	}
	for to, health := range st.failing {
		if health.isSilent() && now.Sub(health.resumedAt) >= recheckInterval && slices.Contains(requesters, to.Addr()) {
			health.nextAttempt, health.pause, health.resumedAt = now, 0, now
			st.resumeJobs(to, now)
		}
	}
}

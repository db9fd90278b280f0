package failover

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// This file decides which members a name lists. The leader polls them, and each gets a verdict:
//   - listed, once it has worked for its return delay without a break,
//   - left out, once it has failed for leaveDelay without a break, or for maxDowntime with short ones,
//   - undecided, until either has happened for the first time.
//
// A new leader starts with all members undecided. An undecided member keeps the addresses that it
// has, and gets no others. So an election changes no name, and no state needs to be replicated.

const (
	// leaveDelay outlasts a restart of 15 seconds. With an election and the polls, it is below 30.
	leaveDelay = 20 * time.Second
	// maxDowntime limits the sum of the failures of a member that crashes soon after each start. It
	// outlasts two restarts.
	maxDowntime = 2 * leaveDelay
	// firstReturnDelay doubles with each further failure of a member, up to maxReturnDelay.
	firstReturnDelay = 10 * time.Second
	maxReturnDelay   = 10 * time.Minute
	// flapMemory is the time without a failure after which the return delay starts over.
	flapMemory = time.Hour
)

type verdict uint8

const (
	undecided verdict = iota
	listed
	leftOut
)

// memberHistory summarizes the polls of one member.
type memberHistory struct {
	verdict     verdict
	works       bool      // the result of the last poll
	since       time.Time // the first of the consecutive polls with that result
	returnDelay time.Duration
	lastReturn  time.Time // when it was last listed after a failure; zero: never

	downtime time.Duration // of the failures that have ended since it last worked for firstReturnDelay
}

// record adds the result of a poll.
func (m *memberHistory) record(now time.Time, works bool) {
	if works && !m.works {
		m.downtime += now.Sub(m.since)
	}
	if works != m.works {
		m.works = works
		m.since = now
	}

	duration := now.Sub(m.since)
	if works && duration >= firstReturnDelay {
		m.downtime = 0
	}

	hasFailedTooLong := duration >= leaveDelay || m.downtime+duration >= maxDowntime
	switch {
	case works && m.verdict != listed && duration >= m.returnDelay:
		if m.verdict == leftOut {
			m.lastReturn = now
		}
		m.verdict = listed
	case !works && m.verdict != leftOut && hasFailedTooLong:
		m.verdict = leftOut
		if isFlapping := !m.lastReturn.IsZero() && now.Sub(m.lastReturn) < flapMemory; isFlapping {
			m.returnDelay = min(2*m.returnDelay, maxReturnDelay)
		} else {
			m.returnDelay = firstReturnDelay
		}
	}
}

// availability contains the history of each member, by ID.
type availability map[string]*memberHistory

// record adds a poll of all members, and forgets those that have left the cluster.
func (a availability) record(now time.Time, works map[string]bool) {
	maps.DeleteFunc(a, func(id string, _ *memberHistory) bool {
		_, isMember := works[id]
		return !isMember
	})

	for id, isWorking := range works {
		if a[id] == nil {
			a[id] = &memberHistory{works: isWorking, since: now, returnDelay: firstReturnDelay}
		}
		a[id].record(now, isWorking)
	}
}

// wanted returns the addresses that the owner is to have at a name, given the public addresses of
// the members. The result is not empty unless at.Owned is.
func (a availability) wanted(at *Addresses, public map[string][]netip.AddrPort) []netip.Addr {
	var chosen, working []netip.Addr
	for id, m := range a {
		for _, addr := range at.withoutOthers(AddressesOf(public[id])) {
			if m.verdict == listed || (m.verdict == undecided && slices.Contains(at.Owned, addr)) {
				chosen = append(chosen, addr)
			}
			if m.works {
				working = append(working, addr)
			}
		}
	}

	// A node that flaps is better than none. Without an owned address, the name would no longer
	// follow the nodes.
	switch {
	case len(chosen) > 0:
		return sortedSet(chosen)
	case len(working) > 0:
		return sortedSet(working)
	}
	return at.Owned
}

// leftOut returns the IDs of the members that are left out, in order.
func (a availability) leftOut() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(id string) bool { return a[id].verdict != leftOut })
}

// AddressesOf returns the distinct addresses of listeners in order, as records contain them.
func AddressesOf(listeners []netip.AddrPort) (all []netip.Addr) {
	for _, at := range listeners {
		all = append(all, at.Addr().WithZone(""))
	}
	return sortedSet(all)
}

func sortedSet(addrs []netip.Addr) []netip.Addr {
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

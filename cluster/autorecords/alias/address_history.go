package alias

import (
	"net/netip"
	"slices"
	"time"
)

// minStableTime is the minimum time between changes of the addresses. Without it, a target with
// rotating addresses would change the zone serial after each query.
const minStableTime = 10 * time.Minute

// addressHistory contains the addresses in the results of the last queries for a target. It is not
// safe for concurrent use.
type addressHistory struct {
	addresses  []netip.Addr // addresses for names with this target, sorted
	changedAt  time.Time    // time of the last change; zero without one
	seen       map[netip.Addr]sighting
	lastLookup time.Time // time of the previous query
}

// sighting contains the times at which an address occurred.
type sighting struct {
	lastSeen   time.Time
	returnedAt time.Time // time at which it occurred again after it was missing
}

// update returns the addresses to use after a query with this result. An empty result keeps the
// previous ones.
//
// If the addresses were stable until now, a change is applied immediately. Addresses that disappear
// and return are kept as long as they do.
func (h *addressHistory) update(now time.Time, found []netip.Addr) []netip.Addr {
	if len(found) == 0 {
		return h.addresses
	}
	h.record(now, found)
	missing := slices.DeleteFunc(slices.Clone(h.addresses), func(a netip.Addr) bool { return slices.Contains(found, a) })
	switch {
	case len(missing) == 0 && len(found) == len(h.addresses):
	case len(h.addresses) == 0:
		h.addresses = sorted(found)
	case now.Sub(h.changedAt) < minStableTime:
	case len(missing) > 0 && !slices.ContainsFunc(missing, func(a netip.Addr) bool { return !h.isRotating(now, a) }):
	default:
		h.addresses = sorted(found)
		h.changedAt = now
	}
	return h.addresses
}

func (h *addressHistory) record(now time.Time, found []netip.Addr) {
	if h.seen == nil {
		h.seen = make(map[netip.Addr]sighting)
	}
	for _, a := range found {
		s, known := h.seen[a]
		if known && s.lastSeen.Before(h.lastLookup) {
			s.returnedAt = now
		}
		s.lastSeen = now
		h.seen[a] = s
	}
	for a, s := range h.seen {
		if now.Sub(s.lastSeen) >= minStableTime {
			delete(h.seen, a)
		}
	}
	h.lastLookup = now
}

// isRotating reports whether a missing address recently disappeared and returned.
func (h *addressHistory) isRotating(now time.Time, a netip.Addr) bool {
	s, known := h.seen[a]
	return known && !s.returnedAt.IsZero() && now.Sub(s.returnedAt) < minStableTime
}

func sorted(addrs []netip.Addr) []netip.Addr {
	out := slices.Clone(addrs)
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}

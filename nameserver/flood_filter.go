package nameserver

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// The rate limit protects the victims of a flood, but not this server: receiving the packets takes
// time, too. If a single prefix sends more than the workers can receive, socket buffers overflow
// and packets of all clients are lost. Only then does the flood filter make the kernel drop packets
// from that prefix, except for a small share that shows when the flood ends.

// floodFilter contains the prefixes that the kernel filters. Only the goroutine of runClock
// accesses the fields, except for active.
type floodFilter struct {
	hashFactor uint64       // odd and random, so that clients cannot predict which prefixes share a slot
	lost       uint64       // total packets lost at the sockets, as of the last update
	filtered   []uint64     // filtered prefixes in the form of ratelimit.ClientPrefix, sorted
	incomplete bool         // some sockets or interfaces could not be updated
	active     atomic.Int64 // len(filtered)
}

// countFloodPacket counts a useless packet for the flood filter. Packets from a proxy are ignored,
// since filtering its address would affect all of its clients.
func (s *Server) countFloodPacket(w *scratch) {
	if w.policy.rate != nil && w.from.IsValid() && !w.proxied {
		w.counts.floodSources.Add(ratelimit.ClientPrefix(w.from), s.floodFilter.hashFactor)
	}
}

// updateFloodFilter evaluates the last interval and updates the filters.
func (s *Server) updateFloodFilter() {
	lost, known := s.kernelDrops()
	if !known {
		return
	}
	newlyLost := lost - s.floodFilter.lost
	s.floodFilter.lost = lost
	var filtered []uint64 // stays empty if the rate limit is disabled
	if s.policy.Load().rate != nil {
		filtered = ratelimit.NextFiltered(s.floodFilter.filtered, s.stats.takeFloodSources(), newlyLost, s.isUnfilterable)
	}
	if slices.Equal(filtered, s.floodFilter.filtered) && !s.floodFilter.incomplete {
		return
	}
	err := s.filterSources(filtered)
	s.floodFilter.filtered, s.floodFilter.incomplete = filtered, err != nil // partially installed filters must be removed, too
	s.floodFilter.active.Store(int64(len(filtered)))
	if err != nil {
		s.log.LogAttrs(context.Background(), slog.LevelWarn, "failed to install flood filters", slog.Any("err", err))
		return
	}
	s.log.LogAttrs(context.Background(), slog.LevelWarn, "flood filters changed", slog.Any("prefixes", ratelimit.PrefixesOf(filtered)))
}

// isUnfilterable reports whether a prefix contains a client that is exempt from limits, or a proxy,
// whose clients would all be affected.
func (s *Server) isUnfilterable(prefix uint64) bool {
	p := s.policy.Load()
	overlaps := ratelimit.PrefixOf(prefix).Overlaps
	return slices.ContainsFunc(p.limit.Exempt, overlaps) || slices.ContainsFunc(p.proxyFrom, overlaps)
}

// takeFloodSources returns the counts of all workers and resets them.
func (s *stats) takeFloodSources() map[uint64]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[uint64]uint64)
	for _, c := range s.workers {
		c.floodSources.MoveTo(counts)
	}
	return counts
}

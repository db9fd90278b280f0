package server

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
	udp       *udpServer
	responder *responder
	log       *slog.Logger

	lost       uint64       // result of udpServer.kernelDrops at the last update
	filtered   []uint64     // filtered prefixes in the form of ratelimit.ClientPrefix, sorted
	incomplete bool         // some sockets or interfaces could not be updated
	active     atomic.Int64 // len(filtered)
}

// countFloodPacket counts a useless packet for the flood filter. Packets from a proxy are ignored,
// since filtering its address would affect all of its clients.
func (r *responder) countFloodPacket(s *scratch) {
	if s.policy.rate != nil && s.from.IsValid() && !s.proxied {
		s.counts.floodSources.Add(ratelimit.ClientPrefix(s.from), r.floodHashFactor)
	}
}

// update evaluates the last interval and updates the filters of the kernel.
func (f *floodFilter) update() {
	lost, known := f.udp.kernelDrops()
	if !known {
		return
	}
	newlyLost := lost - f.lost
	f.lost = lost

	var filtered []uint64 // stays empty if the rate limit is disabled
	if f.responder.policy.Load().rate != nil {
		filtered = ratelimit.NextFiltered(f.filtered, f.responder.stats.takeFloodSources(), newlyLost, f.isUnfilterable)
	}
	if slices.Equal(filtered, f.filtered) && !f.incomplete {
		return
	}

	// The prefixes are recorded even after an error: partially installed filters must be removed, too.
	err := f.udp.filterSources(filtered)
	f.filtered = filtered
	f.incomplete = err != nil
	f.active.Store(int64(len(filtered)))
	if err != nil {
		f.log.LogAttrs(context.Background(), slog.LevelWarn, "failed to install flood filters", slog.Any("err", err))
		return
	}
	f.log.LogAttrs(context.Background(), slog.LevelWarn, "flood filters changed", slog.Any("prefixes", ratelimit.PrefixesOf(filtered)))
}

// isUnfilterable reports whether a prefix contains a client that is exempt from limits, or a proxy,
// whose clients would all be affected.
func (f *floodFilter) isUnfilterable(prefix uint64) bool {
	p := f.responder.policy.Load()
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

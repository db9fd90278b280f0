package replication

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// RoundTrips contains the round-trip times to other nodes. The zero value is ready for use, and it
// is safe for concurrent use.
type RoundTrips struct {
	mu    sync.Mutex
	peers map[raft.ServerID]*tripSamples
}

// roundTripSamples is the number of recent measurements of which the shortest is used. The others
// include delays by disks and lost packets.
const roundTripSamples = 8

// tripSamples contains the latest round-trip times to a node, in any order.
type tripSamples struct {
	samples [roundTripSamples]time.Duration
	count   int // number of samples ever added
}

func (rt *RoundTrips) add(id raft.ServerID, roundTrip time.Duration) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.peers == nil {
		rt.peers = map[raft.ServerID]*tripSamples{}
	}
	samples := rt.peers[id]
	if samples == nil {
		samples = new(tripSamples)
		rt.peers[id] = samples
	}
	samples.samples[samples.count%roundTripSamples] = roundTrip
	samples.count++
}

// Shortest returns the shortest recent round trip to a node, or 0 if it is unknown.
func (rt *RoundTrips) Shortest(id raft.ServerID) time.Duration {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	samples := rt.peers[id]
	if samples == nil {
		return 0
	}
	return slices.Min(samples.samples[:min(samples.count, roundTripSamples)])
}

// ToQuorum returns the round trip to the most distant voter that an election needs if the excluded
// node is down. Other voters of the majority may be closer.
func (rt *RoundTrips) ToQuorum(servers []raft.Server, self, excluded raft.ServerID) time.Duration {
	var trips []time.Duration
	voters := 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID != self && s.ID != excluded {
			trips = append(trips, rt.Shortest(s.ID))
		}
	}
	others := voters / 2 // voters of a majority other than this node
	if others == 0 || len(trips) == 0 {
		return 0
	}
	slices.Sort(trips)
	return trips[min(others, len(trips))-1]
}

// Measure measures the round trip to a node with an AppendEntries message of term 0, which has no
// effect. It also logs that a node stays away, or has returned.
func (t *Transport) Measure(s raft.Server) {
	start := time.Now()
	request := &raft.AppendEntriesRequest{RPCHeader: t.Notifier.header}
	target := t.withDisk(s.ID, s.Address)
	err := sendToDisk(t, t.NetworkTransport.AppendEntries, s.ID, target, request, new(raft.AppendEntriesResponse))
	t.absences.record(s.ID, err)
	if err != nil {
		t.Notifier.resumeRepetitions(s.ID) // this may have used up the broken connection, so that no heartbeat fails
		return
	}
	t.RoundTrips.add(s.ID, time.Since(start))
}

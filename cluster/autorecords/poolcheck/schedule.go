package poolcheck

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxProbers is the maximum number of nodes that probe addresses. More nodes would not improve
	// decisions, and each would probe less often.
	maxProbers = 5
	// scheduleLifetime is the time for which a node continues to probe without contact to the
	// leader. It is longer than an election. Results of an isolated node are useless.
	scheduleLifetime = 15 * time.Second
)

// Schedule determines which nodes probe addresses, and when. The nodes alternate: each time a probe
// of an address is due, the next node performs it. The leader creates the schedule, and all nodes
// use its clock.
type Schedule struct {
	Nodes []string `json:"nodes"` // node IDs in their order
	Clock int64    `json:"clock"` // clock of the leader in Unix milliseconds
}

// subjectKey returns a short identifier of an address with its health check. It also spreads the
// probes evenly over time and nodes.
func subjectKey(s record.Subject) uint64 {
	sum := sha256.Sum256([]byte(s))
	return binary.BigEndian.Uint64(sum[:])
}

// roundAt returns the number of the latest probe that is due at a time in Unix milliseconds. Probes
// of different subjects are due at different times.
func roundAt(key uint64, every time.Duration, clock int64) int64 {
	ms := every.Milliseconds()
	return (clock + int64(key%uint64(ms))) / ms
}

// assignedNode returns the position in a schedule of n nodes of the node that performs a probe.
func assignedNode(key uint64, round int64, n int) int {
	return int((key>>32 + uint64(round)) % uint64(n))
}

// candidate is a node that can probe addresses.
type candidate struct {
	id     string
	labels map[string]string
}

// chooseProbers selects up to maxProbers nodes with as few common labels as possible, so that they
// are at different sites. The result only depends on the set of candidates.
func chooseProbers(candidates []candidate) []string {
	candidates = slices.Clone(candidates)
	slices.SortFunc(candidates, func(a, b candidate) int { return compareIDs(a.id, b.id) })
	var chosen []string
	labelCounts := map[[2]string]int{} // number of selected nodes with a label
	for len(chosen) < maxProbers && len(candidates) > 0 {
		best := 0
		lowest := -1
		for i, c := range candidates {
			common := 0
			for name, value := range c.labels {
				common += labelCounts[[2]string{name, value}]
			}
			if lowest < 0 || common < lowest {
				best = i
				lowest = common
			}
		}
		for name, value := range candidates[best].labels {
			labelCounts[[2]string{name, value}]++
		}
		chosen = append(chosen, candidates[best].id)
		candidates = slices.Delete(candidates, best, best+1)
	}
	slices.SortFunc(chosen, compareIDs)
	return chosen
}

// compareIDs sorts shorter IDs first, so that numbers are in numerical order.
func compareIDs(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return slices.Compare([]byte(a), []byte(b))
}

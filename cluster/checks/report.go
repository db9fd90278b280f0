package checks

import (
	"encoding/binary"
	"time"
)

// reportRequest is a request of the leader to a node.
type reportRequest struct {
	Schedule *Schedule `json:"rota,omitempty"`
	// AllResults requests the last results of all subjects.
	AllResults bool `json:"table,omitempty"`
}

// report is the response of a node. To stay short, it only contains results that differ from the
// decided state.
type report struct {
	Labels map[string]string `json:"labels,omitempty"`
	// LastUp is the time since any address was healthy in milliseconds; -1: none since the start of
	// the node.
	LastUp int64 `json:"good"`
	// AllDown is the time since all probed addresses are unhealthy in milliseconds; -1: at least
	// one is healthy.
	AllDown       int64      `json:"dark"`
	Disagreements resultList `json:"rows,omitempty"`
	// AllResults contains the last results of all subjects.
	AllResults []LastResult `json:"table,omitempty"`
}

// LastResult is the last result of a node for a subject, an address with a health check.
type LastResult struct {
	Subject string    `json:"subject"`
	Outcome Outcome   `json:"outcome"`
	Runs    int       `json:"runs"`  // number of consecutive probes with the same health
	Since   time.Time `json:"since"` // time of the first of them
	At      time.Time `json:"at"`    // time of the last of them
}

// probeResult is the result of a node for one subject.
type probeResult struct {
	key     uint64
	outcome Outcome
	streak  uint8 // number of consecutive probes, at most 255
}

const resultSize = 8 + 1 + 1

// resultList contains encoded results. It is compact, since it contains all addresses of a failed
// site.
type resultList []byte

func (r resultList) add(result probeResult) resultList {
	return append(binary.BigEndian.AppendUint64(r, result.key), byte(result.outcome), result.streak)
}

// each yields all results. It ignores an incomplete one at the end.
func (r resultList) each(yield func(probeResult) bool) {
	for ; len(r) >= resultSize; r = r[resultSize:] {
		if !yield(probeResult{binary.BigEndian.Uint64(r), Outcome(r[8]), r[9]}) {
			return
		}
	}
}

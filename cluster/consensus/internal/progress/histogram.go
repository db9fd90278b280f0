package progress

import "time"

// bounds are the upper limits of the buckets of a Histogram, in seconds.
var bounds = [...]float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}

// Histogram counts durations.
type Histogram struct {
	Count  uint64
	Sum    time.Duration
	atMost [len(bounds)]uint64
}

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) {
	h.Count++
	h.Sum += d
	for i, bound := range bounds {
		if d.Seconds() <= bound {
			h.atMost[i]++
		}
	}
}

// Buckets returns the cumulative counts by upper limit in seconds.
func (h *Histogram) Buckets() map[float64]uint64 {
	buckets := make(map[float64]uint64, len(bounds))
	for i, bound := range bounds {
		buckets[bound] = h.atMost[i]
	}
	return buckets
}

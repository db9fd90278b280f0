package scheduling

import "time"

// Stopwatch measures the cost of a step, for jobs that pause for a multiple of it.
type Stopwatch struct {
	start time.Time
	cpu   time.Duration
}

// StartStopwatch returns a running Stopwatch.
func StartStopwatch() Stopwatch { return Stopwatch{time.Now(), processCPUTime()} }

// Cost returns the time since the start. On Linux, it is at most the CPU time of the process, so that
// a stall does not count.
func (s Stopwatch) Cost() time.Duration {
	if cpu := processCPUTime(); cpu > 0 {
		return min(time.Since(s.start), cpu-s.cpu)
	}
	return time.Since(s.start)
}

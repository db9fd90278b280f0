package modeltest

import "time"

const (
	// shortTime is the duration of leases and pending changes that end during an episode.
	shortTime = 2 * time.Second
	// stepsBeforeEnd is the maximum number of steps between the start of a short time and its end.
	stepsBeforeEnd = 4
	// imposedHours is the lease that the access rule of the DHCP server imposes.
	imposedHours = 8 * 24
	// longLeaseBase is added to the hours of a long lease to get its end in the model.
	longLeaseBase = 10_000
)

// clock relates the time of the model to real time. Nodes use their real clocks. The time of the
// model advances by one whenever an episode waits for short deadlines to pass. Long leases last whole
// hours, which no episode does.
type clock struct {
	start time.Time
	now   int

	first, last time.Time // bounds of the short deadlines that are running; zero if there are none
	endStep     int       // the step that waits for them
	endsPending bool      // the deadline is that of the pending change
}

// isRunning reports whether short deadlines are running.
func (c *clock) isRunning() bool { return !c.first.IsZero() }

// isOvertaken reports whether a deadline may have passed that has not passed in the model.
func (c *clock) isOvertaken() bool { return c.isRunning() && time.Now().After(c.first) }

// leaseEnd converts the end of a lease to the time of the model.
func (c *clock) leaseEnd(end time.Time) int {
	if hours := int(end.Sub(c.start).Hours()); hours > 0 {
		return longLeaseBase + hours
	}
	if c.isRunning() {
		return c.now + 1
	}
	return c.now
}

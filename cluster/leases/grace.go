package leases

import "time"

const (
	// minOutage is the time without a leader from which on clients get a grace period. Elections
	// take less.
	minOutage = 10 * time.Second
	// maxGrace is the longest grace period.
	maxGrace = 5 * time.Minute
)

// gracePeriod suspends the end of leases after an outage, during which clients could not renew
// them. Every node tracks it, so that an election neither ends nor restarts it.
type gracePeriod struct {
	lastContact time.Time // with a leader; initially the start of the node
	end         time.Time
}

// recordContact records that the cluster has a leader.
func (g *gracePeriod) recordContact(now time.Time) {
	g.recordOutage(now, now.Sub(g.lastContact))
	g.lastContact = now
}

// recordOutage records an outage that has just ended.
func (g *gracePeriod) recordOutage(now time.Time, outage time.Duration) {
	if end := now.Add(min(outage, maxGrace)); outage >= minOutage && end.After(g.end) {
		g.end = end
	}
}

package progress

import "time"

// GapLimit is the time for which the log of a node may lack commits without progress. It is also the
// time for which a gap outlasts the last announcement, so that the next leader need not wait again.
const GapLimit = 30 * time.Second

// LogGap decides whether a node is *outdated*: it knows that other nodes have newer data, and it does
// not get that data. silence.go decides whether it then stops answering.
//
// A majority has each commit in its log, so outdated voters are a minority. Staleness cannot decide
// this: it also grows at the last survivor, and at all nodes while they apply a slow entry.
type LogGap struct {
	announced  time.Time // the last announcement
	missing    uint64    // an announced index that the log lacks; 0: none
	since      time.Time // the start of the gap, or the last progress since
	isOutdated bool

	// The furthest that the log has got. A restart of Raft must not make the same bytes count again.
	last, received uint64
}

// Announce records the Target of a leader that has a quorum. Call Observe first.
func (g *LogGap) Announce(now time.Time, index uint64) {
	previous := g.announced
	g.announced = now

	switch {
	case index <= g.last:
		g.end()
	case g.missing == 0:
		g.missing = index
		g.since = now
	case !g.since.After(previous): // with progress, it stays, so that a busy leader cannot keep it out of reach
		g.missing = index
		g.isOutdated = g.isOutdated || now.Sub(g.since) >= GapLimit
	}
}

// Observe records the position of the node. While Raft is stopped, only Position.Applied is known.
func (g *LogGap) Observe(now time.Time, p Position) {
	last := max(p.Last, p.Applied)
	hasGrown := last > g.last
	if hasGrown {
		g.last = last
		g.received = 0
	}

	// Raft stops appending while too many committed entries wait for the state machine.
	isApplying := p.Applied < p.Commit && p.Applied < p.ToApply
	if hasGrown || isApplying || p.Received > g.received {
		g.since = now
	}
	g.received = max(g.received, p.Received)

	if g.last >= g.missing || now.Sub(g.announced) >= GapLimit {
		g.end()
	}
}

func (g *LogGap) end() {
	g.missing = 0
	g.isOutdated = false
}

// IsOutdated reports whether the node is outdated, as of the last call of Observe.
func (g *LogGap) IsOutdated() bool { return g.isOutdated }

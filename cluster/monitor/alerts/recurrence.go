package alerts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

// A problem that keeps returning never lasts for its delay. Two rules tell it from a rolling restart:
// presence adds up the polls that see it, and restartCounter finds a node whose crashes are so short
// that most polls miss them.

const (
	// recurringDelays is the balance, in delays, at which an interrupted problem begins. Two
	// occurrences that are each shorter than the delay stay below it.
	recurringDelays = 2
	// absenceDivisor is the number of polls without a problem that offset one with it. A problem thus
	// adds up if it is present for more than a quarter of the time.
	absenceDivisor = 3

	// A node keeps crashing after crashLoopRestarts restarts without stableUptime between them.
	crashLoopRestarts = 5
	stableUptime      = 5 * time.Minute

	codeNodeUnreachable = "node_unreachable"
)

// presence measures for how long a condition has held.
type presence struct {
	since   time.Time     // start of the current occurrence; zero: there is none
	balance time.Duration // the time with the condition, less a part of the time without it
}

// record adds the result of one poll.
func (p *presence) record(isPresent bool, now time.Time) {
	if !isPresent {
		p.since = time.Time{}
		p.balance = max(0, p.balance-pollInterval/absenceDivisor)
		return
	}

	p.balance += pollInterval
	if p.since.IsZero() {
		p.since = now
	}
}

func (p *presence) hasLasted(delay time.Duration, now time.Time) bool {
	return !p.since.IsZero() && (now.Sub(p.since) >= delay || p.balance >= recurringDelays*delay)
}

// restartCounter counts the recent restarts of each node. Its zero value is ready.
type restartCounter struct {
	byNode map[string]restarts
}

type restarts struct {
	count   int
	start   time.Time // the latest one, by the clock of that node
	noticed time.Time // of start, by the clock of this node
}

// observe records Health.Starts, and returns a problem for each node that keeps crashing.
func (c *restartCounter) observe(starts map[string]time.Time, now time.Time) (problems []monitor.Problem) {
	if c.byNode == nil {
		c.byNode = map[string]restarts{}
	}
	maps.DeleteFunc(c.byNode, func(_ string, r restarts) bool { return now.Sub(r.noticed) >= stableUptime })

	for id, start := range starts {
		switch last, isKnown := c.byNode[id]; {
		case !isKnown:
			c.byNode[id] = restarts{start: start, noticed: now}
		case !start.Equal(last.start):
			c.byNode[id] = restarts{count: last.count + 1, start: start, noticed: now}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(c.byNode)) {
		if count := c.byNode[id].count; count >= crashLoopRestarts {
			problems = append(problems, monitor.Problem{
				Code: codeNodeUnreachable, Severity: monitor.Critical, Node: id, Subject: "node " + id,
				Cause: fmt.Sprintf("node %s: it keeps restarting, at least %d times in a row", id, count),
				Next:  "on its host, `sudo journalctl -u eider` shows why",
			})
		}
	}
	return problems
}

// electionCounter counts the recent elections. Its zero value is ready.
type electionCounter struct {
	count   int
	term    uint64
	noticed time.Time // of the latest election
}

// observe records the current term, and returns the number of elections without stableUptime between them.
func (c *electionCounter) observe(term uint64, now time.Time) int {
	if now.Sub(c.noticed) >= stableUptime {
		c.count = 0
	}
	if c.term != 0 && term != c.term {
		c.count++
		c.noticed = now
	}

	c.term = term
	return c.count
}

package tuning

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// A node receives queries if it sends at least minActiveRate UDP responses in a second, and
	// until the rate has been lower for quietSeconds. This avoids frequent changes, which are
	// expensive.
	minActiveRate = 100
	quietSeconds  = 5
	// minHighRate is the number of responses per second that take about a tenth of a CPU.
	minHighRate = 10_000
)

// hasUDPQueries reports whether the node currently receives UDP queries. It is a global variable
// because it controls process-wide settings: garbage collection and GOMAXPROCS.
var hasUDPQueries atomic.Bool

// udpRate is the number of UDP responses in the last second.
var udpRate atomic.Uint64

// QueryLoad classifies the current rate of queries for the signer.
func QueryLoad() signer.QueryLoad {
	switch {
	case udpRate.Load() >= minHighRate:
		return signer.ManyQueries
	case hasUDPQueries.Load():
		return signer.SomeQueries
	}
	return signer.NoQueries
}

// queryActivity derives hasUDPQueries from the number of responses, once a second.
type queryActivity struct {
	active bool
	quiet  int    // consecutive seconds below minActiveRate
	last   uint64 // total number of responses at the previous update
}

// update receives the total number of responses, and reports whether active has changed.
func (a *queryActivity) update(answers uint64) (changed bool) {
	few := answers-a.last < minActiveRate
	a.last = answers

	switch {
	case !few:
		a.quiet = 0
		changed = !a.active
		a.active = true
	case a.active:
		a.quiet++
		changed = a.quiet >= quietSeconds
		a.active = !changed
	}
	return changed
}

// WatchQueryActivity updates hasUDPQueries until ctx ends. If tune is set, it raises GOMAXPROCS
// while there are queries, unless the environment sets GOMAXPROCS.
func WatchQueryActivity(ctx context.Context, stats func() server.Stats, tune bool) {
	tune = tune && os.Getenv("GOMAXPROCS") == ""
	tick := scheduling.NewTicker(time.Second)
	defer tick.Stop()

	var a queryActivity
	cpus := cpuWatcher{root: os.DirFS("/")}
	for tick.Wait(ctx) {
		var answers uint64
		for _, r := range stats().Replies {
			if r.Transport == server.UDP {
				answers += r.Count
			}
		}

		udpRate.Store(answers - a.last)
		changed := a.update(answers)
		hasUDPQueries.Store(a.active)
		if !tune {
			continue
		}

		// The runtime does not follow the CPUs while GOMAXPROCS is raised. A recount stops the world
		// twice, so it must not be periodic.
		cpusChanged := a.active && cpus.update()
		if changed {
			scheduling.SetExtraProcs(a.active)
		} else if cpusChanged {
			// Resetting and raising it again makes it follow the new number of CPUs.
			scheduling.SetExtraProcs(false)
			scheduling.SetExtraProcs(true)
		}
	}
}

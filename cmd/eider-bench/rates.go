package main

import (
	"fmt"
	"slices"
	"time"
)

// arrivalRates has the workloads whose queries come from the probe, with their queries per second.
var arrivalRates = map[string]int{
	"rate-2000": 2_000, "rate-20000": 20_000, "rate-60000": 60_000, "saturation": saturation, xdpWorkload: saturation,
}

const (
	// allRates selects the workloads of arrivalRates that use loopback.
	allRates = "rates"
	// saturation is the rate that means "as fast as the server answers". A turn then has saturationTurn queries.
	saturation, saturationTurn = 0, 8_000
	// probeTurnTime is shorter than turnTime, since the probe starts and exits faster than other clients.
	probeTurnTime = 100 * time.Millisecond
)

func usesProbe(workload string) bool {
	_, ok := arrivalRates[workload]
	return ok
}

// warmUp sends queries to all servers, since Eider tunes its threads up to a second after the first ones.
func (q *querySession) warmUp(running []*instance, list []query) error {
	const (
		duration = 2 * time.Second
		rate     = 2_000
	)

	for start := time.Now(); time.Since(start) < duration; {
		for _, in := range running {
			if _, err := q.takeTurn(in, list, rate, 0); err != nil {
				return fmt.Errorf("%s: %w", in.name, err)
			}
		}
	}
	return nil
}

// runRate gives each server turns at the rate of a workload.
func (q *querySession) runRate(r *round, workload string, running []*instance, list []query) error {
	rate := arrivalRates[workload]
	if rate == saturation { // the probe needs queries of one size
		size := len(list[0].name)
		list = slices.DeleteFunc(list, func(q query) bool { return len(q.name) != size })
	}

	lost := map[string]int{}
	for turn := range r.turns(probeTurnTime) {
		for _, in := range running {
			p, err := q.takeTurn(in, list, rate, turn+1)
			if err != nil {
				return fmt.Errorf("%s: %w", in.name, err)
			}

			lost[in.name] += p.lost
			r.record(in.name, workload, cpuPerQuery, microsPer(p.serverTime, len(p.latency)+p.dropped))
			if rate != saturation { // latencies would only show the length of the queue
				r.recordLatencies(in.name, workload, p.latency)
				r.record(in.name, workload, "sent late p50 us", percentile(p.late, 0.5))
			}
		}
	}

	for _, in := range running {
		r.noteCount(in.name, workload, "lost", lost[in.name])
		if workload == xdpWorkload {
			if err := in.checkUsesXDP(); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeTurn sends queries with random arrivals, from a probe that has loadCore to itself.
func (q *querySession) takeTurn(in *instance, list []query, rate, turn int) (pacedResult, error) {
	run := probeRun{port: in.port, rate: rate, arrivals: randomArrivals, pids: in.pids}
	if q.pinned {
		run.within = []string{"taskset", "-c", loadCore}
	}
	if in.link != nil {
		run.host = in.link.server
		run.within = append(run.within, in.link.enterClient()...)
	}

	count := int(float64(rate) * probeTurnTime.Seconds())
	if rate == saturation {
		run.arrivals = saturatingArrivals
		count = saturationTurn
	}
	return run.send(queriesOfTurn(list, turn, count), false, count)
}

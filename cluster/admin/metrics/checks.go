package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/cluster/checks"
)

var (
	poolMembersDesc = desc("pool_members", "Pool addresses by health state, counted once per check.", "state")
	poolsDesc       = desc("pools", "Names with a pool by the source of the answer: "+
		"the first group of addresses, a later one, the last of several, or none if all are unhealthy.",
		"answer")
	checksDesc        = desc("checks_total", "Health checks by this node: up, down, or blind if the check could not run.", "outcome")
	checksDisputeDesc = desc("checks_disputed",
		"Addresses that some nodes reach and others do not, as seen by the leader; 0 on other nodes.")
	checksPausedDesc = desc("checks_paused", "1 while health checks cannot update pools because there is no leader.")
	poolOutdatedDesc = desc("pool_names_outdated",
		"Names that keep their previous addresses because updates from their POOL or ALIAS are refused, as seen by the leader; "+
			"0 on other nodes.")
	checkDescs = []*prometheus.Desc{poolMembersDesc, poolsDesc, checksDesc, checksDisputeDesc, checksPausedDesc, poolOutdatedDesc}
)

func (s sink) checks(t checks.Stats) {
	for state, n := range t.Members {
		s.gauge(poolMembersDesc, float64(n), state)
	}
	for answer, n := range t.Pools {
		s.gauge(poolsDesc, float64(n), answer)
	}
	for outcome, n := range t.Looks {
		s.counter(checksDesc, float64(n), outcome)
	}
	s.gauge(checksDisputeDesc, float64(t.Disputed))
	s.gauge(checksPausedDesc, boolValue(t.Paused))
	s.gauge(poolOutdatedDesc, float64(t.Outdated))
}

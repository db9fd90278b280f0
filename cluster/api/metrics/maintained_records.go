package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
)

var (
	aliasTargetsDesc = desc("alias_targets", "Targets of ALIAS records on the leader; 0 on other nodes. "+
		"missing: the last lookup found no address, and names keep their previous ones.",
		"state")
	aliasDescs = []*prometheus.Desc{aliasTargetsDesc}
)

func (s sink) aliases(targets []alias.Target) {
	missing := 0
	for _, t := range targets {
		if t.Err != nil && !t.IsHarmless {
			missing++
		}
	}
	s.gauge(aliasTargetsDesc, float64(len(targets)-missing), "found")
	s.gauge(aliasTargetsDesc, float64(missing), "missing")
}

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

func (s sink) checks(stats poolcheck.Stats) {
	for state, n := range stats.Members {
		s.gauge(poolMembersDesc, float64(n), state)
	}
	for answer, n := range stats.Pools {
		s.gauge(poolsDesc, float64(n), answer)
	}
	for outcome, n := range stats.Probes {
		s.counter(checksDesc, float64(n), outcome)
	}
	s.gauge(checksDisputeDesc, float64(stats.Disputed))
	s.gauge(checksPausedDesc, boolValue(stats.Paused))
	s.gauge(poolOutdatedDesc, float64(stats.Outdated))
}

var (
	leasesDesc        = desc("leases", "RRsets in which a record has a lease.")
	leasesOverdueDesc = desc("leases_overdue", "RRsets with a record whose lease ended more than a minute ago.")
	leasesExpiredDesc = desc("leases_expired_total", "RRsets from which this node, as the leader, removed records whose lease had ended.")
	leaseDescs        = []*prometheus.Desc{leasesDesc, leasesOverdueDesc, leasesExpiredDesc}
)

func (s sink) leases(stats leases.Stats) {
	s.gauge(leasesDesc, float64(stats.Leased))
	s.gauge(leasesOverdueDesc, float64(stats.Overdue))
	s.counter(leasesExpiredDesc, float64(stats.Expired))
}

var (
	reverseZonesDesc    = desc("reverse_zones", "Zones with reverse=auto, on the leader; 0 on other nodes.")
	reversePendingDesc  = desc("reverse_checks_pending", "Checks of automatic PTR records that the leader has queued; 0 on other nodes.")
	reverseOutdatedDesc = desc("reverse_records_outdated",
		"Automatic PTR records whose updates fail, as seen by the leader; 0 on other nodes.")
	reverseUpdatesDesc = desc("reverse_updates_total", "Automatic PTR records that this node has added, changed or removed as the leader.")
	reverseDescs       = []*prometheus.Desc{reverseZonesDesc, reversePendingDesc, reverseOutdatedDesc, reverseUpdatesDesc}
)

func (s sink) reverse(stats reverse.Stats) {
	outdated := 0
	for _, f := range stats.Failures {
		outdated += f.Addresses
	}
	s.gauge(reverseZonesDesc, float64(stats.Zones))
	s.gauge(reversePendingDesc, float64(stats.Pending))
	s.gauge(reverseOutdatedDesc, float64(outdated))
	s.counter(reverseUpdatesDesc, float64(stats.Updates))
}

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/cluster/leases"
)

var (
	leasesDesc        = desc("leases", "RRsets in which a record has a lease.")
	leasesOverdueDesc = desc("leases_overdue", "RRsets with a record whose lease ended more than a minute ago.")
	leasesExpiredDesc = desc("leases_expired_total", "RRsets from which this node, as the leader, removed records whose lease had ended.")
	leaseDescs        = []*prometheus.Desc{leasesDesc, leasesOverdueDesc, leasesExpiredDesc}
)

func (s sink) leases(t leases.Stats) {
	s.gauge(leasesDesc, float64(t.Leased))
	s.gauge(leasesOverdueDesc, float64(t.Overdue))
	s.counter(leasesExpiredDesc, float64(t.Expired))
}

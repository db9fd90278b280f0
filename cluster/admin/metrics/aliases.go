package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/alias"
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
		if t.Err != nil {
			missing++
		}
	}
	s.gauge(aliasTargetsDesc, float64(len(targets)-missing), "found")
	s.gauge(aliasTargetsDesc, float64(missing), "missing")
}

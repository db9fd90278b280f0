package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/reverse"
)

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

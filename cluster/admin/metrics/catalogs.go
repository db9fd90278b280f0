package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/catalog"
)

var (
	catalogsDesc       = desc("catalogs_followed", "Consumed catalogs on the leader; 0 on other nodes.")
	catalogsBrokenDesc = desc("catalogs_broken",
		"Consumed catalogs that are not processed: invalid, not secondary zones, members of another catalog, or not transferred yet.")
	catalogMembersDesc     = desc("catalog_members", "Member zones listed in consumed catalogs.")
	catalogZonesDesc       = desc("catalog_zones", "Zones created from consumed catalogs.")
	catalogUnconfirmedDesc = desc("catalog_removals_held", "Removals and resets of zones that wait for confirmation.")
	catalogClashesDesc     = desc("catalog_clashes", "Member zones that are ignored, because a zone with the same name exists.")
	catalogChangesDesc     = desc("catalog_changes_total",
		"Zones created, reset or removed by consumed catalogs; failed: unsuccessful attempts.", "kind")
	catalogDescs = []*prometheus.Desc{
		catalogsDesc, catalogsBrokenDesc, catalogMembersDesc, catalogZonesDesc, catalogUnconfirmedDesc,
		catalogClashesDesc, catalogChangesDesc,
	}
)

func (s sink) catalogs(t catalog.Stats) {
	s.gauge(catalogsDesc, float64(t.Catalogs))
	s.gauge(catalogsBrokenDesc, float64(t.Broken))
	s.gauge(catalogMembersDesc, float64(t.Members))
	s.gauge(catalogZonesDesc, float64(t.Zones))
	s.gauge(catalogUnconfirmedDesc, float64(t.Held))
	s.gauge(catalogClashesDesc, float64(t.Clashes))
	s.counter(catalogChangesDesc, float64(t.Created), "created")
	s.counter(catalogChangesDesc, float64(t.Reset), "reset")
	s.counter(catalogChangesDesc, float64(t.Removed), "removed")
	s.counter(catalogChangesDesc, float64(t.Failed), "failed")
}

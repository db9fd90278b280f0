package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
)

var (
	secondaryZonesDesc   = desc("secondary_zones", "Secondary zones that this node transfers as the leader; 0 on other nodes.")
	secondaryFailingDesc = desc("secondary_zones_failing",
		"Secondary zones that could not be refreshed from any primary at the last attempt; cluster status shows the reasons.")
	secondaryExpiredDesc = desc("secondary_zones_expired",
		"Expired secondary zones, which are not served: no primary was reachable for the expiration time, or ever.")
	secondaryRefreshesDesc = desc("secondary_refreshes_total", "SOA queries to primaries by outcome.", "outcome")
	secondaryTransfersDesc = desc("secondary_transfers_total",
		"Incoming zone transfers, full (AXFR) or incremental (IXFR); fallback: an incremental transfer did not match the zone.", "by")
	secondaryNotifiesDesc     = desc("secondary_notifies_total", "Received NOTIFY messages by outcome.", "outcome")
	secondaryTransferringDesc = desc("secondary_pulls", "Secondary zones being transferred.")
	secondaryMemoryDesc       = desc("secondary_memory_bytes", "Memory used by incoming transfers (limits.pull_memory).")
	secondaryAbortedDesc      = desc("secondary_crowded_total",
		"Incoming transfers that used most of that memory and were aborted in favor of others.")
	secondaryDescs = []*prometheus.Desc{
		secondaryTransferringDesc, secondaryMemoryDesc, secondaryAbortedDesc, secondaryZonesDesc, secondaryFailingDesc,
		secondaryExpiredDesc, secondaryRefreshesDesc, secondaryTransfersDesc, secondaryNotifiesDesc,
	}
)

func (s sink) secondaries(stats secondary.Stats) {
	s.gauge(secondaryZonesDesc, float64(stats.Zones))
	s.gauge(secondaryFailingDesc, float64(stats.Failing))
	s.gauge(secondaryExpiredDesc, float64(stats.Expired))
	s.gauge(secondaryTransferringDesc, float64(stats.Refreshing))
	s.gauge(secondaryMemoryDesc, float64(stats.Memory))
	s.counter(secondaryAbortedDesc, float64(stats.CanceledForMemory))
	s.counter(secondaryRefreshesDesc, float64(stats.Current), "current")
	s.counter(secondaryRefreshesDesc, float64(stats.Failed), "failed")
	s.counter(secondaryTransfersDesc, float64(stats.AXFR), "axfr")
	s.counter(secondaryTransfersDesc, float64(stats.IXFR), "ixfr")
	s.counter(secondaryTransfersDesc, float64(stats.Fallback), "fallback")
	s.counter(secondaryNotifiesDesc, float64(stats.Notifies), "taken")
	s.counter(secondaryNotifiesDesc, float64(stats.Refused), "refused")
}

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

func (s sink) catalogs(stats catalog.Stats) {
	s.gauge(catalogsDesc, float64(stats.Catalogs))
	s.gauge(catalogsBrokenDesc, float64(stats.Broken))
	s.gauge(catalogMembersDesc, float64(stats.Members))
	s.gauge(catalogZonesDesc, float64(stats.Zones))
	s.gauge(catalogUnconfirmedDesc, float64(stats.Held))
	s.gauge(catalogClashesDesc, float64(stats.Clashes))
	s.counter(catalogChangesDesc, float64(stats.Created), "created")
	s.counter(catalogChangesDesc, float64(stats.Reset), "reset")
	s.counter(catalogChangesDesc, float64(stats.Removed), "removed")
	s.counter(catalogChangesDesc, float64(stats.Failed), "failed")
}

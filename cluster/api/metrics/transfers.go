package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/transfer"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
)

var (
	slowQueriesDesc   = desc("dns_asides_total", "Signed queries, transfers and NOTIFYs over UDP by outcome.", "event")
	transfersOpenDesc = desc("transfers_open", "Outgoing zone transfers in progress.")
	transfersDesc     = desc("transfers_total",
		"Transfer requests by outcome: full (axfr) or incremental (ixfr) transfer, SOA record only (current), or the reason for a failure.",
		"outcome")
	transferOctetsDesc  = desc("transfer_octets_total", "Bytes sent in zone transfers.")
	transferRecordsDesc = desc("transfer_records_total", "Records sent in zone transfers.")
	notifiesDesc        = desc("notifies_sent_total", "NOTIFY messages sent, including retries.")
	notifyAnswersDesc   = desc("notify_outcomes_total",
		"NOTIFYs by outcome: answered, refused, failed (no response) or dropped (too many at once).", "outcome")
	notifyWaitingDesc = desc("notifies_waiting", "NOTIFYs waiting to be sent or answered.")
	outdatedZonesDesc = desc("notify_behind", "Outdated zones on secondaries, counted once per secondary, by cause: "+
		"silent, refused, expired, old, ahead, no-key or on-the-way. Only reported by the leader.",
		"cause")
	transferDescs = []*prometheus.Desc{
		outdatedZonesDesc, slowQueriesDesc, transfersOpenDesc, transfersDesc, transferOctetsDesc,
		transferRecordsDesc, notifiesDesc, notifyAnswersDesc, notifyWaitingDesc,
	}
)

func (s sink) slowQueries(stats *server.Stats) {
	s.counter(slowQueriesDesc, float64(stats.SlowPath), "answered")
	s.counter(slowQueriesDesc, float64(stats.SlowPathDropped), "dropped")
}

func (s sink) notifies(stats notify.Stats) {
	s.counter(notifiesDesc, float64(stats.Sent))
	for outcome, n := range map[string]uint64{
		"answered": stats.Answered, "refused": stats.Refused, "failed": stats.Failed,
		"dropped": stats.Dropped,
	} {
		s.counter(notifyAnswersDesc, float64(n), outcome)
	}
	s.gauge(notifyWaitingDesc, float64(stats.Waiting))
}

func (s sink) outdatedZones(summary notify.LagSummary) {
	for cause, n := range summary.Causes {
		s.gauge(outdatedZonesDesc, float64(n), cause)
	}
}

func (s sink) transfers(stats transfer.Stats) {
	s.gauge(transfersOpenDesc, float64(stats.Open))
	for outcome, n := range map[string]uint64{
		"axfr": stats.AXFR, "ixfr": stats.IXFR, "current": stats.Current, "refused": stats.Refused, "busy": stats.Busy,
		"failed": stats.Failed,
	} {
		s.counter(transfersDesc, float64(n), outcome)
	}
	s.counter(transferOctetsDesc, float64(stats.Octets))
	s.counter(transferRecordsDesc, float64(stats.Records))
}

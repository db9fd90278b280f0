package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver"
)

var (
	tapLostDesc = desc("tap_lost_total",
		"Queries not sent to an observer because it was too slow or disconnected: dnstap, tail (`eider tail`), or top (`top_queries`).",
		"reader")
	dnstapUpDesc   = desc("dnstap_connected", "1 while the dnstap receiver is connected.")
	dnstapSentDesc = desc("dnstap_sent_total", "Queries sent to the dnstap receiver.")
	tapDescs       = []*prometheus.Desc{tapLostDesc, dnstapUpDesc, dnstapSentDesc}
)

func (s sink) taps(q *nameserver.Stats) {
	for reader, n := range q.TapLost {
		s.counter(tapLostDesc, float64(n), reader)
	}
}

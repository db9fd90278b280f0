package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/update"
)

var (
	updateConflictsDesc = desc("dns_update_conflicts_total",
		"UPDATE messages that addressed records of others: from a key with --own and answered with NOERROR after "+
			"skipping updates (partial) or with REFUSED (refused), or refused because of a guard or an owner (protected).",
		"outcome")
	updateLeasesDesc = desc("dns_update_leases_total", "UPDATE messages for which a lease was granted or renewed (RFC 9664).")
	conflictsDesc    = desc("unresolved_conflicts",
		"RRsets that a key, token or user with --own could not change, as found by the leader; "+
			"absent without any. cluster status names them and the remedy.",
		"writer")
	negotiationsDesc = desc("kerberos_negotiations_total",
		"TKEY queries of Kerberos clients: accepted, or the cause of the refusal; absent without a keytab.", "outcome")
	updateDescs = []*prometheus.Desc{updateConflictsDesc, updateLeasesDesc, conflictsDesc, negotiationsDesc}
)

func (s sink) negotiations(counts map[string]uint64) {
	for outcome, n := range counts {
		s.counter(negotiationsDesc, float64(n), outcome)
	}
}

func (s sink) updateResults(u update.Stats) {
	s.counter(updateConflictsDesc, float64(u.Partial), "partial")
	s.counter(updateConflictsDesc, float64(u.Conflicts), "refused")
	s.counter(updateConflictsDesc, float64(u.Protected), "protected")
	s.counter(updateLeasesDesc, float64(u.Leases))
}

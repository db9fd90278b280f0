package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
)

var (
	dnssecZonesDesc  = desc("dnssec_zones", "Zones signed by the cluster, as served by this node.", "state")
	dnssecExpiryDesc = desc("dnssec_expiry_seconds",
		"Time until the first signature expires, as served by this node; negative: it has expired. Absent without signatures.")
	dnssecClosedDesc  = desc("dnssec_zones_closed", "Signed zones whose keys this node cannot decrypt, because its secret_file differs.")
	rolloverWaitsDesc = desc("dnssec_move_waits_seconds",
		"Longest time that the next step of a key rollover has been waiting, by reason. caches: resolver caches must expire; "+
			"parent: its DS records differ from the expected ones; others: other signers of the zone do not publish its keys yet; "+
			"nodes: a node has not applied the last step; signatures: the zone is being re-signed; leader: the step is due.",
		"for")
	dnssecWrongDSDesc = desc("dnssec_zones_wrong_ds",
		"Signed zones whose parent has a DS record without a matching key, at the last check.")
	dnssecFaultyDesc = desc("dnssec_zones_faulty", "Signed zones in which this node found data that resolvers reject, "+
		"or for which it refused a change with this effect, within the last hour. cluster status names them.")
	dnssecRefusedDesc = desc("dnssec_refused_total",
		"Changes refused by this node as the leader because their signatures did not validate.")
	dnssecReviewedDesc = desc("dnssec_reviewed_signatures_total",
		"Signatures in the local zones that this node verified successfully as a follower.")
	dnssecSignaturesDesc = desc("dnssec_signatures_total", "Signatures created by this node.")
	dnssecSigningDesc    = desc("dnssec_sign_seconds_total", "Time spent creating signatures.")
	dnssecDescs          = []*prometheus.Desc{
		dnssecZonesDesc, dnssecExpiryDesc, dnssecClosedDesc, rolloverWaitsDesc, dnssecWrongDSDesc,
		dnssecFaultyDesc, dnssecRefusedDesc, dnssecReviewedDesc, dnssecSignaturesDesc, dnssecSigningDesc,
	}
)

func (s sink) dnssec(stats signer.Stats) {
	for _, state := range signer.States {
		s.gauge(dnssecZonesDesc, float64(stats.Zones[state]), state)
	}
	if !stats.Expires.IsZero() {
		s.gauge(dnssecExpiryDesc, time.Until(stats.Expires).Seconds())
	}
	s.gauge(dnssecClosedDesc, float64(stats.Closed))
	for _, reason := range signer.WaitReasons() {
		s.gauge(rolloverWaitsDesc, stats.Waits[reason].Seconds(), reason)
	}
	s.gauge(dnssecWrongDSDesc, float64(stats.WrongDS))
	s.gauge(dnssecFaultyDesc, float64(stats.Faulty))
	s.counter(dnssecRefusedDesc, float64(stats.Refused))
	s.counter(dnssecReviewedDesc, float64(stats.Reviewed))
	s.counter(dnssecSignaturesDesc, float64(stats.Signatures))
	s.counter(dnssecSigningDesc, stats.Signing.Seconds())
}

var (
	validationZonesDesc = desc("dnssec_validation_zones",
		"Zones with dnssec-validation that have errors. refused: the latest version is not served; "+
			"invalid: the served version has errors. Only reported by the leader; cluster status names them.",
		"state")
	validationExpiryDesc = desc("dnssec_validation_expiry_seconds",
		"Time until the first served signature expires in a zone whose latest version was refused; "+
			"negative: it has expired. Only reported by the leader, and absent without such zones.")
	validationsDesc = desc("dnssec_validations_total",
		"Versions of zones signed by other servers that this node validated, by outcome: "+
			"valid, invalid, or unverified if a key has an unsupported algorithm.",
		"outcome")
	validationSignaturesDesc = desc("dnssec_validation_signatures_total",
		"Signatures of other servers that this node verified successfully.")
	validationSecondsDesc = desc("dnssec_validation_seconds_total", "Time spent validating zones signed by other servers.")
	validationDescs       = []*prometheus.Desc{
		validationZonesDesc, validationExpiryDesc, validationsDesc, validationSignaturesDesc, validationSecondsDesc,
	}
)

func (s sink) validation(stats validation.Stats) {
	s.gauge(validationZonesDesc, float64(stats.RefusedZones), "refused")
	s.gauge(validationZonesDesc, float64(stats.InvalidZones), "invalid")
	if !stats.Expires.IsZero() {
		s.gauge(validationExpiryDesc, time.Until(stats.Expires).Seconds())
	}
	s.counter(validationsDesc, float64(stats.Valid), "valid")
	s.counter(validationsDesc, float64(stats.Invalid), "invalid")
	s.counter(validationsDesc, float64(stats.Unverified), "unverified")
	s.counter(validationSignaturesDesc, float64(stats.Signatures))
	s.counter(validationSecondsDesc, stats.Took.Seconds())
}

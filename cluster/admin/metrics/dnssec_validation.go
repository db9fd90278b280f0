package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/eider-dns/eider/nameserver/validation"
)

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

func (s sink) validation(t validation.Stats) {
	s.gauge(validationZonesDesc, float64(t.RefusedZones), "refused")
	s.gauge(validationZonesDesc, float64(t.InvalidZones), "invalid")
	if !t.Expires.IsZero() {
		s.gauge(validationExpiryDesc, time.Until(t.Expires).Seconds())
	}
	s.counter(validationsDesc, float64(t.Valid), "valid")
	s.counter(validationsDesc, float64(t.Invalid), "invalid")
	s.counter(validationsDesc, float64(t.Unverified), "unverified")
	s.counter(validationSignaturesDesc, float64(t.Signatures))
	s.counter(validationSecondsDesc, t.Took.Seconds())
}

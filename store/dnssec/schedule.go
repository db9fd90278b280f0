package dnssec

import (
	"time"

	"github.com/eider-dns/eider/store/record"
)

// period is the validity period of a signature, in Unix seconds (RFC 4034 section 3.1.5).
type period struct{ inception, expiration uint32 }

// inceptionOffset backdates signatures for resolvers with slow clocks, in seconds.
const inceptionOffset = 3600

// schedule assigns validity periods. The expirations of each RRset lie on a grid whose phase is a
// hash of owner and type. This spreads renewals evenly, even after bulk signing. Signing an RRset
// twice within a step yields the same bytes, except for DNSKEY, CDS and CDNSKEY.
type schedule struct {
	now      int64 // Unix seconds
	validity int64 // seconds
	step     int64 // grid interval: 15/31 of the validity
	margin   int64 // minimum remaining validity; a signature with less is due
}

func newSchedule(validity time.Duration, now int64) schedule {
	if validity <= 0 {
		validity = DefaultValidity
	}
	s := schedule{now: now / int64(time.Second), validity: max(int64(validity/time.Second), 4)}
	s.step = max(s.validity*15/31, 1)
	s.margin = s.validity - s.step
	return s
}

// periodFor returns the validity period for a new signature of an RRset.
func (s *schedule) periodFor(key []byte, rr record.Type) period {
	phase := int64(phaseHash(key, rr) % uint64(s.step))
	end := s.now + s.margin
	end += (phase - end%s.step + s.step) % s.step
	if rr == record.TypeDNSKEY || rr == record.TypeCDS || rr == record.TypeCDNSKEY {
		// The parent zone only accepts a later inception than it last saw (RFC 7344 section 6.2).
		return period{inception: uint32(s.now - inceptionOffset), expiration: uint32(end)}
	}
	return period{inception: uint32(end - s.validity - inceptionOffset), expiration: uint32(end)}
}

// due reports whether a signature must be renewed. It uses serial number arithmetic, which also
// works after 2106 (RFC 4034 section 3.1.5).
func (s *schedule) due(p period) bool {
	now := uint32(s.now)
	return int64(int32(p.expiration-now)) < s.margin || int32(now-p.inception) < 0
}

// phaseHash returns the FNV-1a hash of owner and type.
func phaseHash(key []byte, t record.Type) uint64 {
	h := uint64(14695981039346656037)
	for _, c := range key {
		h = (h ^ uint64(c)) * 1099511628211
	}
	h = (h ^ uint64(t>>8)) * 1099511628211
	return (h ^ uint64(t&255)) * 1099511628211
}

package validation

import (
	"hash/crc32"
	"slices"
	"time"
)

// refusal describes the last refused version, and the refused version of each primary.
type refusal struct {
	Serial  uint32         `json:"serial"`
	Problem string         `json:"problem"`
	Since   int64          `json:"since"` // of the first refusal after the served version
	Offers  []refusedOffer `json:"offers,omitempty"`
}

// refusedOffer is the latest version of a primary, which need not be transferred again.
type refusedOffer struct {
	Primary uint32 `json:"primary"` // checksum of its address
	Serial  uint32 `json:"serial"`
	Retry   int64  `json:"retry,omitempty"` // when its signatures become valid; 0: they are valid
}

// maxOffers is the maximum number of primaries of a zone. Offers of former primaries are dropped
// first.
const maxOffers = 16

func primaryID(primary string) uint32 { return crc32.ChecksumIEEE([]byte(primary)) }

// offerOf returns the refused version of a primary, or nil. r may be nil.
func (r *refusal) offerOf(primary string) *refusedOffer {
	if r == nil {
		return nil
	}
	if at := slices.IndexFunc(r.Offers, func(o refusedOffer) bool { return o.Primary == primaryID(primary) }); at >= 0 {
		return &r.Offers[at]
	}
	return nil
}

func (r *refusal) removeOffer(primary string) {
	r.Offers = slices.DeleteFunc(r.Offers, func(o refusedOffer) bool { return o.Primary == primaryID(primary) })
}

// refuse records the refusal of a version.
func (s *state) refuse(next *version, problem string, validFrom, now time.Time) {
	if s.Refused == nil {
		s.Refused = &refusal{Since: now.Unix()}
	}
	r := s.Refused
	r.Serial, r.Problem = next.serial, problem
	if next.primary == "" {
		return
	}
	offer := refusedOffer{Primary: primaryID(next.primary), Serial: next.serial}
	if !validFrom.IsZero() {
		offer.Retry = validFrom.Unix()
	}
	r.removeOffer(next.primary)
	r.Offers = append(r.Offers[max(0, len(r.Offers)+1-maxOffers):], offer)
}

// withdraw forgets the refused version of a primary. If no other primary offers the version that
// the refusal describes, it forgets all of them, so that the remaining ones are reported again.
func (s *state) withdraw(primary string) {
	r := s.Refused
	r.removeOffer(primary)
	if !slices.ContainsFunc(r.Offers, func(o refusedOffer) bool { return o.Serial == r.Serial }) {
		s.Refused = nil
	}
}

package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/ratelimit"
	"github.com/eider-dns/eider/store/record"
)

// RateLimit limits the number of similar UDP responses to one client prefix, an IPv4 /24 or IPv6
// /56 (response rate limiting), so that queries with a forged source address cannot use this server
// for attacks. Similar are: answers for one name, or from one wildcard or DNAME; NODATA and
// NXDOMAIN of one zone; referrals to one delegation; errors. Clients with a valid cookie are not
// limited (RFC 7873 section 5.2.4), since they own their address. Neither are queries that are
// signed with a valid TSIG key.
type RateLimit struct {
	Rate int // similar responses per second; 0: no limit
	// Slip sends every Slip-th response over the limit on average as an empty one with TC set, so
	// that legitimate clients in the victim's prefix can switch to TCP. A client that sent a client
	// cookie gets BADCOOKIE instead (RFC 7873 section 5.2.3). 0: none, 1: all. Errors cannot be
	// truncated, and slip through unchanged, so at least half of them are dropped.
	Slip   int
	Exempt []netip.Prefix // prefixes without a limit
}

// MaxRate is the highest valid Rate, given by the resolution of the clock.
const MaxRate = 100_000

func (r *RateLimit) check() error {
	if r.Rate < 0 || r.Rate > MaxRate || r.Slip < 0 {
		return fmt.Errorf("nameserver: invalid rate limit: rate %d, slip %d; the rate must be from 0 to %d", r.Rate, r.Slip, MaxRate)
	}
	for _, p := range r.Exempt {
		if !p.IsValid() {
			return errors.New("nameserver: invalid prefix in the exemptions from the rate limit")
		}
	}
	return nil
}

// answerKind is the category in which similar responses are counted.
type answerKind uint8

const (
	kindPositive answerKind = iota // by name
	kindNegative                   // by zone
	kindReferral                   // by delegation
	kindError
)

// limitAction is the result of the rate limit for a response.
type limitAction uint8

const (
	actionSend limitAction = iota // within the limit
	actionSlip                    // over the limit: send an empty reply instead (RateLimit.Slip)
	actionDrop                    // over the limit: send nothing
)

// limitAnswer applies the rate limit to s.answer.
func (r *responder) limitAnswer(s *scratch, t Transport) limitAction {
	if s.policy.rate == nil || t != UDP {
		return actionSend
	}

	a := &s.answer
	slip := s.policy.limit.Slip
	key := s.rateKey[:rateKeyHead]
	switch a.Outcome {
	case lookup.NXDomain, lookup.NoData:
		key = binary.BigEndian.AppendUint32(key, a.Zone())
		return r.limit(s, kindNegative, key, slip)
	case lookup.Referral:
		return r.limit(s, kindReferral, appendFolded(key, a.Authority[0].Name), slip)
	}

	if at := a.Synthesis; at >= 0 { // a wildcard synthesizes a name for every query
		return r.limit(s, kindPositive, appendFolded(append(key, '*'), s.query.Question.Name[at:]), slip)
	}
	return r.limit(s, kindPositive, appendFolded(key, s.query.Question.Name), slip)
}

// limitError applies the rate limit to a response that depends on no name, and that can be truncated.
func (r *responder) limitError(s *scratch, t Transport) limitAction {
	if s.policy.rate == nil || t != UDP {
		return actionSend
	}
	return r.limit(s, kindError, s.rateKey[:rateKeyHead], s.policy.limit.Slip)
}

// dropsError is limitError for a response that is either sent unchanged or dropped.
func (r *responder) dropsError(s *scratch, t Transport) bool {
	if s.policy.rate == nil || t != UDP {
		return false
	}

	slip := s.policy.limit.Slip
	if slip == 1 { // errors would have no limit
		slip = 2
	}
	return r.limit(s, kindError, s.rateKey[:rateKeyHead], slip) == actionDrop
}

// The key under which a response is counted consists of the client prefix, the answerKind, and the zone
// ID or name that makes responses similar.
const (
	rateKeyKindAt = 8                                // offset of the answerKind
	rateKeyHead   = rateKeyKindAt + 1                // size of the first two parts
	rateKeySize   = rateKeyHead + 1 + record.MaxName // one byte marks a synthesized answer
)

// limit counts a response. The caller has filled in key except for its first rateKeyHead bytes.
func (r *responder) limit(s *scratch, kind answerKind, key []byte, slip int) limitAction {
	if s.cookieState == cookieValid || s.signature.key != "" || !s.from.IsValid() {
		return actionSend
	}

	binary.BigEndian.PutUint64(key, ratelimit.ClientPrefix(s.from))
	key[rateKeyKindAt] = byte(kind)
	p := s.policy
	if p.rate.Allow(key, r.clock.microseconds.Load()) || p.exempt.Of(s.from) {
		return actionSend
	}

	r.countFloodPacket(s)

	// Random, since counting could give one of two clients with alternating queries all replies and
	// the other none.
	if slip > 0 && s.random()%uint32(slip) == 0 {
		s.counts.slipped.Add(1)
		return actionSlip
	}

	s.counts.countDrop(dropRate)
	return actionDrop
}

// appendFolded appends a name in a form that ignores case. Some different names become equal, too,
// which is acceptable for counting.
func appendFolded(dst, wire []byte) []byte {
	const fold = 0x2020202020202020 // the bit that makes an ASCII letter lower case, for eight bytes
	for len(wire) >= 8 {
		dst = binary.NativeEndian.AppendUint64(dst, binary.NativeEndian.Uint64(wire)|fold)
		wire = wire[8:]
	}
	for _, c := range wire {
		dst = append(dst, c|0x20)
	}
	return dst
}

package validator

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxFailures limits the failed verifications per RRset, as resolvers do (CVE-2023-50387).
	maxFailures = 8
	// maxClockSkew is the number of seconds by which an inception may be in the future. Some signers
	// do not backdate signatures.
	maxClockSkew = 60
)

// externalResult is the result for an RRset of an External zone.
type externalResult struct {
	problem   Problem // at most one per RRset; Text is empty if there is none
	expires   int64   // Unix time at which the last valid signature expires; 0 if there is none
	validFrom int64   // Unix time of an inception in the future, or 0
	failures  int
	wrong     Problem // a signature from a published key that does not verify; Text is empty if there is none
}

func problemf(kind Kind, format string, args ...any) Problem {
	return Problem{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// checkExternalSignatures checks that an RRset has a valid signature. Resolvers ignore further ones
// that have expired or whose key is not published. They should also ignore a wrong one from a
// published key (RFC 6840 section 5.4), but BIND stops at it since CVE-2023-50387.
func (c *checker) checkExternalSignatures(s *signedSet, w *worker) {
	r := &s.external
	var algorithms []uint8 // with a valid signature
	var invalid, warning Problem
	for it := s.set.Sigs(); it.Next() && r.failures < maxFailures; {
		rrsig := it.RData()
		k, p := c.verifyExternal(s, rrsig, w)
		switch {
		case k == nil:
			if invalid.Text == "" {
				invalid = p
			}
			continue
		case k.hasFlag(revokeFlag):
			continue
		case !k.isUnverifiable():
			s.valid++
		}
		algorithms = append(algorithms, k.algorithm)
		r.expires = max(r.expires, c.unixTime(binary.BigEndian.Uint32(rrsig[expirationAt:])))
		if ttl := binary.BigEndian.Uint32(rrsig[ttlAt:]); ttl < s.set.TTL() {
			warning = problemf(KindTTL, " has a signature from key %d with original TTL %d instead of %d", k.tag, ttl, s.set.TTL())
		}
	}
	lacks := func(a uint8) bool { return !slices.Contains(algorithms, a) }
	left := time.Unix(r.expires, 0).Sub(c.external.Now)
	required := slices.IndexFunc(c.external.required, lacks)
	optional := slices.IndexFunc(c.algorithms, lacks)
	switch {
	case r.wrong.Text != "":
		r.problem = r.wrong
		return
	case invalid.Text != "" && len(algorithms) == 0:
		r.problem = invalid
		return
	case len(algorithms) == 0:
		r.problem = problemf(KindSignature, " has no signature")
		return
	case required >= 0:
		r.problem = problemf(KindAlgorithm, " has no valid signature with algorithm %d, for which the parent zone has a DS",
			c.external.required[required])
		return
	case c.external.MinValidity > 0 && left < c.external.MinValidity:
		r.problem = problemf(KindTime, " has a signature that expires too soon, %s", displayTime(r.expires))
		return
	case invalid.Text != "":
		warning = problemf(KindUnused, "%s, next to a valid one", invalid.Text)
	case optional >= 0:
		warning = problemf(KindAlgorithm, " has no signature with algorithm %d", c.algorithms[optional])
	case left < time.Duration(s.set.TTL())*time.Second:
		warning = problemf(KindTime, " has a signature that expires %s, within its TTL", displayTime(r.expires))
	}
	warning.Warning = true
	r.problem = warning
	r.validFrom = 0
}

// verifyExternal returns the key with which a signature is valid now. Otherwise, it returns nil and
// the reason.
func (c *checker) verifyExternal(s *signedSet, rrsig []byte, w *worker) (*Key, Problem) {
	at := signerAt + len(c.Apex)
	if len(rrsig) <= at || !record.EqualFold(rrsig[signerAt:at], []byte(c.Apex)) {
		return nil, problemf(KindSignature, " has a signature whose signer is not the zone")
	}
	algorithm := rrsig[2]
	tag := binary.BigEndian.Uint16(rrsig[tagAt:])
	expiration := c.unixTime(binary.BigEndian.Uint32(rrsig[expirationAt:]))
	inception := c.unixTime(binary.BigEndian.Uint32(rrsig[inceptionAt:]))
	switch now := c.external.Now.Unix(); {
	case expiration < now:
		return nil, problemf(KindTime, " has a signature that expired %s", displayTime(expiration))
	case inception > now+maxClockSkew:
		s.external.validFrom = inception
		return nil, problemf(KindTime, " has a signature that is not valid before %s", displayTime(inception))
	}
	published := false
	for _, k := range c.keys {
		if k.tag != tag || k.algorithm != algorithm || s.external.failures >= maxFailures {
			continue
		}
		if int(rrsig[labelsAt]) != labels(s.owner) {
			s.external.wrong = problemf(KindSignature, msgInvalidSignature+": its Labels field is %d", tag, rrsig[labelsAt])
			return nil, s.external.wrong
		}
		if k.isUnverifiable() || w.verifies(k, s, rrsig, rrsig[at:]) {
			return k, Problem{}
		}
		published = true
		s.external.failures++
	}
	if published {
		s.external.wrong = problemf(KindSignature, msgInvalidSignature, tag)
		return nil, s.external.wrong
	}
	return nil, problemf(KindSignature, " has a signature from key %d with algorithm %d, which the zone does not publish", tag, algorithm)
}

// collectExternal adds the result for an RRset to the report.
func (c *checker) collectExternal(s *signedSet) {
	r := &s.external
	report := &c.external.report
	if r.problem.Text != "" {
		r.problem.Name = s.owner
		r.problem.Type = s.t
		c.problems = append(c.problems, r.problem)
	}
	if r.expires != 0 && (report.Expires.IsZero() || r.expires < report.Expires.Unix()) {
		report.Expires = time.Unix(r.expires, 0).UTC()
	}
	if r.validFrom != 0 && r.validFrom > report.ValidFrom.Unix() {
		report.ValidFrom = time.Unix(r.validFrom, 0).UTC()
	}
}

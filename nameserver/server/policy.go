package server

import (
	"errors"
	"math"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/prefixes"
	"github.com/eider-dns/eider/nameserver/internal/zoneset"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// policy contains the settings that can change while queries are served. It is immutable: a change
// creates a new policy, which workers load with the next batch of packets, so that every message is
// handled under one consistent policy.
type policy struct {
	access    *prefixes.Table[bool] // clients that may query; nil: all
	proxies   *prefixes.Table[bool] // addresses that use the PROXY protocol; nil: none
	proxyFrom []netip.Prefix        // the source of proxies
	rate      *ratelimit.Limiter    // nil: no limit
	exempt    *prefixes.Table[bool] // clients without a rate limit
	limit     RateLimit             // the source of rate and exempt
	stale     Stale                 // how to answer while this node is isolated
	expired   zoneset.Set           // IDs of expired secondary zones (SetExpiredZones)
	outdated  bool                  // see SetOutdated
}

// Reconfigure applies RateLimit, Allow, Deny, ProxyFrom, Stale, MaxTCP and MaxTCPPerPrefix of o,
// including defaults, and ignores the other options. If it returns an error, nothing has changed.
// Messages see either all of a change or none of it. Open connections stay open and keep their
// client address. It is safe for concurrent use.
func (s *Server) Reconfigure(o Options) error {
	if err := o.RateLimit.check(); err != nil {
		return err
	}
	for _, p := range o.ProxyFrom {
		if !p.IsValid() {
			return errors.New("nameserver: invalid prefix in ProxyFrom")
		}
	}

	setDefault(&o.MaxTCP, defaultMaxTCP)
	setDefault(&o.MaxTCPPerPrefix, defaultMaxTCPPerPrefix)
	s.responder.updatePolicy(func(p *policy) {
		p.access = nil
		p.proxies = nil
		p.proxyFrom = o.ProxyFrom
		p.exempt = nil
		if len(o.Allow)+len(o.Deny) > 0 {
			p.access = prefixes.FromLists(o.Allow, o.Deny, len(o.Allow) == 0)
		}
		if len(o.ProxyFrom) > 0 {
			p.proxies = prefixes.FromLists(o.ProxyFrom, nil, false)
		}

		switch {
		case o.RateLimit.Rate <= 0:
			p.rate = nil
		case p.rate == nil || o.RateLimit.Rate != p.limit.Rate: // otherwise keep the counts
			p.rate = ratelimit.New(o.RateLimit.Rate)
		}
		if p.rate != nil {
			p.exempt = prefixes.FromLists(o.RateLimit.Exempt, nil, false)
		}

		p.limit = o.RateLimit
		p.stale = o.Stale
	})

	s.tcp.limiter.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.tls.limiter.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.quic.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.https.limiter.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	return nil
}

// updatePolicy replaces the policy with a modified copy.
func (r *responder) updatePolicy(change func(p *policy)) {
	r.policyLock.Lock()
	defer r.policyLock.Unlock()
	next := *r.policy.Load()
	change(&next)
	r.policy.Store(&next)
}

// SetExpiredZones replaces the set of expired secondary zones, by record.Zone.ID. Queries for them
// get SERVFAIL with EDE 24. Its cost depends on their number.
func (s *Server) SetExpiredZones(zones map[uint32]struct{}) {
	var set zoneset.Set
	for id := range zones {
		set = set.With(id, true)
	}
	s.SetExpiredSet(set)
}

// SetExpiredSet is SetExpiredZones at a constant cost, for secondary.Options.ExpiredSet.
func (s *Server) SetExpiredSet(zones zoneset.Set) {
	s.responder.updatePolicy(func(p *policy) { p.expired = zones })
}

// IsZoneExpired reports whether a secondary zone has expired.
func (s *Server) IsZoneExpired(zone uint32) bool {
	return s.responder.policy.Load().expired.Has(zone)
}

// SetOutdated makes all queries get SERVFAIL with EDE 24, or ends that. It is for a node that knows that
// others have newer data. It is safe for concurrent use.
func (s *Server) SetOutdated(outdated bool) {
	s.responder.updatePolicy(func(p *policy) { p.outdated = outdated })
}

// Stale configures answers from a node that has lost contact with the cluster. The zero value
// continues to answer normally.
type Stale struct {
	Limit  time.Duration // time after which answers are stale; 0: no limit, unless Expire is set
	Expire bool          // answers are stale after the EXPIRE value of the zone's SOA
	Refuse bool          // stale answers are replaced by SERVFAIL with EDE 24; otherwise they are sent with EDE 3
}

// staleness is the age of this node's data, or 0 if it cannot be stale. SetStale updates it, since
// queries read no clock.
type staleness struct{ seconds atomic.Uint32 }

// SetStale sets the time since this node was last up to date. It is safe for concurrent use, and
// expected to be called several times per second.
func (s *Server) SetStale(d time.Duration) {
	seconds := uint32(min(max(d, 0)/time.Second, math.MaxUint32))
	if p := s.responder.policy.Load().stale; !p.Expire && (p.Limit <= 0 || d < p.Limit) {
		seconds = 0
	}
	s.responder.stale.seconds.Store(seconds)
}

// isStale reports whether the answer would be stale. It uses s.answer as temporary memory.
func (r *responder) isStale(s *scratch, view View) bool {
	seconds := r.stale.seconds.Load()
	if seconds == 0 {
		return false
	}

	expire, ok := lookup.Expire(view, &s.query.Question, &s.answer)
	switch {
	case !ok:
		return false // in no local zone
	case s.policy.stale.Limit > 0:
		return true // SetStale has applied the limit
	}
	return s.policy.stale.Expire && seconds >= expire
}

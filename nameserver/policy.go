package nameserver

import (
	"errors"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/internal/zoneset"
	"github.com/eider-dns/eider/nameserver/prefixes"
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
	s.updatePolicy(func(p *policy) {
		p.access, p.proxies, p.proxyFrom, p.exempt = nil, nil, o.ProxyFrom, nil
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
		p.limit, p.stale = o.RateLimit, o.Stale
	})
	s.tcp.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.tls.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.quic.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	s.https.setLimits(o.MaxTCP, o.MaxTCPPerPrefix)
	return nil
}

// updatePolicy replaces the policy with a modified copy.
func (s *Server) updatePolicy(change func(p *policy)) {
	s.policyLock.Lock()
	defer s.policyLock.Unlock()
	next := *s.policy.Load()
	change(&next)
	s.policy.Store(&next)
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
	s.updatePolicy(func(p *policy) { p.expired = zones })
}

// IsZoneExpired reports whether a secondary zone has expired.
func (s *Server) IsZoneExpired(zone uint32) bool {
	return s.policy.Load().expired.Has(zone)
}

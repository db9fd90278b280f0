package signer

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// Resolvers cache an RRset for the TTL it was served with, which may differ from the current one:
// it may come from another server, from earlier settings and records, or from an earlier period in
// which the zone was signed. A rollover step waits until they have dropped everything that it would
// contradict (RFC 7583 section 3.2.1).

// withCachedTTLs returns f with the largest TTLs of any data of the zone that resolvers may have
// cached. It scans the zone and its journal, so it is called only when a step is about to be taken.
func withCachedTTLs(f rollover.Facts, cfg *signingConfig, view *store.View) rollover.Facts {
	content := view.Content(cfg.zone.ID)
	apex := cfg.zone.Apex
	removedTTL := removedTTLs(view, apex, f.Now, f.Gaps)
	f.ZoneTTL = max(f.ZoneTTL, scanZone(view, cfg.zone.ID).maxTTL, removedTTL.Any)
	f.KeyTTL = dnskeyCacheTTL(content, apex, cfg.state.publishesKeys(), f.KeyTTL, removedTTL)
	return f
}

// removedTTLs returns the TTLs of removed records that resolvers may still have cached. It subtracts
// recent gaps from the age of all removals, including later ones.
func removedTTLs(view *store.View, apex record.Name, now int64, gaps *rollover.Gaps) store.CachedTTLs {
	// Nothing that was removed before since can still be cached. The time that is passed as the present
	// is now without the gaps.
	since := gaps.Before(now, rollover.LongestTTL)
	return view.CachedTTLs(apex, since, since+rollover.LongestTTL)
}

// dnskeyCacheTTL returns for how many seconds resolvers may cache the DNSKEY RRset of a zone, or
// its absence if the zone publishes none. ttl is the TTL that the signer gives this RRset.
func dnskeyCacheTTL(c dnssec.Content, apex record.Name, published bool, ttl uint32, removedTTL store.CachedTTLs) uint32 {
	ttl = max(ttl, removedTTL.DNSKEY)
	if set := c.Get(apex.Key(), record.TypeDNSKEY); set != nil {
		ttl = max(ttl, set.TTL())
	}
	if !published {
		ttl = max(ttl, negativeTTL(c, apex), removedTTL.None)
	}
	return ttl
}

// negativeTTL returns for how many seconds resolvers cache that an RRset does not exist (RFC 2308
// section 5).
func negativeTTL(c dnssec.Content, apex record.Name) uint32 {
	soa := c.Get(apex.Key(), record.TypeSOA)
	if soa == nil {
		return 0
	}
	numbers, _ := record.ParseSOA(soa.First())
	return min(soa.TTL(), numbers.Minimum)
}

// nsCacheTTL returns for how many seconds resolvers may use current or former NS records of a zone:
// its own and, if the cluster has the parent zone, those of the delegation. For other parent zones,
// the TTL is unknown.
func nsCacheTTL(c dnssec.Content, view *store.View, apex record.Name, removedTTL store.CachedTTLs) (ttl uint32) {
	ttl = removedTTL.NS
	if ns := c.Get(apex.Key(), record.TypeNS); ns != nil {
		ttl = max(ttl, ns.TTL())
	}
	if d, isLocal := localDelegation(view, apex); isLocal {
		ttl = max(ttl, d.nsTTL)
	}
	return min(ttl, rollover.LongestTTL)
}

// previousTTLs is the data of a zone that resolvers may have cached when the cluster starts to sign
// it. TTLs are in seconds.
type previousTTLs struct {
	publishedKeys bool   // the zone has a DNSKEY RRset
	keys          uint32 // of the DNSKEY RRset or of its absence
	zone          uint32 // of all other data
	ns            uint32
}

// previousTTLs returns what resolvers may have cached of a zone. It scans the zone and its journal.
// published reports whether the zone has a DNSKEY RRset, and now is in Unix seconds.
func (s *entrySigner) previousTTLs(z *store.PreviewedZone, published bool, now int64) previousTTLs {
	view := s.options.View()
	defer view.Close()
	removedTTL := removedTTLs(view, z.Apex, now, s.clock.gapsAt(now))
	return previousTTLs{
		publishedKeys: published, keys: dnskeyCacheTTL(z, z.Apex, published, dnskeyTTL(z, z.Apex), removedTTL),
		zone: max(z.LongestTTL(), removedTTL.Any), ns: nsCacheTTL(z, view, z.Apex, removedTTL),
	}
}

// addPreviousServers returns roll with the data that resolvers may have cached from the servers
// that signed the zone before its keys were imported.
func (p previousTTLs) addPreviousServers(roll rollover.State, now int64) rollover.State {
	keys := p.keys
	if !p.publishedKeys { // the zone was loaded without its DNSKEY RRset: assume the usual TTL
		keys = max(keys, dnssec.DefaultKeyTTL)
	}
	return roll.Migrated(now, keys, p.zone, p.ns)
}

// unsignedTTL returns for how many seconds resolvers may cache the data of a zone, if it is served unsigned.
func (s *entrySigner) unsignedTTL(apex record.Name, now int64) (ttl uint32, isUnsigned bool) {
	view := s.options.View()
	defer view.Close()

	zone, exists := view.FindZone(apex)
	if !exists || hasSignedApex(view.Content(zone.ID), apex) {
		return 0, false
	}
	return max(scanZone(view, zone.ID).maxTTL, removedTTLs(view, apex, now, s.clock.gapsAt(now)).Any), true
}

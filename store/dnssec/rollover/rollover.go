// Package rollover decides which keys a zone publishes, signs with and requests a DS for, and when
// the next step of a key rollover is safe.
//
// Resolvers cache three things independently: the DS RRset, the DNSKEY RRset and signatures. For
// each, a State lists the versions that may still be cached. A new version is published only if it
// validates with all cached versions of the other two (State.valid). All key and algorithm
// rollovers follow from this rule, and the goal may change at any time (RFC 6781 section 4.1, RFC
// 7583).
//
// The State is replicated. The leader calls Next and proposes the result on condition that the
// State is unchanged, so each step is taken once, even if the leader changes.
//
// The package does not access a clock, a zone or the network.
package rollover

import (
	"errors"
	"slices"
)

// LongestTTL is the longest time in seconds for which a record is assumed to be cached, regardless
// of its TTL. No common resolver caches longer by default (RFC 8767 section 4).
const LongestTTL = 7 * 86400

// MaxKeys is the maximum number of keys of a zone, including future keys and retired ones.
const MaxKeys = 16

// Set is a set of keys. Bit i represents the key with ID i.
type Set uint16

// Key holds the properties of a key that matter for rollovers.
type Key struct {
	ID        uint8 `json:"id"` // less than MaxKeys
	Algorithm uint8 `json:"alg"`
	KSK       bool  `json:"ksk,omitempty"`    // signs the DNSKEY RRset and may have a DS
	ZSK       bool  `json:"zsk,omitempty"`    // signs all other RRsets
	Made      int64 `json:"made"`             // creation time in Unix seconds
	Unused    int64 `json:"unused,omitempty"` // since when it is neither wanted nor in any version; 0 if in use
	Other     bool  `json:"other,omitempty"`  // belongs to another signer
}

// Version is a set of keys that was published, or used for signing, during some period. Times are
// in Unix seconds.
type Version struct {
	Keys           Set    `json:"keys"`
	HasUnknownKeys bool   `json:"strange,omitempty"` // the RRset also has records for unknown keys
	Since          int64  `json:"since"`
	Stopped        int64  `json:"stopped,omitempty"` // when it was replaced or its last signature removed; 0 if not yet
	Ended          int64  `json:"ended,omitempty"`   // when all nodes had applied that; 0 if not yet
	TTL            uint32 `json:"ttl"`               // the largest TTL it was served with, in seconds
	Delay          int64  `json:"delay,omitempty"`   // seconds by which Ended was ahead when it was set
}

// State is the current and the wanted state of a zone's keys.
type State struct {
	Keys    []Key     `json:"keys"`              // sorted by ID
	Want    Set       `json:"want"`              // the goal; empty for unsigned
	DNSKEY  []Version `json:"dnskey"`            // the last one is published
	Signing []Version `json:"signing"`           // the last one creates new signatures
	DS      []Version `json:"ds"`                // the last one is the latest observation of the parent zone
	Ask     Set       `json:"ask"`               // keys for which CDS and CDNSKEY request a DS
	Asked   []Set     `json:"asked,omitempty"`   // earlier requests, which the parent zone may still act on
	AskedAt int64     `json:"askedat,omitempty"` // since when all nodes serve Ask; 0 if not yet
	Others  []Version `json:"others,omitempty"`  // DNSKEY RRsets of other signers; the last one is the latest observation
}

// Facts are the leader's inputs for the next step.
type Facts struct {
	Now         int64  // cluster time in Unix seconds
	Applied     bool   // all nodes have applied the State, so none serves an older one
	Swept       bool   // since then, a complete walk found only signatures of the last Signing version
	KeyTTL      uint32 // the largest TTL in seconds with which the DNSKEY RRset, or its absence, may be cached
	ZoneTTL     uint32 // the largest TTL in seconds with which other data may be cached
	Propagation int64  // propagation delay to external secondaries, in seconds
	Gaps        *Gaps  // periods before Now that have not elapsed
	Withheld    Set    // keys whose DS must not be requested
}

// New returns the state of an unsigned zone without a DS.
func New(now int64) State {
	first := []Version{{Since: now}}
	return State{DNSKEY: slices.Clone(first), Signing: slices.Clone(first), DS: slices.Clone(first)}
}

// Adopt returns the state of a zone that already publishes and signs with keys. The parent zone has
// a DS for some or all of the keys in ds.
func Adopt(now int64, keys []Key, ds Set) State {
	s := State{Keys: slices.Clone(keys)}
	for _, k := range keys {
		s.Want |= 1 << k.ID
	}
	s.DNSKEY = []Version{{Keys: s.Want, Since: now}}
	s.Signing = []Version{{Keys: s.ZSKs(s.Want), Since: now}}
	s.DS = []Version{{Keys: ds, Since: now}}
	s.Ask = s.KSKs(s.Want)
	s.AskedAt = now
	s.Asked = s.singletons(ds)
	return s
}

// singletons splits keys into sets of one key. It returns nil unless there are several.
func (s *State) singletons(keys Set) (out []Set) {
	for _, k := range s.Keys {
		if one := Set(1) << k.ID; keys&one != 0 && keys != one {
			out = append(out, one)
		}
	}
	return out
}

// Migrated returns the state of a zone that was moved from other servers with the same keys.
// Resolvers query these servers until the old NS records expire, which is assumed to be ns seconds
// after the next move. keyTTL and zoneTTL are the largest TTLs in seconds that the old servers use
// for the DNSKEY RRset and for other data.
func (s State) Migrated(now int64, keyTTL, zoneTTL, ns uint32) State {
	keyTTL = keyTTL + min(ns, LongestTTL)
	zoneTTL = zoneTTL + min(ns, LongestTTL)
	s.DNSKEY = slices.Clone(s.DNSKEY)
	s.Signing = slices.Clone(s.Signing)
	if s.Published() == 0 { // so far, only the old servers publish the keys
		old := Version{Keys: s.Want, Since: now, Stopped: now, Ended: now, TTL: keyTTL}
		s.DNSKEY = slices.Insert(s.DNSKEY, 0, old)
		old.Keys = s.ZSKs(s.Want)
		old.TTL = zoneTTL
		s.Signing = slices.Insert(s.Signing, 0, old)
	}
	raiseTTL(s.DNSKEY, keyTTL)
	raiseTTL(s.Signing, zoneTTL)
	ksks := s.KSKs(s.Want)
	if s.Ask == 0 { // the parent zone may already have their DS
		s.Asked = append(s.singletons(ksks), ksks)
	}
	return s
}

// raiseTTL raises the TTL of all non-empty versions to at least ttl.
func raiseTTL(list []Version, ttl uint32) {
	for i := range list {
		if v := &list[i]; v.Keys != 0 {
			v.TTL = max(v.TTL, ttl)
		}
	}
}

// ErrFull is returned by Add if the zone has MaxKeys keys.
var ErrFull = errors.New("the zone already has 16 keys; try again when the oldest ones have expired from the caches of resolvers")

// Add adds a key and returns its ID. It does not change Want.
func (s *State) Add(k Key) (uint8, error) {
	for id := range uint8(MaxKeys) {
		at, taken := slices.BinarySearchFunc(s.Keys, id, func(k Key, id uint8) int { return int(k.ID) - int(id) })
		if !taken {
			k.ID = id
			s.Keys = slices.Insert(slices.Clone(s.Keys), at, k)
			return id, nil
		}
	}
	return 0, ErrFull
}

// Published returns the keys of the DNSKEY RRset.
func (s *State) Published() Set { return last(s.DNSKEY).Keys }

// Signers returns the keys that create new signatures. DNSKEY, CDS and CDNSKEY are instead signed
// by all published KSKs.
func (s *State) Signers() Set { return last(s.Signing).Keys }

// Resigning reports whether the zone may still have signatures of an older version.
func (s *State) Resigning() bool {
	n := len(s.Signing)
	return n > 1 && s.Signing[n-2].Stopped == 0
}

// SecurityStatus reports whether the served data is secure or bogus with the last observed DS
// RRset. Both are false for an insecure zone (RFC 4035 section 4.3).
func (s *State) SecurityStatus() (secure, bogus bool) {
	current := last(s.DS)
	for i := range s.Signing {
		v := &s.Signing[i]
		if v.Stopped == 0 && !s.valid(dsSet{current.Keys, current.HasUnknownKeys}, keySet{s.Published(), ^s.ExternalKeys()}, v.Keys) {
			return false, true
		}
	}
	return current.Keys != 0, false
}

// HasDS reports whether the parent zone had a DS at the last observation.
func (s *State) HasDS() bool { return last(s.DS).Keys != 0 || last(s.DS).HasUnknownKeys }

// WrongDS reports whether the last observed DS RRset has a record that matches no published key.
func (s *State) WrongDS() bool {
	current := last(s.DS)
	return current.HasUnknownKeys || current.Keys&^s.Published() != 0
}

// ObserveDS records the DS RRset of the parent zone at the time at: the keys that it matches,
// whether it has other records, and its TTL or negative TTL. It is idempotent.
func (s State) ObserveDS(f Facts, at int64, keys Set, hasUnknown bool, ttl uint32) State {
	s.DS = observe(s.DS, at, keys, hasUnknown, ttl)
	if keys != s.Ask {
		return s
	}
	return s.EndEarlierRequests(f, at)
}

// EndEarlierRequests accepts the DS RRset that was observed at the time at as the parent zone's
// response to the latest request. It is idempotent.
func (s State) EndEarlierRequests(f Facts, at int64) State {
	// If the parent zone has responded after all nodes served the request, it will not act on older
	// requests once pending updates have propagated. Until then, it may publish any of them
	// unobserved, so they count as cached.
	done := f.Gaps.After(s.AskedAt, f.Propagation)
	followsRequest := s.AskedAt != 0 && at >= s.AskedAt
	if !followsRequest || f.Now < done {
		return s
	}

	s.DS = slices.Clone(s.DS)
	var ttl uint32
	for i := range s.DS {
		ttl = max(ttl, s.DS[i].TTL)
	}
	done = max(at, done)
	for _, old := range s.Asked {
		v := Version{Keys: old, Since: s.AskedAt, Stopped: done, Ended: done, TTL: ttl}
		s.DS = slices.Insert(s.DS, len(s.DS)-1, v)
	}
	s.Asked = nil
	return s
}

// observe returns a copy of list whose last version matches an observation at the time at.
func observe(list []Version, at int64, keys Set, hasUnknown bool, ttl uint32) []Version {
	list = slices.Clone(list)
	current := &list[len(list)-1]
	current.TTL = max(current.TTL, ttl)
	if current.Keys != keys || current.HasUnknownKeys != hasUnknown {
		current.Stopped = at
		current.Ended = at
		list = append(list, Version{Keys: keys, HasUnknownKeys: hasUnknown, Since: at, TTL: ttl})
	}
	return list
}

// Restored returns the state of a zone that was restored from a backup. The cache times of ended
// versions restart now, since the zone may have been served after the backup.
func (s State) Restored(now int64) State {
	for _, list := range []*[]Version{&s.DNSKEY, &s.Signing, &s.DS, &s.Others} {
		*list = slices.Clone(*list)
		for i := range *list {
			if v := &(*list)[i]; v.Ended != 0 {
				v.Ended = max(v.Ended, now)
			}
		}
	}
	return s
}

// KSKs returns the subset of keys that signs the DNSKEY RRset.
func (s *State) KSKs(keys Set) Set {
	return keys & s.keysWhere(func(k Key) bool { return k.KSK })
}

// ZSKs returns the subset of keys with which the cluster signs the zone data.
func (s *State) ZSKs(keys Set) Set {
	return keys & s.keysWhere(func(k Key) bool { return k.ZSK && !k.Other })
}

func (s *State) keysWhere(match func(Key) bool) (out Set) {
	for _, k := range s.Keys {
		if match(k) {
			out |= 1 << k.ID
		}
	}
	return out
}

// algorithms returns a bit mask of the algorithms of keys.
func (s *State) algorithms(keys Set) (out uint32) {
	for _, k := range s.Keys {
		if keys&(1<<k.ID) != 0 {
			out |= 1 << (k.Algorithm & 31)
		}
	}
	return out
}

func last(list []Version) Version { return list[len(list)-1] }

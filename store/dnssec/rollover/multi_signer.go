package rollover

import "slices"

// In a multi-signer setup, other providers sign and serve the zone with their own keys (RFC 8901
// section 2.1.2). A resolver may combine the DNSKEY RRset of one provider with signatures of
// another, so the versions of all providers must validate with each other. Each provider signs its
// own DNSKEY RRset.

// keySet is a DNSKEY RRset and the keys that may have signed it.
type keySet struct{ keys, signers Set }

// ExternalKeys returns the keys of other signers.
func (s *State) ExternalKeys() Set { return s.keysWhere(func(k Key) bool { return k.Other }) }

// IsMultiSigner reports whether other signers currently sign the zone.
func (s *State) IsMultiSigner() bool { return len(s.Others) > 0 && last(s.Others).Ended == 0 }

// Join starts multi-signer mode with the external keys in s. parent is true if the zone is
// migrating from the other signers, so that the parent zone has only their DS.
func (s State) Join(now int64, parent bool) State {
	theirs := s.ExternalKeys()
	s.Want |= theirs
	s.Others = append(slices.Clone(s.Others), Version{Keys: theirs, Since: now})
	if parent {
		s.Ask = s.KSKs(theirs)
		s.AskedAt = now
		s.DS = []Version{{Keys: s.Ask, Since: now}}
	}
	return s
}

// Leave ends multi-signer mode. at is the time in Unix seconds from which resolvers no longer query
// the other signers. Their keys are removed once that is safe.
func (s State) Leave(at int64) State { return s.LeaveAfter(at, 0) }

// LeaveAfter is like Leave for the time at which delay seconds have elapsed since now.
func (s State) LeaveAfter(now, delay int64) State {
	s.Want &^= s.ExternalKeys()
	s.Others = slices.Clone(s.Others)
	current := &s.Others[len(s.Others)-1]
	current.Stopped = now + delay
	current.Ended = now + delay
	current.Delay = delay
	return s
}

// PublishExternal returns the state after a user added or removed external keys, so that the DNSKEY
// RRset consists of keys. ok is false if that could make the zone bogus.
func (s State) PublishExternal(keys Set, f Facts) (next State, ok bool) {
	if !s.mayPublish(keys, f) {
		return s, false
	}
	theirs := s.ExternalKeys()
	s.Want = s.Want&^theirs | keys&theirs
	s.DNSKEY = slices.Clone(s.DNSKEY)
	return s.publish(keys, f), true
}

// ObserveOthers records the DNSKEY RRset of the other signers at the time at: its known keys,
// whether it has others, and its TTL. It is idempotent.
func (s State) ObserveOthers(at int64, keys Set, hasUnknown bool, ttl uint32) State {
	s.Others = observe(s.Others, at, keys, hasUnknown, ttl)
	return s
}

// cachedOthers returns the versions of other signers that may be cached. Their TTL covers both the
// DNSKEY RRset and signatures.
func (s *State) cachedOthers(f Facts) (out []Version) {
	for _, v := range s.Others {
		if v.Ended == 0 {
			v.TTL = max(v.TTL, f.KeyTTL, f.ZoneTTL)
		}
		if v.mayBeCached(f) {
			out = append(out, v)
		}
	}
	return out
}

// cachedKeySets returns the DNSKEY RRsets of all signers that may be cached.
func (s *State) cachedKeySets(f Facts) (out []keySet) {
	theirs := s.ExternalKeys()
	for _, keys := range cachedKeys(s.DNSKEY, f) {
		out = append(out, keySet{keys, ^theirs})
	}
	for _, keys := range cachedKeys(s.Others, f) {
		out = append(out, keySet{keys, theirs})
	}
	return out
}

// cachedSigners returns the sets of keys whose signatures may be cached. Other signers are assumed
// to use any one of their ZSKs per algorithm.
func (s *State) cachedSigners(f Facts) (out []Set) {
	out = cachedKeys(s.Signing, f)
	theirs := s.ExternalKeys()
	for i := range s.Others {
		v := &s.Others[i]
		if !v.mayBeCached(f) {
			continue
		}
		if v.HasUnknownKeys {
			out = append(out, 0) // an unknown key
		}
		for _, k := range s.Keys {
			if k.Other && k.ZSK && v.Keys&(1<<k.ID) != 0 {
				out = append(out, v.Keys&theirs&^s.keysOf(1<<(k.Algorithm&31))|1<<k.ID)
			}
		}
	}
	return out
}

// Trusted reports whether the responses of all signers validate in any combination. If so, the NS
// RRset may list the servers of all of them.
func (s *State) Trusted(f Facts) bool {
	for _, d := range s.possibleDS(f) {
		for _, keys := range s.cachedKeySets(f) {
			for _, signing := range s.cachedSigners(f) {
				if !s.valid(d, keys, signing) {
					return false
				}
			}
		}
	}
	return true
}

// TrustedFrom returns the time in Unix seconds from which Trusted is true, or 0 if waiting does not
// suffice.
func (s State) TrustedFrom(f Facts) int64 {
	s = s.withFacts(f)
	for _, t := range append([]int64{f.Now}, s.expirations(f)...) {
		later := f
		later.Now = t
		later.Swept = false
		later.Applied = false
		if next := s.withFacts(later); next.Trusted(later) {
			return t
		}
	}
	return 0
}

// MissingKeys returns our ZSKs that the other signers do not publish, and whether they have keys
// that we do not publish.
func (s *State) MissingKeys() (ours Set, theirs bool) {
	if !s.IsMultiSigner() {
		return 0, false
	}
	observed := last(s.Others)
	return s.ZSKs(s.Want) &^ observed.Keys, observed.HasUnknownKeys || observed.Keys&s.ExternalKeys()&^s.Published() != 0
}

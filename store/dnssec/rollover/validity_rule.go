package rollover

import "slices"

// dsSet is a DS RRset that may be cached.
type dsSet struct {
	keys       Set
	hasUnknown bool // it also has records for unknown keys
}

// valid reports whether a resolver accepts the zone with the given DS RRset, DNSKEY RRset and
// signing keys. This is the case if there is no DS, or if both of the following hold (RFC 4035
// section 2.2, RFC 6840 section 5.11):
//
//   - For each algorithm of the DS RRset, a key with a DS is published and signs the DNSKEY RRset.
//   - For each algorithm of the DNSKEY RRset, a published key signs the zone.
//
// DS records for unknown keys are ignored if there are others, since one match suffices.
func (s *State) valid(d dsSet, k keySet, signing Set) bool {
	switch {
	case d.keys == 0: //chaos:first-rule
		return !d.hasUnknown
	case s.algorithms(d.keys)&^s.algorithms(s.KSKs(d.keys&k.keys&k.signers)) != 0:
		return false
	}
	return s.algorithms(k.keys)&^s.algorithms(k.keys&signing) == 0
}

// isWellFormed reports whether a zone with these keys meets RFC 4035 section 2.2: each published
// algorithm signs, and does so with published keys. Unlike valid, this applies without a DS, too,
// since the leader serves no other zone. Signing starts and ends with no signing keys.
func (s *State) isWellFormed(published, signing Set) bool {
	algorithms := s.algorithms(published)
	return signing == 0 || (s.algorithms(signing&published) == algorithms && s.algorithms(signing&^published)&algorithms == 0)
}

// cachedKeys returns the keys of each version that may be cached.
func cachedKeys(list []Version, f Facts) (out []Set) {
	for i := range list {
		if list[i].mayBeCached(f) {
			out = append(out, list[i].Keys)
		}
	}
	return out
}

// mayBeCached reports whether a resolver may still use the version.
func (v *Version) mayBeCached(f Facts) bool { return v.Ended == 0 || f.Now <= v.CachedUntil(f) }

// CachedUntil returns the last second at which an ended version may be cached.
func (v *Version) CachedUntil(f Facts) int64 {
	return f.Gaps.After(v.Ended-v.Delay, v.Delay+min(int64(v.TTL), LongestTTL)+f.Propagation)
}

// possibleDS returns the DS RRsets that may be cached or that the parent zone may still publish.
func (s *State) possibleDS(f Facts) (out []dsSet) {
	for i := range s.DS {
		if v := &s.DS[i]; v.mayBeCached(f) {
			out = append(out, dsSet{v.Keys, v.HasUnknownKeys})
		}
	}
	out = append(out, dsSet{keys: s.Ask})
	for _, keys := range s.Asked {
		out = append(out, dsSet{keys: keys})
	}
	return out
}

// The following methods report whether a new version validates with all cached versions of the
// other two kinds. Combinations that were already bogus are ignored, so that a broken zone can be
// repaired.

func (s *State) mayPublish(keys Set, f Facts) bool {
	before := cachedKeys(s.DNSKEY, f)
	ours := ^s.ExternalKeys()
	for _, d := range s.possibleDS(f) {
		for _, signing := range s.cachedSigners(f) {
			if !s.valid(d, keySet{keys, ours}, signing) &&
				slices.ContainsFunc(before, func(k Set) bool { return s.valid(d, keySet{k, ours}, signing) }) {
				return false
			}
		}
	}
	return true
}

// mayMoveKeys is like mayPublish, and also keeps the served zone well-formed.
func (s *State) mayMoveKeys(keys Set, f Facts) bool {
	breaks := func(v Version) bool {
		return v.Stopped == 0 && s.isWellFormed(s.Published(), v.Keys) && !s.isWellFormed(keys, v.Keys)
	}
	return !slices.ContainsFunc(s.Signing, breaks) && s.mayPublish(keys, f)
}

func (s *State) maySign(signing Set, f Facts) bool {
	if s.isWellFormed(s.Published(), s.Signers()) && !s.isWellFormed(s.Published(), signing) {
		return false
	}
	before := cachedKeys(s.Signing, f)
	for _, d := range s.possibleDS(f) {
		for _, keys := range s.cachedKeySets(f) {
			if !s.valid(d, keys, signing) && slices.ContainsFunc(before, func(sg Set) bool { return s.valid(d, keys, sg) }) {
				return false
			}
		}
	}
	return true
}

func (s *State) mayAsk(keys Set, f Facts) bool {
	for _, k := range s.cachedKeySets(f) {
		for _, signing := range s.cachedSigners(f) {
			if !s.valid(dsSet{keys: keys}, k, signing) {
				return false
			}
		}
	}
	return true
}

package rollover

import "slices"

// The server from which a zone was moved may publish a ZSK with which it does not sign: the next one,
// or the previous one. While resolvers still query that server, it can start to sign with the key at
// any time, so the cluster has to publish it, too. Such a kept key is wanted, but is neither KSK nor
// ZSK. No rule removes it; only Release does.

// Kept returns the keys that are wanted, but sign nothing.
func (s *State) Kept() Set {
	return s.Want & s.keysWhere(func(k Key) bool { return !k.KSK && !k.ZSK })
}

// KeepUnused returns the state of an adopted zone whose newest signatures are only from the keys in
// signers. The other ZSKs of their algorithms stop signing, and stay published.
func (s State) KeepUnused(now int64, signers Set) State {
	unused := s.ZSKs(s.Want) &^ signers & s.keysOf(s.algorithms(signers))
	if unused == 0 {
		return s
	}

	s.Keys = slices.Clone(s.Keys)
	for i := range s.Keys {
		if key := &s.Keys[i]; unused&(1<<key.ID) != 0 {
			key.ZSK = false
		}
	}

	// Older RRsets may still have signatures of these keys, until the zone is signed again.
	active := s.ZSKs(s.Want)
	previous := unused | active&^s.keysOf(s.algorithms(unused))
	s.Signing = []Version{{Keys: previous, Since: now}, {Keys: active, Since: now}}
	return s
}

// Release returns the state in which some kept keys are no longer wanted. The old server may have
// signed with each of them until now, so they stay published until these signatures have expired
// from caches.
func (s State) Release(now int64, keys Set) State {
	current := last(s.Signing)
	for _, key := range s.Keys {
		bit := Set(1) << key.ID
		if keys&s.Kept()&bit == 0 {
			continue
		}

		signers := bit | current.Keys&^s.keysOf(s.algorithms(bit))
		cached := Version{Keys: signers, Since: now, Stopped: now, Ended: now, TTL: current.TTL}
		s.Signing = append([]Version{cached}, s.Signing...)
		s.Want &^= bit
	}
	return s
}

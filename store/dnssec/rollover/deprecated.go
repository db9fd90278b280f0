package rollover

// Elsewhere is the former name of OtherSigners.
//
// Deprecated: Use OtherSigners.
const Elsewhere = OtherSigners

// Moved is the former name of Migrated.
//
// Deprecated: Use Migrated.
func (s State) Moved(now int64, keyTTL, zoneTTL, ns uint32) State {
	return s.Migrated(now, keyTTL, zoneTTL, ns)
}

// Sweeping is the former name of Resigning.
//
// Deprecated: Use Resigning.
func (s *State) Sweeping() bool { return s.Resigning() }

// Believed is the former name of SecurityStatus.
//
// Deprecated: Use SecurityStatus.
func (s *State) Believed() (secure, bogus bool) { return s.SecurityStatus() }

// SawDS is the former name of ObserveDS.
//
// Deprecated: Use ObserveDS.
func (s State) SawDS(f Facts, at int64, keys Set, hasUnknown bool, ttl uint32) State {
	return s.ObserveDS(f, at, keys, hasUnknown, ttl)
}

// SawOthers is the former name of ObserveOthers.
//
// Deprecated: Use ObserveOthers.
func (s State) SawOthers(at int64, keys Set, hasUnknown bool, ttl uint32) State {
	return s.ObserveOthers(at, keys, hasUnknown, ttl)
}

// Forgotten is the former name of CachedUntil.
//
// Deprecated: Use CachedUntil.
func (v *Version) Forgotten(f Facts) int64 { return v.CachedUntil(f) }

// Waits is the former name of WaitsFor.
//
// Deprecated: Use WaitsFor.
func (s State) Waits(f Facts) (next Move, reason Reason, until int64) { return s.WaitsFor(f) }

// Theirs is the former name of ExternalKeys.
//
// Deprecated: Use ExternalKeys.
func (s *State) Theirs() Set { return s.ExternalKeys() }

// Beside is the former name of IsMultiSigner.
//
// Deprecated: Use IsMultiSigner.
func (s *State) Beside() bool { return s.IsMultiSigner() }

// Show is the former name of PublishExternal.
//
// Deprecated: Use PublishExternal.
func (s State) Show(keys Set, f Facts) (next State, ok bool) {
	return s.PublishExternal(keys, f)
}

// Unknown is the former name of MissingKeys.
//
// Deprecated: Use MissingKeys.
func (s *State) Unknown() (ours Set, theirs bool) { return s.MissingKeys() }

// SignedBy returns the state of an adopted zone whose newest signatures are only from keys. The
// other ZSKs are retired or pre-published, and are no longer wanted.
//
// Deprecated: Use KeepUnused, since the old server may still start to sign with these keys.
func (s State) SignedBy(now int64, keys Set) State {
	rest := s.ZSKs(s.Want) &^ keys &^ s.KSKs(s.Want)
	if keys == 0 || rest == 0 || s.algorithms(rest)&^s.algorithms(keys) != 0 {
		return s
	}
	s.Want &^= rest
	s.Signing = []Version{{Keys: rest, Since: now}, {Keys: s.ZSKs(s.Want), Since: now}}
	return s
}

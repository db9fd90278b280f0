package signer

import (
	"cmp"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// This file decides whether the parent zone may have a DS record, or resolvers may have one cached.
// Rollovers, the end of signing and the deletion of a zone all follow it.
//
//  1. Each published KSK may have a DS, even if none was requested: a user may have entered it early.
//  2. That ends when a poll or a user finds the DS RRset that the zone finally requests. Only a user
//     can end a rollover without any DS.
//  3. A DS that is gone stays cached for its known TTL, and for the one that the user states. If a user
//     states none, or a poll knows none, a day takes its place.
//  4. A verification of the delegation can show that a DS exists, but never that it is gone.
//
// The answer takes the form that package rollover understands, also in earlier releases: a DS RRset that
// may exist is in Roll.Asked, and one that was seen or may be cached is in Roll.DS.
//
// For example, a user signs a zone with K1, and rolls to K2 at once. K1 is in Asked, and so it stays
// published. `ds-seen K2` moves it to DS, where it expires. If a verification then finds only the DS
// of K1, that key returns to Asked, and the rollover waits for the parent zone again.

const (
	// defaultDSTTL is DSTTL in seconds.
	defaultDSTTL = uint32(DSTTL / time.Second)
	// maxNoDSAge is the time in seconds for which the absence of a DS counts, while the zone requests one.
	maxNoDSAge = 7 * 86400
	// maxPollGap is the longest time in seconds between two polls that count as consecutive.
	maxPollGap = int64(2 * maxPollInterval / time.Second)
	// maxVerificationLead is the time in seconds by which the clock of a verifying node may be ahead.
	maxVerificationLead = 3
)

// isRequestFinal reports whether the zone requests the DS RRset that it is to end up with.
func (s *State) isRequestFinal() bool { return s.Roll.Ask == s.Roll.KSKs(s.Roll.Want) }

// withParentDS returns the state with all that is known about the parent zone applied to Roll.
func (s State) withParentDS(f rollover.Facts) State {
	s = s.withObservedDS()
	if s.Parent == nil || !s.isRequestFinal() {
		return s
	}

	if s.Parent.Keys == s.Roll.Ask || s.Parent.EndsRollover {
		s.Roll = s.Roll.EndEarlierRequests(f, s.observedAt())
	}
	return s
}

// withObservedDS is the part of withParentDS that does not depend on the time.
func (s State) withObservedDS() State {
	if !s.isRequestFinal() {
		s.assumeDSOfPublishedKeys()
	}

	if seen := s.Parent; seen != nil {
		if seen.Keys&s.Roll.Published()&^s.Roll.Want != 0 {
			s.assumeDS(seen.Keys)
		}
		s.Roll.DS = s.Roll.ObserveDS(rollover.Facts{}, s.observedAt(), seen.Keys, seen.HasUnknownKeys, s.observedTTL()).DS
	}

	// The current request is possible anyway, and need not be ruled out.
	if ask := s.Roll.Ask; ask != 0 {
		s.Roll.Asked = slices.DeleteFunc(slices.Clone(s.Roll.Asked), func(keys rollover.Set) bool { return keys == ask })
	}
	return s
}

// assumeDS records that the parent zone may have a DS RRset for some keys.
func (s *State) assumeDS(keys rollover.Set) {
	if keys != s.Roll.Ask && !slices.Contains(s.Roll.Asked, keys) {
		s.Roll.Asked = append(slices.Clone(s.Roll.Asked), keys)
	}
}

// assumeDSOfPublishedKeys calls assumeDS for each published KSK of the cluster.
func (s *State) assumeDSOfPublishedKeys() {
	var required rollover.Set
	if s.Roll.IsMultiSigner() { // the other signers need their DS records next to it
		required = s.Roll.Ask
	}

	for _, k := range s.Roll.Keys {
		if key := rollover.Set(1) << k.ID; k.KSK && !k.Other && s.Roll.Published()&key != 0 {
			s.assumeDS(key | required)
		}
	}
}

// observedAt returns the time from which Parent counts, in Unix seconds.
func (s *State) observedAt() int64 {
	if s.Parent.Early {
		return max(s.Parent.At, s.Roll.AskedAt)
	}
	return s.Parent.At
}

// observedTTL returns for how many seconds resolvers may cache Parent, and the RRsets that it replaces.
func (s *State) observedTTL() uint32 {
	seen := s.Parent
	if !seen.Queried {
		return s.removedDSTTL()
	}

	// The TTL of a response says nothing about records that are no longer in it.
	latest := s.latestDS()
	replacesDS := latest.Keys != 0 && latest.Keys != seen.Keys
	endsSigning := s.Roll.Want == 0 && seen.isEmpty() && len(s.Roll.Asked) > 0
	if replacesDS || endsSigning {
		return max(seen.TTL, s.removedDSTTL())
	}
	return seen.TTL
}

// removedDSTTL returns for how many seconds resolvers may cache a DS record that Parent lacks.
func (s *State) removedDSTTL() uint32 {
	if !s.Parent.Queried && s.Parent.TTL != 0 {
		return max(s.History.TTL, s.Parent.TTL)
	}

	// After a confirmation, the known TTL may be that of another parent zone, or of an absence.
	if !s.Parent.Queried && !s.Parent.Revokes {
		return max(s.knownDSTTL(), defaultDSTTL)
	}
	return cmp.Or(s.knownDSTTL(), defaultDSTTL)
}

// knownDSTTL returns the TTL of the DS records in seconds, or 0.
func (s *State) knownDSTTL() uint32 {
	known := s.History.TTL
	for _, v := range s.Roll.DS {
		if v.Keys != 0 {
			known = max(known, v.TTL)
		}
	}
	return known
}

// replaceAssumedTTL lets the TTL of a confirmation replace the assumed day, but not a TTL that was observed.
func (s *State) replaceAssumedTTL(seen ObservedDS) {
	endsSigning := s.Roll.Want == 0 && seen.isEmpty()
	isAboutToAssume := endsSigning && s.knownDSTTL() == 0
	if !s.History.IsTTLAssumed && !isAboutToAssume {
		return
	}

	s.History.TTL = max(s.History.TTL, seen.TTL)
	s.History.IsTTLAssumed = false
	if s.Parent != nil && s.Parent.TTL == 0 { // it would bring the day back
		s.Parent = new(*s.Parent)
		s.Parent.TTL = seen.TTL
	}

	s.Roll.DS = slices.Clone(s.Roll.DS)
	for i := range s.Roll.DS {
		if v := &s.Roll.DS[i]; !v.HasUnknownKeys { // History lacks the TTL of records that match no key
			v.TTL = s.History.TTL
		}
	}
}

// isSeenWithoutDS reports whether the last observation has found no DS, and followed the latest request.
func (s *State) isSeenWithoutDS() bool {
	if s.Parent == nil || !s.Parent.isEmpty() {
		return false
	}
	return s.Parent.Early || (s.Roll.AskedAt != 0 && s.Parent.At >= s.Roll.AskedAt)
}

// awaitsRemovalOfDS reports whether signing is disabled, and the parent zone has yet to fulfil the request
// for that. Unlike a rollover, this also waits for DS records that match no key.
func (s *State) awaitsRemovalOfDS() bool {
	isRequested := s.Roll.Want == 0 && s.isRequestFinal()
	return isRequested && (s.Parent == nil || !s.Parent.isEmpty())
}

// recordParentDS stores the result of a poll, a confirmation, or the DS RRset of a local parent zone.
func (cc *clusterClock) recordParentDS(cfg *signingConfig, seen ObservedDS) {
	state := cfg.state.withParentDS(cc.timeFacts(cfg.policy, seen.At))

	// Times are whole seconds, and this observation must count as later than the stored verification.
	verifiedAt := cfg.verification().Checked.Unix()
	if seen.At <= verifiedAt && verifiedAt <= seen.At+maxVerificationLead {
		seen.At = verifiedAt + 1
	}

	// A poll that agrees with the confirmation of a user does not revoke it.
	if previous := state.Parent; previous != nil && previous.EndsRollover && seen.isEmpty() {
		seen.EndsRollover = true
	}

	history := state.historyAfter(seen)
	state.Parent = &seen
	cfg.state = state.withObservedDS()
	cfg.state.History = history
}

// historyAfter returns History with an observation that is about to replace Parent.
func (s *State) historyAfter(seen ObservedDS) DSHistory {
	history := s.History
	if !seen.isEmpty() {
		history.IsBlank = false
	}

	isConfirmedWithoutTTL := !seen.Queried && seen.TTL == 0
	pollEndsSigning := seen.Queried && seen.isEmpty() && s.Roll.Want == 0
	if !history.IsTTLAssumed && (isConfirmedWithoutTTL || (pollEndsSigning && s.knownDSTTL() == 0)) {
		history.TTL = s.knownDSTTL()
		history.IsTTLAssumed = true
	}
	if seen.Queried && seen.Keys != 0 {
		history.observeTTL(seen.TTL)
	}

	switch {
	case !seen.Queried || !seen.isEmpty():
		history.AbsentSince = 0
	case history.AbsentSince == 0, !s.isSeenWithoutDS(), seen.At-s.Parent.At > maxPollGap:
		history.AbsentSince = seen.At
	}
	return history
}

// verification returns the result of the last verification of the delegation.
func (cfg *signingConfig) verification() parent.Observation {
	return parent.DecodeObservation(cfg.setting(record.ZoneDelegation))
}

// verifiedKeys returns the published keys for which a verification has found a DS, as one set for each
// different response.
func (cfg *signingConfig) verifiedKeys(verified parent.Observation) (sets []rollover.Set) {
	for _, tags := range verified.MatchingTags() {
		var found rollover.Set
		for _, tag := range tags {
			keys, _ := cfg.findKSKs(tag)
			found |= keys & cfg.state.Roll.Published()
		}
		if found != 0 {
			sets = append(sets, found)
		}
	}
	return sets
}

// applyVerification adds the DS records that the last verification has found to cfg.state, unless that
// has a later observation. The leader stores the result, since the next verification must not undo it.
func (cfg *signingConfig) applyVerification() {
	state := &cfg.state
	verified := cfg.verification()
	if state.Parent != nil && verified.Checked.Unix() < state.Parent.At {
		return
	}

	for _, keys := range cfg.verifiedKeys(verified) {
		cfg.hasVerifiedDS = true
		*state = state.withObservedDS()
		state.History.IsBlank = false

		// With an observation, withObservedDS has passed the earlier TTL on to Roll.
		if verified.DSTTL > state.History.TTL || (verified.DSTTL != 0 && state.Parent != nil) {
			state.History.observeTTL(verified.DSTTL)
		}

		cfg.applyFoundDS(ObservedDS{Keys: keys, TTL: verified.DSTTL, At: verified.Checked.Unix()})
	}
}

// applyLocalDS is applyVerification for a parent zone on this cluster in which a user manages the DS.
// The cluster serves that record, so no confirmation can override it.
func (cfg *signingConfig) applyLocalDS(view *store.View) {
	confirmed := cfg.state.Parent
	leaving := cfg.state.Roll.Published() &^ cfg.state.Roll.Want
	if confirmed == nil || confirmed.Queried || leaving == 0 {
		return
	}
	if _, isManaged := localDelegation(view, cfg.zone.Apex); isManaged {
		return
	}

	keys, _ := cfg.keysOfDS(parentDS(view, cfg.zone.Apex))
	if keys&leaving != 0 && keys&cfg.state.Roll.Want == 0 {
		cfg.hasVerifiedDS = true
		cfg.state = cfg.state.withObservedDS()
		cfg.applyFoundDS(ObservedDS{Keys: keys & leaving, TTL: confirmed.TTL, At: confirmed.At})
	}
}

// applyFoundDS revokes the observation that a DS RRset contradicts. It advances nothing.
func (cfg *signingConfig) applyFoundDS(found ObservedDS) {
	state := &cfg.state
	areLeaving := found.Keys&state.Roll.Want&^state.Roll.ExternalKeys() == 0
	if areLeaving {
		state.assumeDS(found.Keys)
	}

	switch previous := state.Parent; {
	case previous == nil:
	case areLeaving && found.Keys&^previous.Keys != 0 && !previous.Revokes:
		found.Revokes = !previous.Queried
		state.Parent = &found
	case previous.isEmpty():
		state.Parent = nil
	}
}

// isConfirmationRevoked reports whether a key stays because a verification has contradicted a user.
func (s *State) isConfirmationRevoked() bool {
	return s.Parent != nil && s.Parent.Revokes && s.Parent.Keys&s.Roll.Want == 0
}

// disableSigning makes the zone become unsigned as soon as no resolver can have a DS. The parent zone has
// to be checked again, unless a user does that, and has recently found no DS. now is in Unix seconds.
func (cfg *signingConfig) disableSigning(view *store.View, now int64) {
	state := cfg.state.withObservedDS()
	setting := cfg.setting(record.ZoneParent)
	isManual := (setting == nil || string(setting) == parentOff) && !lacksLocalDelegation(view, cfg.zone.Apex)

	if isManual && state.isSeenWithoutDS() && now-state.Parent.At < maxNoDSAge {
		seen := *state.Parent
		seen.Early = true
		seen.EndsRollover = false
		state.Parent = &seen
	} else {
		state.Parent = nil
	}

	if state.Roll.Ask == 0 { // no move follows: this change requests the removal
		state.Roll.AskedAt = 0
	}
	state.Interrupted = state.Roll.Want
	state.Roll.Want = 0
	cfg.state = state
}

// resumeSigning reverses disableSigning. A rollover continues if it has published its new keys.
func (s *State) resumeSigning() {
	own := ^s.Roll.ExternalKeys() // updateOtherSigners handles keys of others
	s.Roll.Want = s.Roll.Published() & own
	if wanted := s.Interrupted & own; wanted != 0 && wanted&^s.Roll.Want == 0 {
		s.Roll.Want = wanted
	}
	s.Interrupted = 0

	// A confirmation was meant for the removal, and must not count for a later one.
	if s.Parent != nil && s.Parent.isEmpty() {
		*s = s.withObservedDS()
		s.Parent = nil
	}
}

// afterUnsignedPeriod returns a restored state for a zone that was served unsigned until now, with TTLs
// of up to ttl seconds. Its DS has probably been removed, and is requested again like a first one.
func (s State) afterUnsignedPeriod(now int64, ttl uint32) State {
	s = s.withObservedDS()
	unsigned := []rollover.Version{{Since: now, Stopped: now, TTL: ttl}}
	s.Roll.DNSKEY = slices.Concat(unsigned, s.Roll.DNSKEY)
	s.Roll.Signing = slices.Concat(unsigned, s.Roll.Signing)
	s.Roll.DS = s.Roll.ObserveDS(rollover.Facts{}, now, 0, false, 0).DS

	s.Roll.Ask = 0
	s.Roll.AskedAt = 0
	s.Parent = nil
	return s.withObservedDS()
}

// dsOutlook describes whether resolvers may have a DS of a zone. With the zero value, they have none.
type dsOutlook struct {
	exists      bool  // the parent zone is known to have one
	isUnchecked bool  // it may have one
	cachedUntil int64 // in Unix seconds
}

// judgeDS returns the outlook for a zone that would lose all its keys at once. As an exception to rule 1,
// a zone with a blank history has no DS, so that a mistake can be deleted.
func (cfg *signingConfig) judgeDS(view *store.View, f rollover.Facts) dsOutlook {
	state := cfg.state.withParentDS(f)
	_, isManaged := localDelegation(view, cfg.zone.Apex)
	localKeys, hasUnknown := cfg.keysOfDS(parentDS(view, cfg.zone.Apex))
	hasLocalDS := localKeys != 0 || (hasUnknown && isManaged)
	if state.Roll.HasDS() || cfg.hasVerifiedDS || hasLocalDS {
		return dsOutlook{exists: true}
	}
	if state.History.IsBlank || !state.publishesKeys() {
		return dsOutlook{}
	}

	versions := state.Roll.DS
	if !isManaged {
		if !state.isSeenWithoutDS() || (state.Roll.Ask != 0 && f.Now >= f.Gaps.After(state.Parent.At, maxNoDSAge)) {
			return dsOutlook{isUnchecked: true}
		}
		if !state.Parent.Queried && state.Roll.Want != 0 && lacksLocalDelegation(view, cfg.zone.Apex) {
			return dsOutlook{isUnchecked: true}
		}

		unseen := rollover.Version{Keys: state.Roll.Published(), Ended: state.absentSince(), TTL: state.removedDSTTL()}
		versions = append(slices.Clone(versions), unseen)
	}

	var outlook dsOutlook
	for _, v := range versions {
		if until := v.CachedUntil(f); (v.Keys != 0 || v.HasUnknownKeys) && until >= f.Now {
			outlook.cachedUntil = max(outlook.cachedUntil, until)
		}
	}
	return outlook
}

// absentSince returns since when the parent zone is known to have no DS. It requires isSeenWithoutDS.
func (s *State) absentSince() int64 {
	if !s.Parent.Queried {
		return s.Parent.At
	}
	return max(s.History.AbsentSince, s.Roll.AskedAt, s.latestDS().Since)
}

package signer

import (
	"cmp"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// The cluster learns about the parent of a zone in three ways:
//
//   - It reads a parent zone on this cluster, which is always current.
//   - The signing state has the DS RRset of the last poll, or the key tags that a user has confirmed.
//   - A verification of the delegation (parent.Observation) also covers the name servers, and zones that
//     the cluster does not sign.
//
// This file derives one verdict from them, for the status, health, the DS records to publish and the
// schedule of verifications. The verdict advances no rollover. A verification can only hold back a step
// that would make the zone bogus (possible_ds.go).

// ParentVerdict is the conclusion from what was last seen at the parent of a zone.
type ParentVerdict struct {
	DS      string    // see Status.ParentDS
	Checked time.Time // of DS

	// HasBecomeWrong reports that the delegation was right and is wrong, unless the zone has parent=off.
	HasBecomeWrong bool
	// LacksKeys reports that the zone is delegated to servers without the keys with which the cluster signs it.
	LacksKeys bool
	// IsOff reports that the zone has parent=off.
	IsOff bool
	// IsUnverified reports that the DS records were confirmed after the last verification.
	IsUnverified bool

	// hasLeft reports that the domain has moved on purpose, so that its DS records concern the new
	// provider. IsOff does not suffice, since it also means that the operator manages them.
	hasLeft bool
	// isVerified reports that DS is the result of a verification, which the signing state does not reflect.
	isVerified bool
}

// JudgeParent returns the verdict for any zone, signed or not. It sends no queries.
func JudgeParent(view *store.View, apex record.Name) ParentVerdict {
	cfg, err := readSigningConfig(view, apex)
	if err != nil {
		return judgeVerification(cfg.setting)
	}
	return cfg.judgeParent(view)
}

// judgeVerification returns the verdict for a zone without a signing state.
func judgeVerification(setting settingReader) ParentVerdict {
	seen := parent.DecodeObservation(setting(record.ZoneDelegation))
	v := ParentVerdict{IsOff: string(setting(record.ZoneParent)) == parentOff}
	v.HasBecomeWrong = seen.IsWrong && seen.WasRight && !v.IsOff

	leadsAway := seen.Leads == parent.LeadsElsewhere || seen.Leads == parent.LeadsToOthers
	v.hasLeft = v.IsOff && leadsAway && leadsToOtherKeys(seen)
	if !v.hasLeft {
		v.DS = seen.DS
		v.Checked = seen.Checked
	}
	return v
}

// leadsToOtherKeys reports whether a delegation has servers that do not serve this cluster's version of the zone.
func leadsToOtherKeys(seen parent.Observation) bool {
	return seen.Keys == parent.KeysMissing || (seen.Leads == parent.LeadsElsewhere && seen.Keys != parent.KeysServed)
}

// judgeParent returns the verdict for a zone with a signing state.
func (cfg *signingConfig) judgeParent(view *store.View) ParentVerdict {
	v := judgeVerification(cfg.setting)
	verified := cfg.verification()

	v.LacksKeys = cfg.isDelegatedToOtherKeys()
	v.IsUnverified = cfg.state.Parent != nil && !cfg.state.Parent.Queried && cfg.state.Parent.At > verified.Checked.Unix()
	if v.hasLeft {
		return v
	}

	d, isLocal := localDelegation(view, cfg.zone.Apex)
	recorded := cmp.Or(cfg.state.Parent, &ObservedDS{})
	switch {
	case isLocal:
		v.DS = cfg.compareDS(cfg.keysOfDS(d.ds))
		v.Checked = time.Time{}
	case cfg.prefersVerification(verified, recorded):
		v.isVerified = true
	case recorded.Queried:
		v.DS = cfg.compareDS(recorded.Keys, recorded.HasUnknownKeys)
		v.Checked = time.Unix(recorded.At, 0).UTC()
	default:
		v.DS = ""
		v.Checked = time.Time{}
	}
	return v
}

// isDelegatedToOtherKeys reports whether a DS record for the keys of a zone would make resolvers reject it.
func (cfg *signingConfig) isDelegatedToOtherKeys() bool {
	// With other signers, the DS record of this cluster has to precede the change of the delegation.
	return leadsToOtherKeys(cfg.verification()) && !cfg.state.Roll.IsMultiSigner()
}

// prefersVerification reports whether a verification says more about the DS RRset than the signing state.
func (cfg *signingConfig) prefersVerification(verified parent.Observation, recorded *ObservedDS) bool {
	isLatest := verified.Checked.Unix() >= recorded.At
	switch verified.DS {
	case parent.DSWrong:
		return isLatest || !recorded.Queried // confirming a key tag does not correct a digest
	case parent.DSMissing:
		return isLatest
	case parent.DSMatches:
		keys, _ := cfg.findKSKs(verified.KeyTag)
		isOnlyConfirmed := !recorded.Queried && recorded.Keys != 0
		return keys&cfg.state.Roll.Published() != 0 && (isLatest || isOnlyConfirmed)
	}
	return false
}

// keysAtParent returns the keys whose DS the last poll or verification has found on all servers.
func (cfg *signingConfig) keysAtParent() rollover.Set {
	verified := cfg.verification()
	recorded := cmp.Or(cfg.state.Parent, &ObservedDS{})
	if !cfg.prefersVerification(verified, recorded) {
		if recorded.Queried {
			return recorded.Keys
		}
		return 0
	}
	if verified.DS != parent.DSMatches {
		return 0
	}

	keys := cfg.state.Roll.Published()
	for _, found := range cfg.verifiedKeys(verified) {
		keys &= found
	}
	return keys
}

// addVerdict sets the fields about the parent zone, and corrects those that rest on the signing state.
func (s *Status) addVerdict(v ParentVerdict) {
	s.ParentDS = v.DS
	s.Checked = v.Checked
	if v.LacksKeys {
		s.Withheld = WithheldElsewhere
	}

	// With other signers, "missing" allows for their DS records.
	hasNoDS := v.isVerified && v.DS == parent.DSMissing && s.MultiSigner == nil
	switch {
	case v.hasLeft, hasNoDS:
		s.Secure = false
		s.Bogus = false
		s.WrongDS = false
	case v.isVerified && v.DS == parent.DSWrong:
		s.Secure = false
		s.Bogus = true
		s.WrongDS = true
	}
}

// Conclusions of Status.Conclude, besides the values of Status.ParentDS.
const (
	concludedExpired        = "expired"         // the signatures have expired
	concludedElsewhere      = "elsewhere"       // the DS record matches, but the delegation leads to servers without the keys
	concludedUnsignedParent = "unsigned_parent" // the chain of trust ends above the zone
	concludedAwaited        = "awaited"         // the parent zone has the DS record of a previous key, but not the requested one
	concludedConfirmed      = "confirmed"       // a user or an import has stated the DS record, which was not checked
	concludedUnchecked      = "unchecked"
)

// Conclude returns the most important fact about the chain of trust of a zone. It is empty while signing
// begins or ends, unless resolvers reject the zone. awaited are the tags of the keys for concludedAwaited.
func (s *Status) Conclude(now time.Time) (conclusion string, awaited []uint16) {
	hasExpired := !s.Expires.IsZero() && s.Expires.Before(now)
	switch {
	case s.ParentDS == parent.DSWrong:
		return parent.DSWrong, nil
	case s.Bogus && hasExpired:
		return concludedExpired, nil
	case s.State != StateSigned:
		return "", nil
	case s.ParentDS == parent.DSMatches && s.Withheld == WithheldElsewhere:
		return concludedElsewhere, nil
	case s.UnsignedParent != "":
		return concludedUnsignedParent, nil
	}

	if tags := s.awaitedKeys(); len(tags) > 0 {
		return concludedAwaited, tags
	}
	if s.ParentDS == "" && s.Secure {
		return concludedConfirmed, nil
	}
	return cmp.Or(s.ParentDS, concludedUnchecked), nil
}

// awaitedKeys returns the tags of the keys whose DS records were not seen in a parent zone that has another one.
func (s *Status) awaitedKeys() (tags []uint16) {
	isObserved := s.ParentDS == parent.DSMatches
	hasOtherDS := isObserved || (s.ParentDS == "" && s.Secure)
	mayLackOne := s.Request.IsOpen || (isObserved && !s.HasLocalParent())
	if !hasOtherDS || !mayLackOne || s.Withheld != "" {
		return nil
	}

	keys, _ := s.KeysForParent()
	for _, k := range keys {
		if !k.AtParent {
			tags = append(tags, k.Tag)
		}
	}
	return tags
}

// Values of Status.Withheld.
const (
	WithheldStolen    = "stolen"    // a thief has one of the keys
	WithheldElsewhere = "elsewhere" // the zone is delegated to servers without the keys
)

// ExplainWithheld returns the reason for Withheld and the next step. zone is the argument of the
// suggested command.
func (s *Status) ExplainWithheld(zone string) string {
	switch {
	case s.Withheld == WithheldElsewhere:
		return "the zone is delegated to servers without its keys, so a DS record would make resolvers reject it; " +
			"correct the delegation, and run `" + suggest.Command("eider zone delegation %v", zone) + "`"
	case s.replacesKSK() && !s.NeedsNewKeys():
		return "the key is stolen; wait until the rollover requests the DS record of the new key"
	}
	return "the key is stolen; replace it with `" + suggest.Command("eider dnssec roll %v", zone) + "`"
}

// replacesKSK reports whether a rollover has yet to remove a key-signing key.
func (s *Status) replacesKSK() bool {
	return s.State == StateSigned && slices.ContainsFunc(s.Keys, func(k Key) bool { return k.KSK && k.IsPublished && k.Leaves })
}

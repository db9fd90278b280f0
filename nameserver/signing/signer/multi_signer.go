package signer

import (
	"context"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Other providers may sign a zone, too, with their own private keys (RFC 8901 section 2.1.2),
// either permanently or while the zone moves to the cluster. Users add and remove their DNSKEY
// records like any other records. The signer stores them as keys without a private key, so that the
// rollover rules apply to them.

// joinOtherSigners returns the initial state of a zone that others sign already: their published
// keys and new ones of this cluster, with the same algorithm.
func (s *entrySigner) joinOtherSigners(
	z *store.PreviewedZone, p Policy, published [][]byte, now int64,
) (state State, ops []record.Op, err error) {
	algorithm := dnssec.KeyAlgorithm(published[0])
	for _, d := range published {
		if dnssec.KeyAlgorithm(d) != algorithm {
			return state, nil,
				refusalf("%v has keys of two algorithms, %d and %d; wait until its signers have finished changing the algorithm",
					z.Apex, algorithm, dnssec.KeyAlgorithm(d))
		}
	}
	if !CanGenerate(algorithm) || (p.Algorithm != 0 && p.Algorithm != algorithm) {
		return state, nil, refusalf("the signers of %v use algorithm %d, and this cluster must use the same: "+
			"ask them to switch to 13 (ecdsa), or ask the parent zone to remove the DS first",
			z.Apex, algorithm)
	}

	// A server that has both zones answers for the child, whatever the delegation says.
	view := s.options.View()
	defer view.Close()
	keySet := z.Get(z.Apex.Key(), record.TypeDNSKEY)
	if validator.MatchesDS(z.Apex, parentDS(view, z.Apex), keySet) {
		return state, nil, refusalf("this cluster also serves the parent of %v, so resolvers would get its new signatures at once, "+
			"and reject them: import the keys (`eider dnssec import`), or run `%s` and wait for its TTL first",
			z.Apex, suggest.Command("eider record remove %v DS", z.Apex))
	}

	p.Algorithm = algorithm
	if state, ops, err = s.initialState(z, p, &State{}, now); err != nil {
		return state, nil, err
	}

	more, _, err := state.addOtherKeys(z.Apex, published, now)
	ops = append(ops, more...)

	// If no key has the SEP flag, the DS is that of a key that signs the DNSKEY RRset.
	if state.Roll.KSKs(state.Roll.ExternalKeys()) == 0 {
		signing, _ := state.identifyKeys(dnssec.SigningKeys(keySet.RRset(z.Apex, record.TypeDNSKEY)), settingsAfter(z.ZoneSetting, ops))
		for i, k := range state.Roll.Keys {
			state.Roll.Keys[i].KSK = k.KSK || signing&(1<<k.ID) != 0
		}
	}

	state.Roll = state.Roll.Join(now/1e9, true) // true: the parent zone has only the DS of the other signers
	return state, ops, err
}

// addOtherKeys adds keys of other signers to the state. now is in Unix nanoseconds.
func (s *State) addOtherKeys(apex record.Name, dnskeys [][]byte, now int64) (ops []record.Op, added rollover.Set, err error) {
	// Without a separate ZSK, the keys with the SEP flag sign the whole zone.
	hasSeparateZSK := slices.ContainsFunc(dnskeys, func(d []byte) bool { return dnssec.KeyFlags(d)&dnssec.FlagSEP == 0 })

	for _, d := range dnskeys {
		isKSK := dnssec.KeyFlags(d)&dnssec.FlagSEP != 0 && !isRevoked(d)
		key := rollover.Key{Algorithm: dnssec.KeyAlgorithm(d), KSK: isKSK, ZSK: !isKSK || !hasSeparateZSK, Made: now / 1e9, Other: true}
		id, err := s.Roll.Add(key)
		if err != nil {
			return nil, 0, refusalf("%v", err)
		}
		ops = append(ops, settingOp(apex, record.ZoneKey+record.ZoneSetting(id), record.AppendZoneKey(nil, d, nil)))
		added = added | 1<<id
	}
	return ops, added, nil
}

// updateOtherSigners updates the state of a signed zone after a change of the other signers, in
// Policy.Others or in the published DNSKEY records.
func (s *entrySigner) updateOtherSigners(z *store.PreviewedZone, p Policy, state *State, now int64) (ops []record.Op, err error) {
	f := s.clock.timeFacts(p, now/1e9)
	f.KeyTTL = dnskeyTTL(z, z.Apex)

	isMultiSigner := state.Roll.IsMultiSigner()
	changed := false
	switch {
	case p.Others != "" && !isMultiSigner:
		if warning, ok := judgeMultiSigner(z.Apex, p, z.ZoneSetting); ok {
			return nil, refusalf("%s; %s", warning.Cause, warning.Fix)
		}
		state.Roll = state.Roll.Join(f.Now, false) // false: the zone is not moving here from the other signers
		changed = true
	case p.Others == "" && isMultiSigner:
		if st := state.withParentDS(f); !p.Off && !st.Roll.Trusted(f) {
			return nil, refusalf("resolvers would reject responses for %v without its other signers; "+
				"`%s` shows what is missing, and dnssec=off,force disables signing anyway",
				z.Apex, suggest.Command("eider dnssec status %v", z.Apex))
		}

		view := s.options.View()
		nsTTL := nsCacheTTL(z, view, z.Apex, removedTTLs(view, z.Apex, f.Now, f.Gaps))
		view.Close()
		state.Roll = state.Roll.LeaveAfter(f.Now, int64(nsTTL))
		changed = true
	}

	isApexDNSKEY := func(t dnssec.Touched) bool {
		return t.Type == record.TypeDNSKEY && string(t.Key) == string(z.Apex.Key())
	}
	if !z.Whole && state.publishesKeys() && slices.ContainsFunc(z.Touched, isApexDNSKEY) {
		var keysChanged bool
		if ops, keysChanged, err = state.syncOtherSignersKeys(z, p, f); err != nil {
			return nil, err
		}
		changed = changed || keysChanged
	}

	if changed {
		ops = append(ops, settingOp(z.Apex, record.ZoneSigning, state.encode()))
	}
	return ops, nil
}

// syncOtherSignersKeys updates the state after a user added or removed DNSKEY records of other
// signers.
func (s *State) syncOtherSignersKeys(z *store.PreviewedZone, p Policy, f rollover.Facts) (ops []record.Op, changed bool, err error) {
	published, newKeys := s.identifyKeys(dnskeys(z, z.Apex), z.ZoneSetting)
	before := s.Roll.Published()
	after := before&^s.Roll.ExternalKeys() | published // the cluster's own keys stay, even if the user has removed their records

	if len(newKeys) > 0 && p.Others == "" {
		return nil, false, refusalf("the keys of %v are managed by the cluster; "+
			"if another provider signs the zone, too, specify its name server first: %s",
			z.Apex, suggest.Command("eider zone set %v dnssec=%v,%v=ADDR", z.Apex, p, multiSignerOption))
	}

	for _, d := range newKeys {
		sameAlgorithm := func(k rollover.Key) bool { return !k.Other && k.Algorithm == dnssec.KeyAlgorithm(d) }
		if !slices.ContainsFunc(s.Roll.Keys, sameAlgorithm) {
			return nil, false, refusalf("key %d has algorithm %d, but the cluster signs %v with another one; "+
				"all signers of a zone must use the same algorithm",
				dnssec.KeyTag(d), dnssec.KeyAlgorithm(d), z.Apex)
		}
	}

	ops, added, err := s.addOtherKeys(z.Apex, newKeys, f.Now*1e9)
	after |= added
	if err != nil || after == before {
		return nil, false, err
	}

	var ok bool
	if s.Roll, ok = s.withParentDS(f).Roll.PublishExternal(after, f); !ok {
		return nil, false, refusalf("resolvers still need one of the DNSKEY records removed from %v; "+
			"to remove the other signers, run `%s`",
			z.Apex, suggest.Command("eider zone set %v dnssec=%v", z.Apex, withoutMultiSigner(p.String())))
	}
	return ops, true, nil
}

// pollOtherSigners queries the name servers of the other signers for their DNSKEY RRset and records
// changes.
func (k *delegationKeeper) pollOtherSigners(ctx context.Context, apex record.Name) error {
	view := k.options.View()
	cfg, err := readSigningConfig(view, apex)

	view.Close()
	if err != nil {
		return err
	}
	servers, err := ParseParent(cfg.policy.Others)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	at := k.clock.now().Unix()
	published, ttl, err := parent.Keys(ctx, apex, servers)
	if err != nil {
		return err
	}

	return k.editState(ctx, apex, func(cfg *signingConfig) ([]record.Op, error) {
		if !cfg.state.Roll.IsMultiSigner() {
			return nil, errUnchanged
		}

		keys, unknown := cfg.state.identifyKeys(published, cfg.setting)
		before := string(cfg.state.encode())
		cfg.state.Roll = cfg.state.Roll.ObserveOthers(at, keys, len(unknown) > 0, ttl)
		if string(cfg.state.encode()) == before {
			return nil, errUnchanged
		}
		return nil, nil
	})
}

// awaitsOtherSigners reports whether the cluster and the other signers do not publish all of each
// other's keys yet.
func (cfg *signingConfig) awaitsOtherSigners() bool {
	missing, hasUnknown := cfg.state.Roll.MissingKeys()
	return missing != 0 || hasUnknown
}

// MultiSignerStatus is the status of a zone's other signers (RFC 8901).
type MultiSignerStatus struct {
	Missing        []uint16 `json:"missing,omitempty"` // key tags of this cluster that they do not publish
	HasUnknownKeys bool     `json:"strange,omitempty"` // they publish keys that the zone does not have here
	// Trusted reports whether resolvers accept every response, whichever signer sent it.
	Trusted bool      `json:"trusted"`
	From    time.Time `json:"from,omitzero"` // when Trusted will be true, if only time is missing
}

// multiSignerStatus returns the status of the other signers, or nil if there are none.
func (cfg *signingConfig) multiSignerStatus(f rollover.Facts) *MultiSignerStatus {
	roll := cfg.state.withParentDS(f).Roll
	if !roll.IsMultiSigner() {
		return nil
	}

	missing, hasUnknown := roll.MissingKeys()
	out := &MultiSignerStatus{HasUnknownKeys: hasUnknown, Trusted: roll.Trusted(f)}
	for id, dnskey := range publicKeys(&cfg.state, cfg.setting) {
		if missing&(1<<id) != 0 {
			out.Missing = append(out.Missing, dnssec.KeyTag(dnskey))
		}
	}
	if from := roll.TrustedFrom(f); from > f.Now {
		out.From = time.Unix(from, 0).UTC()
	}
	return out
}

// identifyKeys divides DNSKEY records into the keys of the state and the others.
func (s *State) identifyKeys(dnskeys [][]byte, setting settingReader) (known rollover.Set, unknown [][]byte) {
	public := publicKeys(s, setting)
	for _, d := range dnskeys {
		if id := slices.IndexFunc(public[:], func(key []byte) bool { return string(key) == string(d) }); id >= 0 {
			known |= 1 << id
		} else {
			unknown = append(unknown, d)
		}
	}
	return known, unknown
}

package signer

import (
	"context"
	"errors"
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// Import stores keys that a zone is signed with on another server, so that the cluster can continue
// with them once signing is enabled. It replaces keys that were imported earlier, and keys whose
// secret is lost. Signs is the role of a key; one without a role is only published.
func (e *keyEditor) Import(ctx context.Context, apex record.Name, list []dnssec.Key) error {
	view := e.options.View()
	defer view.Close()

	zone, exists := view.FindZone(apex)
	before := view.ZoneSetting(apex, record.ZoneSigning)
	state, err := decodeState(before)
	switch {
	case !exists:
		return refusalf("the zone %v does not exist; load it first, including its signatures", apex)
	case err != nil && !errors.Is(err, errNoKeys):
		return err
	case view.ZoneSetting(apex, record.ZoneDNSSEC) != nil || (err == nil && !state.Imported):
		repair, err := e.keyring.replaceLostKeys(view, apex, list)
		if err != nil {
			return refusalf("%v", err)
		}
		if len(repair.Ops) > 0 {
			return e.propose(ctx, repair)
		}
		return refusalf("the cluster already signs %v with its own keys", apex)
	}

	now := e.clock.now()
	state = State{Imported: true, Roll: rollover.New(now.Unix()), GeneratedDS: state.GeneratedDS}
	published := dnskeys(view.Content(zone.ID), apex)
	list = distinctKeys(list)
	for i := range list {
		if isRevoked(list[i].DNSKEY) {
			list[i].Signs = 0
		}
	}
	dnssec.CompleteRoles(list)

	var ops []record.Op
	for i := range list {
		key := &list[i]
		isPublished := slices.ContainsFunc(published, func(d []byte) bool { return string(d) == string(key.DNSKEY) })
		if len(published) > 0 && !isPublished {
			return refusalf("%v does not publish key %d, so no resolver knows it; import only keys that are in its DNSKEY records",
				apex, key.Tag())
		}

		stored := rollover.Key{
			Algorithm: key.Algorithm(), KSK: key.Signs&dnssec.SignsKeys != 0, ZSK: key.Signs&dnssec.SignsZone != 0, Made: now.Unix(),
		}
		_, op, err := e.keyring.addKey(apex, &state, stored, key)
		if err != nil {
			return err
		}
		ops = append(ops, op)
	}
	// Remove the remaining keys of an earlier import.
	for id := len(ops); id < record.MaxZoneKeys; id++ {
		if n := record.ZoneKey + record.ZoneSetting(id); view.ZoneSetting(apex, n) != nil {
			ops = append(ops, settingOp(apex, n, nil))
		}
	}

	pre := record.ZoneSettingIs(apex, record.ZoneSigning, before)
	return e.propose(ctx, record.Change{
		Pre: []record.Precondition{pre},
		Ops: append(ops, settingOp(apex, record.ZoneSigning, state.encode())),
	})
}

// Export returns the keys of a zone, including their private keys.
func (e *keyEditor) Export(apex record.Name) (list []dnssec.Key, err error) {
	view := e.options.View()
	defer view.Close()

	setting := func(n record.ZoneSetting) []byte { return view.ZoneSetting(apex, n) }
	state, err := decodeState(setting(record.ZoneSigning))
	if errors.Is(err, errNoKeys) {
		return nil, explainNotSigned(view, apex)
	}
	if err != nil {
		return nil, err
	}

	all, err := e.keyring.decryptAll(apex, &state, setting)
	for _, k := range all {
		if k != nil && k.Private != nil {
			list = append(list, *k)
		}
	}
	return list, err
}

// dnskeys returns the rdata of the DNSKEY RRset that a zone publishes.
func dnskeys(c dnssec.Content, apex record.Name) (list [][]byte) {
	return rdataOf(c.Get(apex.Key(), record.TypeDNSKEY))
}

// isRevoked reports whether a key has the flag of RFC 5011 section 2.1. It then gets no DS, and signs
// only to prove its revocation.
func isRevoked(dnskey []byte) bool { return dnssec.KeyFlags(dnskey)&dnssec.FlagRevoke != 0 }

// missingImports returns the tags of the published keys that the state lacks.
func (s *State) missingImports(published [][]byte, setting settingReader) (tags []uint16) {
	_, unknown := s.identifyKeys(published, setting)
	for _, dnskey := range unknown {
		tags = append(tags, dnssec.KeyTag(dnskey))
	}
	return tags
}

// adoptKeys returns the initial state of a zone that the cluster continues to sign with imported
// keys. Their use counts more than their flags: a KSK that signs the SOA without any ZSK continues with
// that, and a ZSK that is known to have a DS signs the DNSKEY RRset. ZSKs that did not sign the SOA, as
// in the middle of a rollover, stay published without signing. now is in Unix nanoseconds.
func adoptKeys(view *store.View, z *store.PreviewedZone, imported *State, now int64) State {
	public := publicKeys(imported, z.ZoneSetting)
	signs := func(k rollover.Key, t record.Type) bool {
		id := keyID{dnssec.KeyTag(public[k.ID]), k.Algorithm}
		return !isRevoked(public[k.ID]) && slices.Contains(signersOf(z.Get(z.Apex.Key(), t)), id)
	}

	requestsDS := func(algorithm uint8) bool {
		return slices.ContainsFunc(imported.Roll.Keys, func(k rollover.Key) bool {
			return k.KSK && k.Algorithm == algorithm && signs(k, record.TypeDNSKEY) && signs(k, record.TypeCDS)
		})
	}

	var keys []rollover.Key
	var ksks, activeZSKs rollover.Set
	for _, k := range imported.Roll.Keys {
		hasActiveZSK := slices.ContainsFunc(imported.Roll.Keys, func(other rollover.Key) bool {
			return other.ZSK && other.Algorithm == k.Algorithm && signs(other, record.TypeSOA)
		})
		if signs(k, record.TypeSOA) && (k.ZSK || !hasActiveZSK) {
			k.ZSK = true
			activeZSKs |= 1 << k.ID
		}

		// A signer that publishes CDS records names all keys that it needs. Others are retired or in reserve.
		isInUse := signs(k, record.TypeDNSKEY)
		hasDS := isKnownToHaveDS(view, z, public[k.ID])
		if isInUse && hasDS {
			k.KSK = true
		} else if !isInUse && !hasDS && requestsDS(k.Algorithm) {
			k.KSK = false
		}

		if k.KSK {
			ksks |= 1 << k.ID
		}
		keys = append(keys, k)
	}

	return State{Roll: rollover.Adopt(now/1e9, keys, ksks).KeepUnused(now/1e9, activeZSKs)}
}

// isKnownToHaveDS reports whether a verification, a parent zone on this cluster or a CDS record names a key.
func isKnownToHaveDS(view *store.View, z *store.PreviewedZone, dnskey []byte) bool {
	verified := parent.DecodeObservation(z.ZoneSetting(record.ZoneDelegation))
	if slices.Contains(slices.Concat(verified.MatchingTags()...), dnssec.KeyTag(dnskey)) {
		return true
	}

	records := slices.Concat(parentDS(view, z.Apex), rdataOf(z.Get(z.Apex.Key(), record.TypeCDS)))
	return slices.ContainsFunc(records, func(ds []byte) bool { return record.IsDSOf(z.Apex, ds, dnskey) })
}

// hasSignedApex reports whether a zone has signatures, and not only the DNSKEY records of a signer's input.
func hasSignedApex(c dnssec.Content, apex record.Name) bool {
	return len(signersOf(c.Get(apex.Key(), record.TypeSOA))) > 0 || len(signersOf(c.Get(apex.Key(), record.TypeDNSKEY))) > 0
}

// keptKeys returns the keys that sign nothing and stay published since the import, of the kinds
// that a request selects. Their flags determine the kind.
func (cfg *signingConfig) keptKeys(which RolloverRequest) (keys rollover.Set) {
	kept := cfg.state.Roll.Kept()
	if kept == 0 || which.Algorithm != 0 {
		return kept
	}

	for id, dnskey := range publicKeys(&cfg.state, cfg.setting) {
		isSelected := which.ZSK
		if dnssec.KeyFlags(dnskey)&dnssec.FlagSEP != 0 {
			isSelected = which.KSK
		}
		if isSelected {
			keys |= 1 << id
		}
	}
	return keys & kept
}

// parallelKeys returns the wanted keys that share their algorithm and a role with another one. Only
// an import in the middle of a rollover leaves such keys.
func parallelKeys(roll *rollover.State) (keys rollover.Set) {
	isOwn := func(k rollover.Key) bool { return roll.Want&(1<<k.ID) != 0 && !k.Other }

	for _, key := range roll.Keys {
		isParallel := func(other rollover.Key) bool {
			return other.ID != key.ID && isOwn(other) && sharesRole(key, other)
		}
		if isOwn(key) && slices.ContainsFunc(roll.Keys, isParallel) {
			keys |= 1 << key.ID
		}
	}
	return keys
}

// sharesRole reports whether two keys sign some of the same RRsets with the same algorithm.
func sharesRole(a, b rollover.Key) bool {
	bothSignKeys := a.KSK && b.KSK
	bothSignZone := a.ZSK && b.ZSK
	return (bothSignKeys || bothSignZone) && a.Algorithm == b.Algorithm
}

// keyID identifies the key of a signature (RFC 4034 section 3.1).
type keyID struct {
	tag       uint16
	algorithm uint8
}

// signersOf returns the keys that signed an RRset.
func signersOf(set record.Set) (list []keyID) {
	if set == nil {
		return nil
	}
	for it := set.Sigs(); it.Next(); {
		if sig, ok := record.ParseRRSIG(it.RData()); ok {
			list = append(list, keyID{tag: sig.KeyTag, algorithm: sig.Algorithm})
		}
	}
	return list
}

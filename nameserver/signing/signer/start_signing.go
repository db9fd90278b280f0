package signer

import (
	"cmp"
	"errors"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// startSigning creates the keys of a zone and signs it, if one entry is enough. Otherwise the
// leader signs it in steps and publishes the keys last, so that no resolver expects signatures
// before. A zone that was signed elsewhere keeps its imported keys, and its signatures until they
// are due.
//
// imported is the stored state of the zone. It has keys only if imported.Imported is set.
func (s *entrySigner) startSigning(
	z *store.PreviewedZone, policy Policy, imported *State, now int64, limit int, single bool,
) (ops []record.Op, err error) {
	published := dnskeys(z, z.Apex)
	if err := checkCanStart(z.Apex, z.ZoneSetting, policy, imported, published); err != nil {
		return nil, err
	}

	view := s.options.View()
	defer view.Close()

	cached := s.previousTTLs(z, len(published) > 0, now/1e9)
	usesImport := imported.Imported && policy.Others == ""
	adoptsKeys := usesImport && len(published) > 0 && hasSignedApex(z, z.Apex) // the zone is signed with them already

	var state State
	switch {
	case policy.Others != "":
		state, ops, err = s.joinOtherSigners(z, policy, published, now)
	case adoptsKeys:
		state, err = adoptZone(view, z, imported, now)
	default:
		state, ops, err = s.initialState(z, policy, imported, now)
	}
	if err != nil {
		return nil, err
	}

	state.History.IsBlank = state.Roll.Ask == 0
	state.GeneratedDS = imported.GeneratedDS

	keys, err := s.keyring.decryptAll(z.Apex, &state, settingsAfter(z.ZoneSetting, ops))
	if err != nil && imported.Imported && view.ZoneSetting(z.Apex, record.ZoneKey) == nil { // the keys are part of this change
		return nil, unusableKeysError{err}
	}
	if err != nil {
		return nil, err
	}

	// The first move publishes the keys. The state before it is needed if the zone is too large.
	unpublished := state
	if !adoptsKeys {
		state.Roll, _ = state.Roll.Next(rollover.Facts{Now: now / 1e9, KeyTTL: cached.keys, ZoneTTL: cached.zone})
	}
	if usesImport {
		unpublished.Roll = cached.addPreviousServers(unpublished.Roll, now/1e9)
		state.Roll = cached.addPreviousServers(state.Roll, now/1e9)
	}

	state = state.withObservedDS()
	params := signingParams(z, z.Apex, policy, &state, &keys)
	signingOps, err := signWhole(params, z, now, limit)
	if errors.Is(err, dnssec.ErrTooMany) {
		if !single {
			return nil, err // retried as the only change of an entry, which may have more signatures
		}

		// The leader signs the rest in steps. Until then, an imported zone has its valid signatures.
		if !adoptsKeys {
			state = unpublished
			params = signingParams(z, z.Apex, policy, &state, &keys)
		}
		signingOps, err = signWithDigest(params, z, z.Touched, nil, now, limit)
	}

	ops = append(ops, signingOps...)
	return append(ops, settingOp(z.Apex, record.ZoneSigning, state.encode())), err
}

// checkCanStart returns a refusal if the cluster must not start to sign a zone. published is the
// DNSKEY RRset that the zone has already.
func checkCanStart(apex record.Name, setting settingReader, policy Policy, imported *State, published [][]byte) error {
	missing := imported.missingImports(published, setting)
	switch {
	case len(missing) > 0 && setting(record.ZoneSecondary) != nil:
		return refusalf("%v is served as its primary signed it; to sign it here, configure the primary to send it unsigned, "+
			"or import all its keys (`eider dnssec import`)", apex)
	case setting(record.ZoneCatalog) != nil:
		return refusalf("%v is a catalog zone; catalog zones are not signed", apex)
	case policy.Others == "" && imported.Imported && len(missing) > 0:
		return refusalf("%v publishes keys that were not imported: %v; pass all keys to one `eider dnssec import`, "+
			"or sign with new keys together with their server (dnssec=on,%s=ADDR); if they are lost, follow dnssec.md#lost-keys",
			apex, missing, multiSignerOption)
	case policy.Others != "" && imported.Imported && len(missing) == 0:
		return refusalf("the keys of %v were imported, so it needs no other signer: run `%s` to continue with them",
			apex, suggest.Command("eider zone set %v dnssec=%v", apex, withoutMultiSigner(policy.String())))
	case policy.Others != "" && len(published) == 0:
		return refusalf("%v has no DNSKEY records of its other signers; "+
			"add them first: dig +noall +answer DNSKEY %v @ADDR | eider record add -f -",
			apex, suggest.Word(apex.String()))
	case len(published) > 0 && !imported.Imported && policy.Others == "":
		// The texts must fit into record.MaxReason.
		if setting(record.ZoneValidation) != nil { // it may refuse the removal of the keys
			return refusalf("%v is signed with keys that this cluster does not have: import them (`eider dnssec import`), "+
				"or sign together with their server (dnssec=on,%s=ADDR); if they are lost, follow dnssec.md#lost-keys",
				apex, multiSignerOption)
		}
		return refusalf("%v is signed with keys that this cluster does not have: import them (`eider dnssec import`), "+
			"or sign together with their server (dnssec=on,%s=ADDR); if they are lost (see dnssec.md#lost-keys), "+
			"have the parent zone remove the DS, wait for its TTL, run `%s`, and enable signing then",
			apex, multiSignerOption, suggest.Command("eider record remove %v DNSKEY", apex))
	}
	return nil
}

// adoptZone returns the state that continues with the imported keys of a zone, and with its type of
// denial of existence.
func adoptZone(view *store.View, z *store.PreviewedZone, imported *State, now int64) (state State, err error) {
	state = adoptKeys(view, z, imported, now)
	state.Chain.Shown, state.Chain.Param, err = dnssec.DenialOf(z, z.Apex)
	if err != nil {
		return State{}, refusalf("%v", err)
	}
	return state, nil
}

// initialState returns the state of a zone that publishes no keys yet: with the imported keys, or
// with new ones.
func (s *entrySigner) initialState(z *store.PreviewedZone, policy Policy, imported *State, now int64,
) (state State, ops []record.Op, err error) {
	state.Roll = rollover.New(now / 1e9)
	state.Chain.Shown = initialDenial(z, policy)
	if imported.Imported {
		state.Roll.Keys = imported.Roll.Keys
		for _, k := range state.Roll.Keys {
			state.Roll.Want |= 1 << k.ID
		}
	}

	for _, k := range newKeys(policy, now) {
		if state.Roll.Want != 0 && imported.Imported { // the imported keys take the place of new ones
			break
		}

		bit, op, err := s.keyring.generate(z.Apex, &state, k, settingsAfter(z.ZoneSetting, ops))
		if errors.Is(err, access.ErrNoSecret) {
			return state, nil, refusalf("%v", err)
		}
		if err != nil {
			return state, nil, err
		}

		state.Roll.Want |= bit
		ops = append(ops, op)
	}

	state.Roll.Signing = append(state.Roll.Signing, rollover.Version{Keys: state.Roll.ZSKs(state.Roll.Want), Since: now / 1e9})
	return state, ops, nil
}

// initialDenial returns the type of denial of existence with which signing starts. Without an option, a
// zone of another signer keeps NSEC3, since NSEC would reveal its names.
func initialDenial(z *store.PreviewedZone, policy Policy) dnssec.Denial {
	hasNSEC3 := z.After(dnssec.OfNSEC3, z.Apex.Key(), nil) != nil
	if policy.Denial != "" || !hasNSEC3 {
		return denialsByOption[policy.Denial]
	}

	denial, _, err := dnssec.DenialOf(z, z.Apex)
	if err != nil { // the chain gets the default parameters anyway
		return dnssec.NSEC3
	}
	return denial
}

// settingsAfter returns the settings with the values that ops store. It ignores deletions.
func settingsAfter(setting settingReader, ops []record.Op) settingReader {
	return func(n record.ZoneSetting) []byte {
		for i := range ops {
			if ops[i].Type == n && !ops[i].DeletesSetting() {
				return ops[i].SettingValue()
			}
		}
		return setting(n)
	}
}

// newKeys returns the keys that a policy requires.
func newKeys(p Policy, now int64) []rollover.Key {
	key := rollover.Key{Algorithm: cmp.Or(p.Algorithm, defaultAlgorithm), KSK: true, ZSK: true, Made: now / 1e9}
	if !p.Split {
		return []rollover.Key{key}
	}

	ksk := key
	zsk := key
	ksk.ZSK = false
	zsk.KSK = false
	return []rollover.Key{ksk, zsk}
}

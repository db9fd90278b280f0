package signer

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// A key that a zone has twice yields one signature where two are expected, so the zone would never count
// as signed. Keys are compared by their DNSKEY rdata, since different keys may have the same tag.

// distinctKeys returns a new list that has each key once, with the roles of all its copies.
func distinctKeys(list []dnssec.Key) (distinct []dnssec.Key) {
	for _, key := range list {
		if i := slices.IndexFunc(distinct, func(k dnssec.Key) bool { return bytes.Equal(k.DNSKEY, key.DNSKEY) }); i >= 0 {
			distinct[i].Signs |= key.Signs
			continue
		}
		distinct = append(distinct, key)
	}
	return distinct
}

// mergeDuplicateKeys merges the copies of keys that an earlier release has imported. It modifies
// cfg.state, and returns the ops that delete the copies.
func (cfg *signingConfig) mergeDuplicateKeys() (ops []record.Op) {
	public := publicKeys(&cfg.state, cfg.setting)
	var distinct []rollover.Key
	for _, key := range cfg.state.Roll.Keys {
		i := slices.IndexFunc(distinct, func(k rollover.Key) bool { return bytes.Equal(public[k.ID], public[key.ID]) })
		if i < 0 || public[key.ID] == nil {
			distinct = append(distinct, key)
			continue
		}

		first := &distinct[i]
		first.KSK = first.KSK || key.KSK
		first.ZSK = first.ZSK || key.ZSK
		cfg.state.replaceKeyID(key.ID, first.ID)
		ops = append(ops, settingOp(cfg.zone.Apex, record.ZoneKey+record.ZoneSetting(key.ID), nil))
	}

	cfg.state.Roll.Keys = distinct
	return ops
}

// replaceKeyID replaces a key in all sets of the state, which must not be shared.
func (s *State) replaceKeyID(from, to uint8) {
	replace := func(keys *rollover.Set) {
		if *keys&(1<<from) != 0 {
			*keys = *keys&^(1<<from) | 1<<to
		}
	}

	roll := &s.Roll
	replace(&roll.Want)
	replace(&roll.Ask)
	replace(&s.Interrupted)
	if s.Parent != nil {
		replace(&s.Parent.Keys)
	}

	for i := range roll.Asked {
		replace(&roll.Asked[i])
	}
	for _, versions := range [][]rollover.Version{roll.DNSKEY, roll.Signing, roll.DS, roll.Others} {
		for i := range versions {
			replace(&versions[i].Keys)
		}
	}
}

package signer

import (
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// Once no resolver can have a DS, one entry removes the DNSKEY records and as many signatures as it can.
// If the zone is too large for that, its state is Ending, and the leader continues in steps. The last
// step removes the keys, and a further change the policy.

// unsignParams returns the parameters with which all that the signer has added is removed from a zone.
func unsignParams(apex record.Name, state *State, setting settingReader) dnssec.Zone {
	return dnssec.Zone{Apex: apex.Lower(), Withdrawn: storedDNSKEYs(state, setting)}
}

// unsignZone removes everything that the signer added to a zone, including keys, or as much as
// limit allows. st is the step of the entry, or nil.
func unsignZone(z *store.PreviewedZone, state *State, st *step, limit int) []record.Op {
	var from []byte
	if st != nil && st.zoneID == z.ID {
		from = st.unsignedTo
	}

	params := unsignParams(z.Apex, state, z.ZoneSetting)
	if state.Imported { // the import may have lacked some keys
		params.Withdrawn = append(params.Withdrawn, dnskeys(z, z.Apex)...)
	}

	ops, next := params.Unsign(z, from, limit)
	hasState := len(state.Roll.DS) > 0
	wasSigned := hasState || len(ops) > 0
	if !slices.ContainsFunc(ops, func(op record.Op) bool { return op.Kind == record.OpSign }) {
		// A signing change must contain at least one OpSign.
		ops = append(ops, record.SignOp(z.Apex, z.Apex, record.TypeSOA))
	}

	if next != nil && wasSigned && z.Setting != nil {
		if !hasState {
			*state = State{Roll: rollover.New(0), GeneratedDS: state.GeneratedDS}
		}
		state.Ending = true
		state.Imported = false
		return append(ops, settingOp(z.Apex, record.ZoneSigning, state.encode()))
	}

	if hasState {
		ops = append(ops, settingOp(z.Apex, record.ZoneSigning, state.remainder(Policy{})))
	}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if z.ZoneSetting(n) != nil {
			ops = append(ops, settingOp(z.Apex, n, nil))
		}
	}
	return ops
}

// remainder returns the value of ZoneSigning for a zone that is no longer signed, or nil if it needs none.
func (s *State) remainder(options Policy) []byte {
	if options == (Policy{Needs: options.Needs}) && len(s.GeneratedDS) == 0 {
		return nil
	}
	return State{FormerPolicy: &options, GeneratedDS: s.GeneratedDS}.encode()
}

// advanceEnding proposes a step that removes signatures, or skips a part of the zone that has none.
func (m *maintainer) advanceEnding(cfg *signingConfig, view *store.View, p *zoneProgress) error {
	defer m.pacer.yield(time.Now())

	params := unsignParams(cfg.zone.Apex, &cfg.state, cfg.setting)
	first, next := params.Unsign(view.Content(cfg.zone.ID), p.unsignedTo, 1)
	if len(first) == 0 && next != nil {
		p.unsignedTo = next
		return nil
	}

	err := m.pacer.proposeStep(&step{apex: cfg.zone.Apex, zoneID: cfg.zone.ID, unsignedTo: p.unsignedTo}, record.Change{})
	if err != nil {
		return err
	}

	if removal := fmt.Sprint(first); removal != p.lastRemoval {
		p.lastRemoval = removal
		p.stall.recordRest()
	}
	p.stall.recordAttempt(cfg.policy)
	return nil
}

// removePolicy is the last step of disabling signing, after the signatures and keys are removed. It
// stores the options of the policy for a later dnssec=on (MergePolicy).
func (m *maintainer) removePolicy(apex record.Name, cfg *signingConfig, view *store.View) error {
	ops := append(cfg.removeDSOps(view), record.DeleteZoneSettingOp(apex, record.ZoneDNSSEC))
	if remainder := cfg.state.remainder(cfg.policy.options()); remainder != nil {
		ops = append(ops, settingOp(apex, record.ZoneSigning, remainder))
	}
	return m.propose(m.ctx, record.Change{By: stepAuthor, Pre: cfg.stateUnchanged(), Ops: ops})
}

package signer

import (
	"fmt"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
)

// A whole zone is validated as resolvers will see it before it publishes its first keys, other keys
// or another NSEC chain, and before a load that was signed in steps is committed. This is done in
// steps, too, since a million names take seconds.

// zoneValidation is the progress of such a validation.
type zoneValidation struct {
	walk    validator.Walk
	version string // the keys and parameters that the apex will publish
}

// step validates the next names of a zone that is signed with params, and reports whether all are
// done. version identifies the content, which may change between steps; it is nil if all steps use the
// same view. The error is a *bogusError.
func (v *zoneValidation) step(
	c dnssec.Content, params *dnssec.Zone, keyring func([]byte) *validator.Key, version any,
) (done bool, err error) {
	next := &validator.ApexState{}
	next.Keys, next.Param = params.ApexRData(c)
	if apexVersion := fmt.Sprintf("%x %x", next.Keys, next.Param); apexVersion != v.version {
		*v = zoneValidation{version: apexVersion}
	}

	if len(next.Keys) == 0 {
		return true, nil
	}

	// Each signature was verified when it was created, so the walk does not repeat that.
	z := validator.Zone{Content: c, Apex: params.Apex, Next: next, Ring: keyring, Verified: true}
	_, problems, done := v.walk.Step(&z, version, maxValidatedNames)
	if len(problems) > 0 {
		*v = zoneValidation{}
		return false, &bogusError{params.Apex, problems}
	}
	return done, nil
}

// validateRollover validates a zone before ops change its signing state to st. It yields after each
// step.
func (m *maintainer) validateRollover(view *store.View, cfg *signingConfig, st *State, ops []record.Op) error {
	keys, err := m.keyring.decryptAll(cfg.zone.Apex, st, settingsAfter(cfg.setting, ops))
	if err != nil {
		return err
	}

	var v zoneValidation
	content := view.Content(cfg.zone.ID)
	params := signingParams(content, cfg.zone.Apex, cfg.policy, st, &keys)
	for {
		start := time.Now()
		done, err := v.step(content, &params, m.keyring.verifier, nil)
		switch {
		case err != nil:
			return m.bogus.alertIfBogus(err)
		case done:
			return nil
		case !m.pacer.yield(start):
			return m.ctx.Err()
		}
	}
}

// isValidatedLoad reports whether a zone ID belongs to a load that was completely validated in
// steps.
func (s *loadSigner) isValidatedLoad(zoneID uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loads {
		if l.zoneID == zoneID {
			return l.done
		}
	}
	return false
}

// validateLoadStep validates the signatures created in one step of a load.
func (s *loadSigner) validateLoadStep(c dnssec.Content, params *dnssec.Zone, ops []record.Op, now int64) error {
	z := validator.Zone{
		Content: c,
		Apex:    params.Apex,
		Now:     now,
		Ring:    s.keyring.verifier,
		Least:   dnssec.MinRemainingValidity(params.Validity),
		Workers: params.Workers,
	}
	for i := range params.Keys {
		z.Coming = append(z.Coming, s.keyring.verifier(params.Keys[i].DNSKEY))
	}
	if problems := z.Check(&validator.Signing{Ops: ops, Partly: true}); len(problems) > 0 {
		return &bogusError{params.Apex, problems}
	}
	return nil
}

// Report is the result of validating a zone.
type Report struct {
	Zone       string `json:"zone"`
	Serial     uint32 `json:"serial"`
	Signatures int    `json:"signatures"` // number of valid ones
	// At most maxReportedProblems of signatures and denials, then those of the digest and of child
	// zones.
	Problems []string `json:"problems,omitempty"`
}

// maxReportedProblems limits the reported problems of signatures and denials.
const maxReportedProblems = 100

// Check validates all signatures and denials of a zone as this node serves it, and its ZONEMD
// record. Any server may have signed it.
func (k *delegationKeeper) Check(apex record.Name) (Report, error) {
	view := k.options.View()
	defer view.Close()

	zone, ok := view.FindZone(apex)
	if !ok {
		return Report{}, ErrNotSigned
	}

	out := Report{Zone: zone.Apex.String(), Serial: zone.Serial}
	verify := validator.Verify
	if view.ZoneSetting(apex, record.ZoneDNSSEC) == nil {
		verify = validator.VerifyActiveChain
	}
	out.Signatures, out.Problems = verify(view.Content(zone.ID), zone.Apex, k.clock.now().UnixNano(), maxReportedProblems)
	if _, err := zonemd.Verify(zone.Apex, view.RRsets(zone.ID, "")); err != nil {
		out.Problems = append(out.Problems, out.Zone+": "+err.Error())
	}

	if out.Signatures > 0 {
		for _, child := range undelegatedChildren(view, zone) {
			out.Problems = append(out.Problems,
				child+" is served as a separate zone, but "+out.Zone+" has no NS records for it: validating resolvers reject it")
		}
		for _, child := range unsignedChildrenWithDS(view, zone) {
			out.Problems = append(out.Problems, child+" is unsigned, but "+out.Zone+" has a DS for it: validating resolvers reject it")
		}
	}
	return out, nil
}

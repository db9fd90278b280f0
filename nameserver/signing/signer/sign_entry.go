package signer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// The leader signs a change in the log entry of that change, so no node ever serves it unsigned. For
// example, if a client adds an A record:
//
//  1. Complete previews the entry, which yields the zone as it would be, and its changed RRsets.
//  2. signZone signs these RRsets, and updates the NSEC chain.
//  3. validate checks the result as a resolver would.
//  4. The signatures follow the change in the same entry, as signing changes.
//
// The functions that sign an entry share three parameters: now is the cluster time in Unix
// nanoseconds, limit is the number of signatures that the entry can still take, and single reports
// whether the entry has only one change, and thus the higher limit.

// Limits for the signatures in one log entry, since all other changes wait for it.
const (
	// maxGroupSignatures is the limit for an entry of several changes: 10 ms of CPU time.
	maxGroupSignatures = 500
	// MaxSignatures is the limit for an entry with a single change: 0.2 s, and 1.5 MB in the log.
	MaxSignatures = 8192
)

// maxSignatures is MaxSignatures, except in tests: with a lower limit, small zones are treated as
// large.
var maxSignatures = MaxSignatures

// Complete returns the signing changes to append to the first n changes of a new entry, so that
// this entry leaves each signed zone completely signed. now is the time of the entry in Unix
// nanoseconds; signatures use clusterClock.now instead. An error concerns only the first change. A
// *record.Refusal is final; after any other error the change may be retried, possibly with another
// leader. Complete is called only by the goroutine that creates entries.
func (s *entrySigner) Complete(changes [][]byte, now int64) (n int, more [][]byte, err error) {
	at, reason := s.loads.findUnsignedCommit(changes)
	changes = changes[:at]
	if at == 0 {
		return 0, nil, reason
	}

	for {
		entry, err := s.options.Preview(changes, now)
		if err != nil {
			return 0, nil, err
		}

		// The preview may leave changes for a later entry. After a split, it has to be repeated without them.
		if entry.Split > 0 {
			changes = changes[:entry.Split]
			continue
		}
		changes = changes[:entry.Changes]

		more, err := s.signEntry(entry, len(changes) == 1, s.pacer.findStep(changes))
		switch {
		case err == nil:
			s.bogus.clearRefusals(entry)
			return len(changes), more, nil
		case len(changes) == 1:
			_ = s.bogus.alertIfBogus(err)
			if errors.Is(err, dnssec.ErrTooMany) {
				return 0, nil, s.loads.signLoadFirst(changes[0], entry)
			}
			return 0, nil, toRefusal(err)
		}
		changes = changes[:len(changes)/2] // halve until the change that fails is the only one
	}
}

// TooManySignatures is the beginning of the reason if a change is refused with
// record.CauseSignatures, for clients that receive only the text.
const TooManySignatures = "it would need too many signatures at once"

// toRefusal converts an error to a refusal for the client, if the change itself is the cause.
func toRefusal(err error) error {
	if errors.Is(err, dnssec.ErrTooMany) {
		return &record.Refusal{
			Cause: record.CauseSignatures,
			Reason: fmt.Sprintf("%s, more than %d; split the change, as `eider record add --split` does, "+
				"or replace the whole zone with `eider zone replace`",
				TooManySignatures, maxSignatures),
		}
	}
	if errors.Is(err, dnssec.ErrLongName) {
		return refusalf("%v", err)
	}
	if b, ok := errors.AsType[*bogusError](err); ok {
		return b.refusal()
	}
	return err
}

func refusalf(format string, a ...any) error {
	return &record.Refusal{Cause: record.CauseRule, Reason: fmt.Sprintf(format, a...)}
}

// signEntry returns the signing changes for all zones of an entry, and updates the statistics.
// single reports whether the entry has only one change. st is its step, or nil.
func (s *entrySigner) signEntry(entry *store.PreviewedEntry, single bool, st *step) (more [][]byte, err error) {
	start := time.Now()
	more, count, err := s.signZones(entry, single, st)
	if count > 0 && err == nil {
		s.counters.signatureCount.Add(uint64(count))
		s.counters.signingTime.Add(int64(time.Since(start)))
	}
	if st != nil && len(st.due) >= minBusyRRsets {
		s.pacer.timePerRRset.Store(int64(time.Since(start)) / int64(len(st.due)))
	}
	return more, err
}

// signZones returns the signing changes and the number of their signatures.
func (s *entrySigner) signZones(entry *store.PreviewedEntry, single bool, st *step) (more [][]byte, count int, err error) {
	if len(entry.Zones)+len(entry.Deleted) == 0 {
		return nil, 0, nil
	}

	now := s.clock.now().UnixNano()
	limit := maxGroupSignatures
	if single {
		limit = maxSignatures
	}

	if err := s.checkDeletions(entry.Deleted, now); err != nil {
		return nil, 0, err
	}

	for i := range entry.Zones {
		z := &entry.Zones[i]
		ops, err := s.signZone(z, now, limit-count, single, st)
		if err != nil {
			return nil, 0, fmt.Errorf("sign %v: %w", z.Apex, err)
		}

		_, workers := st.workFor(z.Apex)
		if err := s.validate(z, ops, now, workers); err != nil { //chaos:validate
			return nil, 0, err
		}

		count += countSignatures(ops)
		if more, err = appendChanges(more, z, ops); err != nil {
			return nil, 0, err
		}
	}
	return more, count, nil
}

func countSignatures(ops []record.Op) (n int) {
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind != record.OpSign:
		case op.Type == record.TypeView: // its first item identifies the RRset
			n += len(op.Data) - 1
		default:
			n += len(op.Data)
		}
	}
	return n
}

// opOverhead is an upper limit for the encoded size of an op without its data.
const opOverhead = 2*record.MaxName + 32

// appendChanges encodes ops as few changes as possible. Each requires the serial that it was made
// for. Sizes are estimates, with 32 bytes for the fixed fields of an op and 4 for the length of an item.
func appendChanges(to [][]byte, z *store.PreviewedZone, ops []record.Op) ([][]byte, error) {
	for len(ops) > 0 {
		n := 0
		size := 0
		for ; n < len(ops) && n < record.MaxOps; n++ {
			opSize := len(ops[n].Name) + len(ops[n].Zone) + 32
			for _, d := range ops[n].Data {
				opSize += len(d) + 4
			}
			size += opSize
			if n > 0 && size > record.MaxChange-opOverhead {
				break
			}
		}

		c := record.Change{
			By:  record.SignedBy,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial}},
			Ops: ops[:n],
		}
		encoded, err := c.AppendBinary(make([]byte, 0, size))
		if err != nil {
			return nil, fmt.Errorf("cannot encode the signatures of %v: %w", z.Apex, err)
		}
		to = append(to, encoded)
		ops = ops[n:]
	}
	return to, nil
}

// signZone returns the ops that complete the signatures of a zone and update its signing state.
func (s *entrySigner) signZone(z *store.PreviewedZone, now int64, limit int, single bool, st *step) (ops []record.Op, err error) {
	state, err := s.states.read(z.ZoneSetting(record.ZoneSigning), decodeSharedState)
	hasNoState := errors.Is(err, errNoKeys)
	if err != nil && !hasNoState {
		return nil, err
	}

	hasKeys := !hasNoState && !state.Imported // imported keys are not in use yet
	hadPolicy := z.Was != nil
	hasPolicy := z.Setting != nil
	hasOnlyOtherKeys := hasNoState && !hadPolicy && len(dnskeys(z, z.Apex)) > 0

	policy := Policy{Off: true}
	switch {
	case hasPolicy:
		if policy, err = s.policies.read(z.Setting, DecodePolicy); err != nil {
			return nil, err
		}
	case hasKeys && !state.isFinished():
		return nil, refusalf("%v is signed; disable signing with `%s`", z.Apex, suggest.Command("eider zone set %v dnssec=off", z.Apex))
	}

	if isStarting := !hasKeys && !policy.Off; isStarting {
		if err := s.clock.checkTime(time.Unix(0, now)); err != nil {
			return nil, err
		}
		return s.startSigning(z, policy, &state, now, limit, single)
	}

	if hasOnlyOtherKeys && hasPolicy {
		return nil, refusalf("cannot stop signing %v: the cluster does not sign it, and its DNSKEY records are those of another signer; "+
			"to serve it unsigned, remove its DS record from the parent zone, then load or transfer an unsigned version", z.Apex)
	}

	if isSignedElsewhere := state.Imported && hasSignedApex(z, z.Apex); isSignedElsewhere && !hadPolicy && !policy.Force {
		return nil, refusalf("the parent of %v may have a DS for its imported keys: run `%s` first, so that signing can end safely, "+
			"or use dnssec=off,force", z.Apex, suggest.Command("eider zone set %v dnssec=on", z.Apex))
	}

	needsNoKeys := !hasKeys || state.Ending || state.isFinished()
	if needsNoKeys {
		return unsignZone(z, &state, st, limit), nil
	}

	// This check must come second: publishesKeys panics for a zone without a state.
	if stopsAtOnce := policy.Off && (policy.Force || !state.publishesKeys()); stopsAtOnce {
		return unsignZone(z, &state, st, limit), nil
	}

	if err := s.clock.checkTime(time.Unix(0, now)); err != nil {
		return nil, err
	}

	if err := s.checkKeyTTLs(z, policy); err != nil {
		return nil, err
	}

	if wasOff := state.Roll.Want == 0; policy.Off != wasOff {
		state = s.switchSigning(z, policy, state, now)
		ops = append(ops, settingOp(z.Apex, record.ZoneSigning, state.encode()))
	}
	if restoresRequest := !hadPolicy && state.Roll.Ask != 0 && policy.Others == ""; restoresRequest {
		if ttl, ok := s.unsignedTTL(z.Apex, now/1e9); ok {
			state = state.afterUnsignedPeriod(now/1e9, ttl)
			ops = append(ops, settingOp(z.Apex, record.ZoneSigning, state.encode()))
		}
	}

	otherOps, err := s.updateOtherSigners(z, policy, &state, now)
	if err != nil {
		return nil, err
	}
	ops = append(ops, otherOps...)

	keys, err := s.keyring.decryptAll(z.Apex, &state, settingsAfter(z.ZoneSetting, ops))
	if err != nil && !hadPolicy { // the keys are part of this change
		return nil, unusableKeysError{err}
	}
	if err != nil {
		return nil, err
	}

	params := signingParams(z, z.Apex, policy, &state, &keys)
	var due []dnssec.Touched
	due, params.Workers = st.workFor(z.Apex)
	if len(due) > 0 {
		params.IsInvalid = st.invalid.contains
	}

	isLoad, isSignedLoad := s.loads.loadState(z.ID, &params)
	var signingOps []record.Op
	switch {
	case isLoad && !isSignedLoad:
		return nil, dnssec.ErrTooMany // Complete then reports the progress of the load
	case z.Whole && !isSignedLoad && state.publishesKeys(): // any RRset may lack signatures, as after a rollback
		signingOps, err = signWhole(params, z, now, limit)
		if errors.Is(err, dnssec.ErrTooMany) && single && s.mayRenewLater(z, now) {
			params.Late = true // keep the signatures that are due
			signingOps, err = signWhole(params, z, now, limit)
		}
	default:
		signingOps, err = signWithDigest(params, z, z.Touched, due, now, limit)
	}
	return append(ops, signingOps...), err
}

// switchSigning returns the state of a signed zone after its policy has changed between on and off.
func (s *entrySigner) switchSigning(z *store.PreviewedZone, policy Policy, state State, now int64) State {
	view := s.options.View()
	defer view.Close()

	cfg := pendingConfig(z.Apex, policy, state, z.ZoneSetting)
	if policy.Off {
		cfg.disableSigning(view, now/1e9)
	} else {
		cfg.state.resumeSigning()
	}
	return cfg.state
}

// checkKeyTTLs refuses to change only the TTL of the DNSKEY, CDS or CDNSKEY records, which signing would
// revert. With other signers, it is usual to add their records again with their TTL; that gets a warning.
func (s *entrySigner) checkKeyTTLs(z *store.PreviewedZone, policy Policy) error {
	if policy.Others != "" || z.Whole {
		return nil
	}

	for _, touched := range z.Touched {
		if touched.Type.IsKey() && bytes.Equal(touched.Key, z.Apex.Key()) && s.changesOnlyTTL(z, touched) {
			return refusalf("the cluster sets the TTL of the %v records of %v to that of the SOA record, but at most an hour; "+
				"to lower it: %s", touched.Type, z.Apex, suggest.Command("eider record ttl %v SOA TTL", z.Apex))
		}
	}
	return nil
}

// changesOnlyTTL reports whether an RRset keeps its records, and gets another TTL than keys have.
func (s *entrySigner) changesOnlyTTL(z *store.PreviewedZone, touched dnssec.Touched) bool {
	view := s.options.View()
	defer view.Close()

	served := view.Content(z.ID).Get(touched.Key, touched.Type)
	changed := z.Get(touched.Key, touched.Type)
	if served == nil || changed == nil {
		return false
	}
	hasOtherTTL := changed.TTL() != served.TTL() && changed.TTL() != dnskeyTTL(z, z.Apex)
	return hasOtherTTL && slices.EqualFunc(rdataOf(served), rdataOf(changed), bytes.Equal)
}

// mayRenewLater reports whether a zone may return with old signatures, which the leader then renews
// in steps. Expired ones must not replace a valid version: such a rollback is repeated as a load.
func (s *entrySigner) mayRenewLater(z *store.PreviewedZone, now int64) bool {
	if z.Was == nil {
		return true
	}
	view := s.options.View()
	defer view.Close()
	return scanZone(view, z.ID).expires.After(time.Unix(0, now))
}

// signWhole is like signWithDigest for z.Touched, and also repairs everything else that a pass over
// the zone finds.
func signWhole(params dnssec.Zone, z *store.PreviewedZone, now int64, limit int) ([]record.Op, error) {
	var due []dnssec.Touched
	pass := dnssec.Pass{Hidden: true}
	for done := false; !done; {
		var more []dnssec.Touched
		more, done = pass.Step(&params, z, now, limit-len(due)+1)
		due = append(due, more...)
		if len(due) > limit {
			return nil, dnssec.ErrTooMany
		}
	}
	return signWithDigest(params, z, z.Touched, due, now, limit)
}

// settingOp returns the op with which the signer sets a setting of a zone, or removes it if value
// is nil.
func settingOp(apex record.Name, n record.ZoneSetting, value []byte) record.Op {
	if value == nil {
		return record.DeleteZoneSettingOp(apex, n).WithFlags(record.OpSigner)
	}
	return record.SetZoneSettingOp(apex, n, value).WithFlags(record.OpSigner)
}

// Preview returns the refusal that the only change of an entry would receive, or nil if there is
// none. It proposes nothing. Problems of this node alone, such as a missing secret, are not
// refusals, since another node may be the leader.
func (s *entrySigner) Preview(entry *store.PreviewedEntry) *record.Refusal {
	_, _, err := s.signZones(entry, true, nil)
	if keys, ok := errors.AsType[unusableKeysError](err); ok && errors.Is(keys.cause, errUndecryptable) {
		return &record.Refusal{Cause: record.CauseKey, Reason: keys.cause.Error()}
	}
	refusal, _ := errors.AsType[*record.Refusal](toRefusal(err))
	return refusal
}

// InSandbox returns a Signer for the requests of users, such as Roll, that reads and changes a private
// copy of the state. It does no background work and must not be closed.
func (s *Signer) InSandbox(view func() *store.View, propose func(context.Context, []record.Change) ([]record.Result, error)) *Signer {
	o := s.environment.options
	o.View = view
	o.Propose = propose
	out := connect(s.environment.ctx, o)
	out.clocksCompared = s.clocksCompared
	out.markClocksCompared = s.markClocksCompared
	out.reading.Store(s.reading.Load())

	s.zoneScanner.mu.Lock()
	defer s.zoneScanner.mu.Unlock()
	out.zoneScans = maps.Clone(s.zoneScans)
	return out
}

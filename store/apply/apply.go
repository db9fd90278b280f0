package apply

import (
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/record"
)

// This file has the order of the steps. A batch consists of log entries, an entry of changes, and a
// change of preconditions and ops. There are three kinds of changes:
//
//   - An ordinary change is applied completely or not at all (applyAndCheck).
//   - In a change of independent ops, each op succeeds or fails alone (independent_ops.go).
//   - A signing change adds the signatures for the earlier changes of its entry, and gets no serial
//     of its own (signing.go).
//
// For example, an ordinary change replaces the only name server of a zone with two ops:
//
//  1. The first op removes the NS RRset. It does not check the zone, but notes checkApexNS in its
//     zoneState.
//  2. The second op adds the new record.
//  3. finish finds that the apex has a name server, and reduces the undo log to the net effect: one
//     modified RRset. It checks owners and guards against that.
//  4. finish gives the zone the next serial, and appends the net effect to its journal.
//
// If any step refuses the change, its writes are reverted (rollback.go). The first refusal becomes
// the result, which is part of the hash chain. The order of all checks is therefore fixed.

// run applies the entries after the log index applied, and returns the results of their changes. It
// fails if a change panics, or if an entry leaves a signed zone without signatures. The caller must
// then discard the state, and run the batch again.
func (b *batchState) run(batch []Entry, applied uint64) (results [][]record.Result, failure *failedRun) {
	defer func() {
		if r := recover(); r != nil {
			failure = &failedRun{
				at:         b.at,
				panicValue: fmt.Sprintf("the state machine cannot digest it: %v", r),
				stack:      debug.Stack(),
				expected:   b.generator.reproducesOldBug,
			}
		}
	}()
	b.generator.reproducesOldBug = false

	results = make([][]record.Result, len(batch))
	for i := range batch {
		e := &batch[i]

		// After a restart, Raft replays entries that the checkpoint already contains.
		if e.Index <= applied { //chaos:replayed
			continue
		}
		applied = e.Index

		b.startEntry(e)
		b.signed.startEntry(b.excluded.unsignable[i])

		results[i] = make([]record.Result, len(e.Changes))
		for j, encoded := range e.Changes {
			// To learn what it must sign, the leader first applies changes to a copy of the state
			// ([Machine.PreviewEntry]). That run stops once the signer has enough work for one entry.
			if b.signed.scope != nil && !b.signed.scope.startChange() {
				break
			}

			b.at = position{entry: i, change: j}
			results[i][j] = b.applyEncoded(encoded, b.excluded.panicked[b.at])
			b.changeCount++
			b.format = max(b.format, formatOf(encoded))
		}

		// The undo log covers only the last change, so the whole batch must run again.
		if unsigned := b.signed.unsignedZones(); unsigned != nil {
			return results, &failedRun{at: b.at, unsignable: unsigned}
		}
		b.chain.extend(e, results[i], b.level)
	}
	return results, nil
}

// startEntry adopts the index, time and feature level of an entry, and does what is due at its time.
func (b *batchState) startEntry(e *Entry) {
	b.index = e.Index
	b.time = e.Time
	b.settings.bindCluster(e.Cluster)
	b.level = max(b.level, e.Level)

	if b.level >= record.UndeleteLevel {
		b.format = max(b.format, formatAt(b.level))
		// Once per entry, not per batch: nodes divide the log into batches differently.
		b.retained.expire()
	}
}

// applyEncoded applies a change and returns its result. If the request ID is known, it returns the
// stored result. If the change has panicked in an earlier run, it is refused with that error.
func (b *batchState) applyEncoded(encoded []byte, earlierPanic error) record.Result {
	c, err := record.DecodeChange(encoded)
	if err != nil {
		return b.result(refuseError(record.CauseFormat, err))
	}

	if res, ok := b.results.find(&c); ok { //chaos:repeated
		return res
	}

	var res record.Result
	if earlierPanic != nil {
		res = b.result(refuse(record.ReasonInternal, earlierPanic))
	} else {
		firstDiff := b.counters.NextDiff
		watched := b.events.watchSettings(&c)

		res = b.applyChange(&c)

		watched = withOtherSettings(watched, b.ch.droppedRules)
		if len(watched) > 0 && res.Status == record.OK {
			b.events.record(&c, watched)
		}
		res.Change = b.journals.changeNumber(firstDiff)
	}

	// A change that only lacked signatures may be proposed again under the same ID.
	if res.Cause != record.CauseSigning {
		b.results.store(&c, &res)
	}
	return res
}

// applyChange applies a change of any kind, and returns its result.
func (b *batchState) applyChange(c *record.Change) record.Result {
	b.ch.start(c)
	if c.Independent {
		return b.applyIndependent(c)
	}

	// Without an earlier change of a signed zone, the ops of the signer are refused below.
	if len(b.signed.changed) > 0 && signsRRsets(c) {
		return b.applySigning(c)
	}

	if err := b.ch.readOptions(c); err != nil {
		return b.result(err)
	}

	countersBefore := b.counters
	if err := b.applyAndCheck(c); err != nil {
		b.rollback()
		b.counters = countersBefore

		// After the rollback, since the operator must also see the conflicts of refused changes.
		b.limited.storeConflicts(err)
		return b.result(err)
	}
	b.limited.storeConflicts(nil)

	for i := range c.Ops {
		b.delegations.warnAboutDS(&c.Ops[i])
	}
	b.delegations.warnAboutChildren(c.Ops)
	return b.changeResult()
}

// applyAndCheck runs the steps of an ordinary change that can refuse it. After an error, the caller
// must roll back.
func (b *batchState) applyAndCheck(c *record.Change) error {
	ch := &b.ch

	// The ops may end the signing of the last signed zone, which still needs a signing change.
	hadSignedZones := b.counters.Signed > 0

	// An unconfirmed change may be refused after finish. So may any change of an entry that runs again
	// because it left a zone without signatures. Only a savepoint can revert the writes of finish.
	var rootBefore *btree.Node
	if len(b.signed.unsignable) > 0 || ch.unconfirmed {
		rootBefore = b.savepoint()
	}

	ops, err := b.checkPreconditions(c)
	if err != nil {
		return err
	}
	if err := b.applyOps(ops); err != nil {
		return err
	}

	if err := b.grants.adaptRules(); err != nil {
		return err
	}
	if err := b.catalogs.addNewZones(); err != nil {
		return err
	}
	if err := b.catalogs.checkPublished(); err != nil {
		return err
	}

	if err := b.finish(); err != nil {
		return err
	}

	// The remaining steps need the effect on each zone, which finish has determined.
	if err := b.limited.checkApplied(); err != nil {
		return err
	}
	if ch.unconfirmed && ch.changed {
		if err := b.confirmations.require(c, rootBefore, c.ConfirmWithin()); err != nil {
			return err
		}
	}
	if hadSignedZones || b.signed.isActive() {
		return b.signed.recordChange()
	}
	return nil
}

// checkPreconditions evaluates the preconditions of a change, and returns the ops to apply.
func (b *batchState) checkPreconditions(c *record.Change) ([]record.Op, error) {
	at := slices.IndexFunc(c.Pre, func(p record.Precondition) bool { return p.Kind == record.PreInView })
	if at < 0 {
		return c.Ops, b.preconditions.check(c.Pre)
	}

	if err := b.preconditions.check(c.Pre[:at]); err != nil {
		return nil, err
	}
	return b.views.convertUpdate(&c.Pre[at], c.Pre[at+1:], c.Ops)
}

// applyOps applies the ops of a change in order, until one is refused.
func (b *batchState) applyOps(ops []record.Op) error {
	if b.ch.writer.Limited {
		if b.level < limitedWriterLevel {
			return b.releasedLimited.applyOps(ops)
		}
		return b.limited.applyOps(ops)
	}

	for i := range ops {
		if err := checkWriterPosition(ops, i); err != nil {
			return err
		}
		if err := b.applyOp(&ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// checkWriterPosition refuses an OpWriter at index i that precedes an ordinary op, since it would be
// ignored there.
func checkWriterPosition(ops []record.Op, i int) error {
	if ops[i].Kind == record.OpWriter && i+1 < len(ops) && !ops[i+1].Kind.Marker() {
		return refuse(record.ReasonBadMarker, record.OpWriter)
	}
	return nil
}

// opScope is the set of records that an op addresses.
type opScope uint8

const (
	servedOnly        opScope = iota
	servedAndDisabled         // record.OpAnnotated: the op enables the disabled records that it adds
)

// applyOp applies one op to the served records and, with record.OpAnnotated, to the disabled ones.
func (b *batchState) applyOp(op *record.Op) error {
	if b.beforeOp != nil {
		b.beforeOp(op)
	}
	if !op.Name.Valid() && op.Kind.NeedsName() {
		return refuse(record.ReasonOpWithoutOwner, op.Kind)
	}

	op, ok := b.automatic.withoutRetiredDS(op)
	if !ok {
		return nil
	}

	if !op.HasFlag(record.OpAnnotated) || !op.Kind.ChangesRecords() {
		return b.dispatchOp(op, servedOnly)
	}

	if !b.owners.removesOnlyDisabled(op) {
		plain := *op
		plain.Flags &^= record.OpAnnotated
		if err := b.dispatchOp(&plain, servedAndDisabled); err != nil {
			return err
		}
	}
	return b.owners.updateDisabled(op)
}

// dispatchOp passes an op to the component that applies it.
func (b *batchState) dispatchOp(op *record.Op, scope opScope) error {
	b.automatic.replaceAutomaticPTRs(op)

	switch op.Kind {
	case record.OpAdd, record.OpReplaceRRset:
		return b.owners.writeWithOwnership(op, scope)
	case record.OpRemove:
		return b.records.remove(op)
	case record.OpRemoveRRset:
		return b.records.removeRRset(op)
	case record.OpRemoveName:
		return b.records.removeName(op)
	case record.OpZoneCreate:
		return b.zones.create(op)
	case record.OpZoneEnsure:
		return b.zones.ensure(op)
	case record.OpZoneDelete:
		return b.zones.deleteZone(op)
	case record.OpLoadBegin:
		return b.loads.start(op)
	case record.OpLoadAdd:
		return b.loads.add(op)
	case record.OpLoadSets:
		return b.loads.addSets(op)
	case record.OpLoadKeep:
		return b.loads.copyGenerated(op)
	case record.OpLoadCommit:
		return b.loads.commit(op)
	case record.OpLoadAbort:
		return b.loads.abort(op)
	case record.OpSetting:
		return b.settings.setForCluster(op)
	case record.OpZoneSetting:
		return b.settings.setForZone(op)
	case record.OpZoneUndelete:
		return b.zones.undelete(op)
	case record.OpZoneReturn:
		return b.zones.returnToVersion(op)
	case record.OpAnnotate:
		return b.owners.setCommentsAndDisabled(op)
	case record.OpSign:
		return b.signatures.sign(op)
	case record.OpTouch:
		return b.zones.touch(op)
	case record.OpObserve:
		return b.observations.observe(op)
	case record.OpRemake:
		return b.generator.regenerate(op)
	case record.OpExpire:
		return b.owners.expireLeases(op)
	case record.OpAttributes:
		return b.owners.setAttributes(op)
	case record.OpContext:
		return b.contexts.store(op)
	case record.OpReencrypt:
		return b.ciphertexts.reencrypt(op)
	case record.OpOverride, record.OpConfirm, record.OpWriter, record.OpRestoring:
		return b.checkMarker(op)
	}
	return refuse(record.ReasonUnknownOp, op.Kind)
}

// checkMarker checks an op that only sets options of the change (Change.Marked).
func (b *batchState) checkMarker(op *record.Op) error {
	// OpConfirm has its deadline in the TTL field, and OpOverride may have a set of protections there.
	isPartialOverride := b.level >= record.PartialOverrideLevel && op.Kind == record.OpOverride && op.TTL < uint32(record.OverrideAll)
	hasValidTTL := (op.TTL != 0) == (op.Kind == record.OpConfirm) || isPartialOverride
	mayNameOwners := op.Kind == record.OpRestoring && b.level >= record.OwnershipIfNewLevel
	hasValidData := (len(op.Data) > 0) == (op.Kind == record.OpWriter) || mayNameOwners
	namesRRset := op.Zone != "" || op.Name != record.Root || op.Type != 0

	isValid := hasValidTTL && hasValidData && op.Flags == 0
	if namesRRset || !isValid {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	return nil
}

// changeResult returns the result of a change that was not refused.
func (b *batchState) changeResult() record.Result {
	ch := &b.ch
	res := record.Result{Status: record.OK, Index: b.index}
	if !ch.changed {
		res.Status = ch.statusWithoutEffect()
	}

	// A conflict of a limited writer replaces any other warning.
	res.Reason, res.Coded = b.reason(ch.warning)
	b.releasedLimited.reportConflicts(&res)
	b.limited.reportSkipped(&res)

	for i := range ch.zones {
		z := &ch.zones[i]
		if z.isLoad() || z.fate == zoneSuperseded {
			continue
		}

		// A change with an effect lists only the zones with a new version. A change without one
		// lists every zone that it has used.
		isListed := z.effect.newVersion || !ch.changed
		if isListed && len(res.Zones) < record.MaxResultZones {
			res.Zones = append(res.Zones, record.ZoneSerial{Zone: z.apex, Serial: z.serial})
		}
	}
	return res
}

// finish checks the change as a whole. Then it gives every changed zone a new serial and a diff.
func (b *batchState) finish() error {
	if err := b.checkZones(); err != nil {
		return err
	}
	if err := b.checkOwnersAndGuards(); err != nil {
		return err
	}

	b.writeVersions()
	return nil
}

// checkZones refuses a change that leaves a zone invalid. It also completes the writes of RRsets,
// and sets changeState.touched to their net effect.
func (b *batchState) checkZones() error {
	ch := &b.ch

	// The first three steps and the last one write RRsets, and must precede collectTouched.
	for i := range ch.zones {
		if z := &ch.zones[i]; z.isReplacedByLoad() {
			if err := b.generator.keepUnresolved(z, z.previous.id); err != nil {
				return err
			}
		}
		if err := b.automatic.keepGenerated(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.automatic.keepNodesTTL(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.zoneRules.checkApex(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.zoneRules.checkSecondary(&ch.zones[i]); err != nil {
			return err
		}
		b.automatic.removeRetiredDS(&ch.zones[i])
	}

	// From here on, only the net effect counts: an RRset that ops have removed and added again as
	// it was needs no permission of its owner, breaks no guard and causes no serial.
	ch.collectTouched()
	b.signatures.keepSignatures()

	for i := range ch.zones {
		z := &ch.zones[i]
		if err := b.views.checkAndAdapt(z, ch.touchedIn(z.id)); err != nil {
			return err
		}
		if err := b.zoneRules.checkExternalSigner(z); err != nil {
			return err
		}
		if err := b.zoneRules.checkValidated(z); err != nil {
			return err
		}
	}
	return nil
}

// checkOwnersAndGuards refuses a change whose net effect violates an owner or a guard. Call it after
// checkZones.
func (b *batchState) checkOwnersAndGuards() error {
	ch := &b.ch
	for i := 0; i < len(ch.zones); i++ {
		z := &ch.zones[i]
		if err := b.owners.checkOwners(z, ch.touched); err != nil {
			return err
		}

		// Guards read the leases, which are final only after checkOwners.
		if err := b.guards.check(z, ch.touched); err != nil {
			return err
		}
	}
	return nil
}

// writeVersions writes the serials and diffs of the changed zones. It also writes the progress of
// open loads, which upload a whole zone in several changes. Most of these writes bypass the undo log.
func (b *batchState) writeVersions() {
	ch := &b.ch
	for i := range ch.zones {
		z := &ch.zones[i]
		switch {
		case z.isGone():
		// The op that ended it has written everything.
		case z.isLoad():
			b.tree.Put(codec.AppendLoadKey(b.key[:0], z.loadID), z.loadInfo.Append(b.val[:0]))
		case z.isNew():
			b.diffs.finishNewContent(z)
		default:
			if !b.diffs.finishZone(z) {
				b.diffs.finishAttributes(z)
			}
			if z.pending.has(trimJournal) {
				b.journals.trim(z)
			}
		}
	}

	ch.warnIfIrreversible()
}

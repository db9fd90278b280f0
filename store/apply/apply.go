package apply

import (
	"fmt"
	"runtime/debug"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/record"
)

// run applies all changes until one panics or an entry leaves a signed zone without signatures.
func (b *batchState) run(batch []Entry, applied uint64) (out [][]record.Result, err *failedRun) {
	defer func() {
		if r := recover(); r != nil {
			err = &failedRun{
				at:         b.at,
				panicValue: fmt.Sprintf("the state machine cannot digest it: %v", r),
				stack:      debug.Stack(),
				expected:   b.generator.reproducesOldBug,
			}
		}
	}()
	b.generator.reproducesOldBug = false
	out = make([][]record.Result, len(batch))
	for i := range batch {
		e := &batch[i]
		// After a restart, Raft replays entries that the checkpoint already contains.
		if e.Index <= applied { //chaos:replayed
			continue
		}
		applied = e.Index
		b.index = e.Index
		b.time = e.Time
		b.settings.bindCluster(e.Cluster)
		b.level = max(b.level, e.Level)
		if b.level >= record.UndeleteLevel {
			b.format = max(b.format, formatAt(b.level))
			// Once per entry, not per batch: nodes divide the log into batches differently.
			b.retained.expire()
		}
		b.signed.startEntry(b.excluded.unsignable[i])
		out[i] = make([]record.Result, len(e.Changes))
		for j, encoded := range e.Changes {
			if b.signed.scope != nil && !b.signed.scope.startChange() {
				break
			}
			b.at = position{entry: i, change: j}
			out[i][j] = b.applyEncoded(encoded, b.excluded.panicked[b.at])
			b.changeCount++
			b.format = max(b.format, formatOf(encoded))
		}
		// The undo log covers only the last change, so the whole batch must run again.
		if unsigned := b.signed.unsignedZones(); unsigned != nil {
			return out, &failedRun{at: b.at, unsignable: unsigned}
		}
		b.chain.extend(e, out[i], b.level)
	}
	return out, nil
}

// applyEncoded applies a change and returns its result. If the request id is known, it returns the
// stored result.
func (b *batchState) applyEncoded(encoded []byte, panicked error) record.Result {
	c, err := record.DecodeChange(encoded)
	if err != nil {
		return b.result(refuseError(record.CauseFormat, err))
	}
	b.results.hasEquivalentIDs = c.By != ""
	if res, ok := b.results.find(c.ID); ok { //chaos:repeated
		return res
	}
	var res record.Result
	if panicked != nil {
		res = b.result(refuse(record.ReasonInternal, panicked))
	} else {
		firstDiff := b.counters.NextDiff
		watched := b.events.watchSettings(&c)
		res = b.applyChange(&c)
		if len(watched) > 0 && res.Status == record.OK {
			b.events.record(&c, watched)
		}
		res.Change = b.journals.changeNumber(firstDiff)
	}
	// A change that only lacked signatures may be proposed again under the same ID.
	if res.Cause != record.CauseSigning {
		b.results.store(c.ID, &res)
	}
	return res
}

// applyChange applies all of c, or nothing if an op is refused.
func (b *batchState) applyChange(c *record.Change) record.Result {
	ch := &b.ch
	ch.reset()
	before := b.counters
	ch.by = attributionOf(c)
	ch.independent = c.Each
	ch.irreversible = false
	ch.displaces = false
	if c.Each {
		return b.applyIndependent(c)
	}
	// Without an earlier change of a signed zone, the ops of the signer are refused below.
	if len(b.signed.changed) > 0 && signsRRsets(c) {
		return b.signingChange(c)
	}
	err := ch.readOptions(c)
	if err != nil {
		return b.result(err)
	}
	if len(b.signed.unsignable) > 0 || ch.unconfirmed {
		b.savepoint() // otherwise rollback could not revert the writes of finish
	}
	if err = b.preconditions.check(c.Pre); err == nil {
		err = b.applyOps(c.Ops)
	}
	if err == nil {
		err = b.catalogs.addNewZones()
	}
	if err == nil {
		err = b.catalogs.checkPublished()
	}
	if err == nil {
		err = b.finish()
	}
	if err == nil {
		// This and the next two steps need the net effect, so they can refuse a finished change.
		err = b.limited.checkApplied()
	}
	if err == nil && ch.unconfirmed && ch.changed {
		err = b.confirmations.require(c, b.undo.writes[0].root, c.ConfirmWithin())
	}
	if err == nil && (before.Signed > 0 || b.signed.isActive()) {
		err = b.signed.recordChange()
	}
	if err != nil {
		b.rollback()
		b.counters = before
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

// applyOps applies the ops of a change in order, until one is refused.
func (b *batchState) applyOps(ops []record.Op) (err error) {
	if b.ch.writer.Limited && b.level >= limitedWriterLevel {
		return b.limited.applyOps(ops)
	}
	for i := 0; i < len(ops) && err == nil; i++ {
		switch {
		case ops[i].Kind == record.OpWriter && i+1 < len(ops) && !ops[i+1].Kind.Marker(): // it would be ignored
			err = refuse(record.ReasonBadMarker, record.OpWriter)
		case b.ch.writer.Limited:
			err = b.releasedLimited.applyLimited(&ops[i])
		default:
			err = b.applyOp(&ops[i])
		}
	}
	if err != nil {
		return err
	}
	return b.releasedLimited.checkConflicts()
}

// applyOp applies one op.
func (b *batchState) applyOp(op *record.Op) error {
	if b.beforeOp != nil {
		b.beforeOp(op)
	}
	if !op.Owner.Valid() && op.Kind.NeedsOwner() {
		return refuse(record.ReasonOpWithoutOwner, op.Kind)
	}
	if op.Flags&record.OpNoted != 0 && op.Kind.ChangesRecords() {
		if b.owners.removesOnlyDisabled(op) {
			return b.owners.updateDisabled(op)
		}
		plain := *op
		plain.Flags &^= record.OpNoted
		b.ch.enablesDisabled = true
		err := b.applyOp(&plain)
		b.ch.enablesDisabled = false
		if err != nil {
			return err
		}
		return b.owners.updateDisabled(op)
	}
	b.automatic.replaceAutomaticPTRs(op)
	switch op.Kind {
	case record.OpAdd:
		return b.owners.writeWithOwnership(op, b.records.addRecords)
	case record.OpRemove:
		return b.records.remove(op)
	case record.OpRemoveRRset:
		return b.records.removeRRset(op)
	case record.OpRemoveName:
		return b.records.removeName(op)
	case record.OpReplaceRRset:
		return b.owners.writeWithOwnership(op, b.records.replaceRRset)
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
	case record.OpNote:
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
	case record.OpOverrule, record.OpConfirm, record.OpWriter, record.OpRestoring:
		return b.checkMarker(op)
	}
	return refuse(record.ReasonUnknownOp, op.Kind)
}

// checkMarker checks an op that only sets options of the change (Change.Marked).
func (b *batchState) checkMarker(op *record.Op) error {
	isPartialOverride := b.level >= record.PartialOverrideLevel && op.Kind == record.OpOverrule && op.TTL < uint32(record.OverrideAll)
	hasValidTTL := (op.TTL != 0) == (op.Kind == record.OpConfirm) || isPartialOverride
	hasValidData := (len(op.Data) > 0) == (op.Kind == record.OpWriter)
	if op.Zone != "" || op.Owner != record.Root || op.Type != 0 || op.Flags != 0 || !hasValidTTL || !hasValidData {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	return nil
}

// changeResult returns the result of a change that was not refused.
func (b *batchState) changeResult() record.Result {
	ch := &b.ch
	res := record.Result{Status: record.OK, Index: b.index}
	res.Reason, res.Coded = b.reason(ch.warning)
	b.releasedLimited.reportConflicts(&res)
	b.limited.reportSkipped(&res)
	if !ch.changed {
		res.Status = record.Unchanged
		if ch.absentTargets > 0 && ch.removed == 0 {
			res.Status = record.NotFound
		}
	}
	for i := range ch.zones {
		z := &ch.zones[i]
		// A change with an effect lists the zones with a new version, any other all that it has
		// used.
		if z.isLoad() || z.fate == zoneSuperseded || (ch.changed && !z.effect.newVersion) || len(res.Zones) == record.MaxResultZones {
			continue
		}
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: z.apex, Serial: z.serial})
	}
	return res
}

// finish checks the change as a whole. Then it gives every changed zone a new serial and a diff.
// After the checks, nothing can fail.
func (b *batchState) finish() error {
	ch := &b.ch
	// The order of the checks decides which reason a result has, so it is the same in all releases.
	// keepGenerated and keepNodesTTL write RRsets, and must precede collectTouched.
	for i := range ch.zones {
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
	for i := 0; i < len(ch.zones) && !ch.guardsChecked; i++ {
		z := &ch.zones[i]
		if err := b.owners.checkOwners(z, ch.touched); err != nil {
			return err
		}
		// Guards read the leases, which are final only after checkOwners.
		if err := b.guards.check(z, ch.touched); err != nil {
			return err
		}
	}
	// Most of the remaining writes bypass the undo log.
	for i := range ch.zones {
		z := &ch.zones[i]
		switch {
		case z.isGone():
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
	return nil
}

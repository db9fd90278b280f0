package apply

import (
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/eider-dns/eider/store/journal"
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
				expected:   b.reproducesOldBug,
			}
		}
	}()
	b.reproducesOldBug = false
	out = make([][]record.Result, len(batch))
	for i := range batch {
		e := &batch[i]
		if e.Index <= applied {
			continue
		}
		applied = e.Index
		b.index, b.time = e.Index, e.Time
		b.setCluster(e.Cluster)
		b.level = max(b.level, e.Level)
		if b.level >= record.Level4 {
			b.format = max(b.format, formatAt(b.level))
			b.expireRetained()
		}
		b.signedChanged, b.unsignable = b.signedChanged[:0], b.excluded.unsignable[i]
		out[i] = make([]record.Result, len(e.Changes))
		for j, encoded := range e.Changes {
			if b.signingScope != nil && !b.signingScope.startChange() {
				break
			}
			b.at = position{entry: i, change: j}
			out[i][j] = b.applyEncoded(encoded, b.excluded.panicked[b.at])
			b.changeCount++
			b.format = max(b.format, formatOf(encoded))
		}
		if unsigned := b.unsignedZones(); unsigned != nil {
			return out, &failedRun{at: b.at, unsignable: unsigned}
		}
		b.extendChain(e, out[i])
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
	b.hasEquivalentIDs = c.By != ""
	if res, ok := b.storedResult(c.ID); ok {
		return res
	}
	var res record.Result
	if panicked != nil {
		res = b.result(refuse(record.ReasonInternal, panicked))
	} else {
		firstDiff := b.counters.NextDiff
		res = b.applyRecorded(&c)
		res.Change = b.changeNumber(firstDiff)
	}
	if res.Cause != record.CauseSigning {
		b.storeResult(c.ID, &res)
	}
	return res
}

// applyChange applies all of c, or nothing if an op is refused.
func (b *batchState) applyChange(c *record.Change) record.Result {
	ch := &b.ch
	ch.reset()
	before := b.counters
	b.by, b.independent = attributionOf(c), c.Each
	if c.Each {
		return b.applyIndependent(c)
	}
	if len(b.signedChanged) > 0 && signsRRsets(c) {
		return b.signingChange(c)
	}
	var err error
	if ch.writer, err = c.Writer(); err != nil {
		return b.result(refuseError(record.CauseRule, err))
	}
	if ch.writer.ID != "" {
		b.by.setOwner(ch.writer.ID)
	}
	ch.maintenance, ch.preconditions = b.isMaintenance(c), c.Pre
	ch.ops, ch.restoring = c.Ops, c.Marked(record.OpRestoring)
	ch.overridden = c.Overrides()
	if ch.maintenance || ch.overridden != 0 && b.level < record.Level7 {
		ch.overridden = record.OverrideAll
	}
	within := c.ConfirmWithin()
	ch.unconfirmed = within > 0
	if ch.unconfirmed {
		b.by.setUnconfirmed(record.TrialID(c.ID))
	}
	if len(b.unsignable) > 0 || within > 0 {
		b.savepoint() // otherwise rollback could not revert the writes of finish
	}
	if err = b.checkPreconditions(c.Pre); err == nil {
		err = b.applyOps(c.Ops)
	}
	if err == nil {
		err = b.finish()
	}
	if err == nil {
		err = b.checkApplied()
	}
	if err == nil && within > 0 && ch.changed {
		err = b.requireConfirmation(c, ch.undo[0].root, within)
	}
	if err == nil && (before.Signed|b.counters.Signed > 0 || len(b.signedChanged)+len(b.unsignable) > 0) {
		err = b.recordSignedZones()
	}
	if err != nil {
		b.rollback()
		b.counters = before
		b.storeConflicts(err)
		return b.result(err)
	}
	b.storeConflicts(nil)
	for i := range c.Ops {
		b.warnAboutDS(&c.Ops[i])
	}
	b.warnAboutChildren(c.Ops)
	return b.changeResult()
}

// applyOps applies the ops of a change in order, until one is refused.
func (b *batchState) applyOps(ops []record.Op) (err error) {
	if b.ch.writer.Limited && b.level >= record.Level7 {
		return b.applyLimitedOps(ops)
	}
	for i := 0; i < len(ops) && err == nil; i++ {
		switch {
		case ops[i].Kind == record.OpWriter && i+1 < len(ops) && !ops[i+1].Kind.Marker(): // it would be ignored
			err = refuse(record.ReasonBadMarker, record.OpWriter)
		case b.ch.writer.Limited:
			err = b.applyLimited(&ops[i])
		default:
			err = b.applyOp(&ops[i])
		}
	}
	if err != nil {
		return err
	}
	return b.checkConflicts()
}

// applyOp applies one op.
func (b *batchState) applyOp(op *record.Op) error {
	if b.m.BeforeOp != nil {
		b.m.BeforeOp(op)
	}
	if !op.Owner.Valid() && op.Kind.NeedsOwner() {
		return refuse(record.ReasonOpWithoutOwner, op.Kind)
	}
	if op.Flags&record.OpNoted != 0 && op.Kind.ChangesRecords() {
		if b.removesOnlyDisabled(op) {
			return b.updateDisabled(op)
		}
		plain := *op
		plain.Flags &^= record.OpNoted
		b.ch.enablesDisabled = true
		err := b.applyOp(&plain)
		b.ch.enablesDisabled = false
		if err != nil {
			return err
		}
		return b.updateDisabled(op)
	}
	b.replaceAutomaticPTRs(op)
	switch op.Kind {
	case record.OpAdd:
		return b.writeWithOwnership(op, b.addRecords)
	case record.OpRemove:
		return b.remove(op)
	case record.OpRemoveRRset:
		return b.removeRRset(op)
	case record.OpRemoveName:
		return b.removeName(op)
	case record.OpReplaceRRset:
		return b.writeWithOwnership(op, b.replaceRRset)
	case record.OpZoneCreate:
		return b.zoneCreate(op)
	case record.OpZoneEnsure:
		return b.zoneEnsure(op)
	case record.OpZoneDelete:
		return b.zoneDelete(op)
	case record.OpLoadBegin:
		return b.loadBegin(op)
	case record.OpLoadAdd:
		return b.loadAdd(op)
	case record.OpLoadSets:
		return b.loadSets(op)
	case record.OpLoadCommit:
		return b.loadCommit(op)
	case record.OpLoadAbort:
		return b.loadAbort(op)
	case record.OpSetting:
		return b.setting(op)
	case record.OpZoneSetting:
		return b.zoneSetting(op)
	case record.OpZoneUndelete:
		return b.zoneUndelete(op)
	case record.OpZoneReturn:
		return b.zoneRollback(op)
	case record.OpNote:
		return b.setCommentsAndDisabled(op)
	case record.OpSign:
		return b.sign(op)
	case record.OpTouch:
		return b.touch(op)
	case record.OpObserve:
		return b.observe(op)
	case record.OpRemake:
		return b.regenerate(op)
	case record.OpExpire:
		return b.expireLeases(op)
	case record.OpAttributes:
		return b.setAttributes(op)
	case record.OpContext:
		return b.storeContext(op)
	case record.OpOverrule, record.OpConfirm, record.OpWriter, record.OpRestoring:
		return b.checkMarker(op)
	}
	return refuse(record.ReasonUnknownOp, op.Kind)
}

// checkMarker checks an op that only sets options of the change (Change.Marked).
func (b *batchState) checkMarker(op *record.Op) error {
	isPartialOverride := b.level >= record.Level7 && op.Kind == record.OpOverrule && op.TTL < uint32(record.OverrideAll)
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
	b.reportConflicts(&res)
	b.reportSkipped(&res)
	if !ch.changed {
		res.Status = record.Unchanged
		if ch.absentTargets > 0 && ch.removed == 0 {
			res.Status = record.NotFound
		}
	}
	for i := range ch.zones {
		z := &ch.zones[i]
		if z.isLoad() || z.fate == zoneSuperseded || ch.changed && !z.effect.newVersion || len(res.Zones) == record.MaxResultZones {
			continue
		}
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: z.apex, Serial: z.serial})
	}
	return res
}

// applyRecorded applies a change, and adds an event to the history for each setting that it alters.
func (b *batchState) applyRecorded(c *record.Change) record.Result {
	watched := b.watchSettings(c)
	res := b.applyChange(c)
	if len(watched) == 0 || res.Status != record.OK {
		return res
	}
	isFromCatalog := slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind == record.OpZoneSetting && op.Type == record.ZoneOrigin && len(op.Data) > 0
	})
	for _, w := range watched {
		isFounding := w.form == &membersForm && w.before == nil
		if isFounding || isFromCatalog && w.form == &zoneForm {
			continue
		}
		e := journal.Event{
			Index: b.index, Time: b.time, Zone: w.op.Owner, Setting: w.op.Type,
			Attribution: record.Attribution{Author: c.By, Reason: c.Reason},
		}
		w.form.setValues(&e, w.before, b.watchedValue(w.op))
		if e.Before != e.After || e.NewSecret {
			b.addEvent(w.form.class, &e)
		}
	}
	return res
}

package apply

import (
	"cmp"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// Input lines that arrive together become one change with record.Change.Independent. Each op has the
// outcome that it would have as a change of its own, but the ops share a serial and a diff, which
// are most of the cost of a change.
//
// A part is a run of ops that share one diff. Most changes have one part; diffIsFull ends it early.
// Each op is checked when it is applied, and reverted alone if it is refused. If finishing a part
// fails nevertheless, the whole change is refused.

// independentDiffDivisor limits a diff of independent ops to this fraction of the zone's journal,
// unless a single op needs more. Otherwise one change could push older diffs out of the journal.
const independentDiffDivisor = 32

// partSize decides when a part of a change with independent ops ends.
type partSize struct {
	zones        int // number of zones that maxDiffBytes takes into account
	maxDiffBytes int // approximate size limit of the diff in bytes
	writtenBytes int // approximate size of the writes of the part
}

// applyIndependent applies the ops of a change independently of each other. They share a serial and
// a diff, or a few of them if they write much.
func (b *batchState) applyIndependent(c *record.Change) record.Result {
	if err := b.preconditions.check(c.Pre); err != nil {
		return b.result(err)
	}

	if len(c.Ops) > 0 && c.Ops[0].Kind == record.OpZoneImport {
		return b.importZones(c)
	}

	// finishPart empties the undo log, so only the root can revert all parts if a later one fails.
	start := b.saveChangeStart()
	res, err := b.applyParts(c.Ops)
	if err != nil {
		b.rollbackTo(&start)
		return b.result(err)
	}
	return res
}

// applyParts applies independent ops. An error refuses all of them, and the caller must roll back.
func (b *batchState) applyParts(ops []record.Op) (record.Result, error) {
	b.changeCount += len(ops) // write a checkpoint as early as after that many separate changes
	if len(ops) > record.MaxIndependentOps {
		return record.Result{}, refuse(record.ReasonBadIndependentOps)
	}

	res := record.Result{Status: record.Unchanged, Index: b.index}
	var size partSize
	for i := range ops {
		op := &ops[i]
		b.at.op = i + 1 // a panic excludes only this op
		res.AddOutcome(i, b.applyIndependentOp(op))
		b.at.op = 0

		if b.diffIsFull(&size, op) || i == len(ops)-1 {
			if err := b.finishPart(&res); err != nil {
				return record.Result{}, err
			}
			size = partSize{}
		}
	}
	return res, nil
}

// applyIndependentOp applies an op, or reverts it, and returns the same result as for a change with
// only this op.
func (b *batchState) applyIndependentOp(op *record.Op) record.OpOutcome {
	ch := &b.ch
	b.undo.startOp()
	ch.removed = 0
	ch.absentTargets = 0
	ch.warning = nil
	ch.replacedType = 0

	if err := b.applyAndCheckOp(op); err != nil {
		b.revertOp()
		for i := range ch.zones {
			z := &ch.zones[i]
			z.endOp()
			z.known = knownFacts{} // they may depend on reverted writes
		}
		return b.refusedOutcome(err)
	}

	b.delegations.warnAboutDS(op)
	outcome := record.OpOutcome{Status: record.OK}
	outcome.Reason, outcome.Coded = b.reason(ch.warning)
	if !b.changesRRsets(b.undo.current()) {
		outcome.Status = ch.statusWithoutEffect()
	}
	return outcome
}

// refusedOutcome is entryInfo.result for one independent op.
func (b *batchState) refusedOutcome(err error) record.OpOutcome {
	res := b.result(err)
	return record.OpOutcome{Status: res.Status, Cause: res.Cause, Reason: res.Reason, Coded: res.Coded}
}

// applyAndCheckOp is applyAndCheck for one independent op.
func (b *batchState) applyAndCheckOp(op *record.Op) error {
	if err := b.checkIndependentOp(op); err != nil {
		return err
	}
	if err := b.applyOp(op); err != nil {
		return err
	}

	for i := 0; i < len(b.ch.zones); i++ {
		z := &b.ch.zones[i]
		if err := b.checkZoneAfterOp(z); err != nil {
			return err
		}
		z.endOp()
	}
	return nil
}

// checkZoneAfterOp runs checks of finish on the writes of one independent op. At the end of the part,
// they could only refuse all ops together.
func (b *batchState) checkZoneAfterOp(z *zoneState) error {
	if err := b.zoneRules.checkApex(z); err != nil {
		return err
	}
	if err := b.zoneRules.checkSecondary(z); err != nil {
		return err
	}
	if err := b.automatic.keepNodesTTL(z); err != nil {
		return err
	}

	if !z.writes.has(clientRecords) {
		return nil // the op has not written to this zone
	}

	// An independent op cannot replace the SOA record, so it never brings a signed serial.
	if b.zoneRules.needsSignedSerial(z) && b.changesRRsets(writesOf(z, b.undo.current())) {
		return refuse(record.ReasonSignedElsewhere, z.apex)
	}
	if err := b.owners.checkOwners(z, b.undo.current()); err != nil {
		return err
	}
	if err := b.guards.check(z, b.undo.current()); err != nil {
		return err
	}

	if b.level < checkedViewsLevel || b.sources == noSources {
		return nil
	}
	return b.views.checkAndAdapt(z, writesOf(z, b.undo.current()))
}

// checkIndependentOp refuses ops that are not independent, and ops that panicked in a previous run.
func (b *batchState) checkIndependentOp(op *record.Op) error {
	if panicked, bad := b.excluded.panicked[b.at]; bad {
		return refuse(record.ReasonInternal, panicked)
	}
	if !op.Kind.ChangesRecords() || op.HasFlag(record.OpSigner|record.OpTransferred|record.OpAnnotated) || op.Type == record.TypeSOA {
		return refuse(record.ReasonNotIndependent, op.Kind, op.Name)
	}
	return nil
}

// changesRRsets reports whether the writes changed any RRset or its attributes.
func (b *batchState) changesRRsets(undos []undoEntry) bool {
	for i := range undos {
		u := &undos[i]
		if u.key[0] == keyformat.Ownership || u.key[0] == keyformat.Annotation {
			return true
		}

		if !keyformat.HoldsSet(u.key[0]) {
			continue
		}

		// The only write has created the RRset, so no lookup is needed.
		if !u.had && len(undos) == 1 {
			return true
		}
		if val, has := b.tree.Get(u.key); has != u.had || (has && !record.Set(val).EqualFold(u.old)) {
			return true
		}
	}
	return false
}

// diffIsFull adds the size of the writes of an op and reports whether the diff should end with it.
func (b *batchState) diffIsFull(size *partSize, op *record.Op) bool {
	// The smallest journal among the zones of the part sets the limit.
	if size.zones == 0 {
		size.maxDiffBytes = MaxZoneJournal / independentDiffDivisor
	}
	for ; size.zones < len(b.ch.zones); size.zones++ {
		bounds := b.journals.bounds(b.ch.zones[size.zones].apexKey)
		size.maxDiffBytes = min(size.maxDiffBytes, int(bounds.Bytes)/independentDiffDivisor)
	}

	// Previous values count twice: after a change of the TTL, a diff has their records as removed and
	// as added.
	for _, u := range b.undo.current() {
		size.writtenBytes += len(u.key) + 2*len(u.old)
	}
	for _, d := range op.Data {
		size.writtenBytes += len(d)
	}
	return size.writtenBytes >= size.maxDiffBytes
}

// finishPart gives the changed zones new serials and diffs, and adds them to the result.
func (b *batchState) finishPart(res *record.Result) error {
	ch := &b.ch
	b.undo.endOps()
	ch.warning = nil

	// This is finish without the owners and guards, which checkZoneAfterOp has checked.
	if err := b.checkZones(); err != nil {
		return err
	}
	b.writeVersions()

	if b.signed.isActive() {
		if err := b.signed.recordChange(); err != nil {
			return err
		}
	}

	if ch.changed {
		res.Status = record.OK
	}

	if ch.warning != nil {
		res.Reason, res.Coded = b.reason(ch.warning)
	}

	for i := range ch.zones {
		listZone(res, record.ZoneSerial{Zone: ch.zones[i].apex, Serial: ch.zones[i].serial})
	}
	ch.reset()
	return nil
}

// listZone adds a zone to a result, or updates its serial.
func listZone(res *record.Result, z record.ZoneSerial) {
	for i := range res.Zones {
		if res.Zones[i].Zone == z.Zone {
			res.Zones[i] = z
			return
		}
	}
	if len(res.Zones) < record.MaxResultZones {
		res.Zones = append(res.Zones, z)
	}
}

// importZones applies a change whose ops are OpZoneImport.
func (b *batchState) importZones(c *record.Change) record.Result {
	res := record.Result{Status: record.Unchanged, Index: b.index}
	filter := b.catalogs.newFilter()

	for i := range c.Ops {
		op := &c.Ops[i]
		b.at.op = i + 1 // a panic excludes only this op
		err := b.applyImport(op)
		b.at.op = 0
		if err != nil {
			res.AddOutcome(i, b.refusedOutcome(err))
			continue
		}

		res.Status = record.OK
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: op.Name, Serial: b.loads.importing.serial})
		if filter.Catalog != "" {
			res.AddOutcome(i, b.offerImported(filter, op.Name))
		}
	}

	// Imports are complete and bypass the undo log. Only the catalog may still need a serial.
	if filter.Catalog == "" || len(b.undo.writes) == 0 {
		return res
	}
	if err := b.finish(); err != nil {
		b.rollback() // only the writes for the catalog: the zones stay
		res.Reason, res.Coded = b.reason(err)
		return res
	}

	if catalog := b.catalogs.produced(filter.Catalog); catalog != nil && catalog.effect.newVersion {
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: catalog.apex, Serial: catalog.serial})
	}
	return res
}

// offerImported offers a zone of importZones to the catalog of all zones, and returns its outcome.
func (b *batchState) offerImported(filter record.FeedFilter, apex record.Name) record.OpOutcome {
	zone, _ := codec.ReadZone(b.tree.Root, apex.Key())
	err := b.catalogs.offer(filter, apex, zone.ID)

	out := record.OpOutcome{Status: record.OK}
	out.Reason, out.Coded = b.reason(cmp.Or(err, b.ch.warning))
	b.ch.warning = nil
	return out
}

// applyImport is applyOp for an op of importZones.
func (b *batchState) applyImport(op *record.Op) error {
	if panicked, bad := b.excluded.panicked[b.at]; bad {
		return refuse(record.ReasonInternal, panicked)
	}
	if b.beforeOp != nil {
		b.beforeOp(op)
	}
	return b.loads.importZone(op)
}

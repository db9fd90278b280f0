package apply

import (
	"cmp"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// independentDiffDivisor limits a diff of independent ops to this fraction of the zone's journal,
// unless a single op needs more. Otherwise one change could push older diffs out of the journal.
const independentDiffDivisor = 32

// independentOps is the state of a change with record.Change.Each.
type independentOps struct {
	res          record.Result
	zones        int // number of zones that maxDiffBytes takes into account
	maxDiffBytes int // approximate size limit of the next diff in bytes
	writtenBytes int // approximate size of the writes since the last diff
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
	start := undo{root: b.tree.Freeze(), entries: b.tree.Entries}
	counters := b.counters
	moved := slices.Clone(b.signed.changed)
	e := independentOps{res: record.Result{Status: record.Unchanged, Index: b.index}}
	var err error
	if len(c.Ops) > record.MaxEach {
		err = refuse(record.ReasonBadEach)
	}
	b.changeCount += len(c.Ops) // write a checkpoint as early as after that many separate changes
	for i := 0; i < len(c.Ops) && err == nil; i++ {
		op := &c.Ops[i]
		b.at.op = i + 1
		e.res.AddOutcome(i, b.applyIndependentOp(op))
		b.at.op = 0
		if b.diffIsFull(&e, op) || i == len(c.Ops)-1 {
			err = b.finishPart(&e.res)
			e.writtenBytes = 0
			e.zones = 0
		}
	}
	if err != nil {
		b.revertWrites([]undo{start})
		b.settingsVersion.All++ // cached settings may be those of reverted writes
		b.counters = counters
		b.signed.changed = append(b.signed.changed[:0], moved...)
		return b.result(err)
	}
	return e.res
}

// applyIndependentOp applies an op, or reverts it, and returns the same result as for a change with
// only this op.
func (b *batchState) applyIndependentOp(op *record.Op) record.OpOutcome {
	ch := &b.ch
	b.undo.startOp()
	ch.removed = 0
	ch.absentTargets = 0
	ch.warning = nil
	ch.guardsChecked = true
	ch.replacedType = 0
	err := b.checkIndependentOp(op)
	if err == nil {
		err = b.applyOp(op)
	}
	// These checks belong to finish, where they could only refuse all ops together.
	for i := 0; i < len(ch.zones) && err == nil; i++ {
		z := &ch.zones[i]
		if err = b.zoneRules.checkApex(z); err == nil {
			err = b.zoneRules.checkSecondary(z)
		}
		if err == nil {
			err = b.automatic.keepNodesTTL(z)
		}
		if err == nil && z.writes.has(clientRecords) {
			err = b.owners.checkOwners(z, b.undo.current())
		}
		if err == nil && z.writes.has(clientRecords) {
			err = b.guards.check(z, b.undo.current())
		}
		if err == nil && z.writes.has(clientRecords) && b.level >= checkedViewsLevel && b.sources != noSources {
			// In finish, one invalid op would refuse all others.
			err = b.views.checkAndAdapt(z, writesOf(z, b.undo.current()))
		}
		if err == nil {
			z.endOp()
		}
	}
	if err != nil {
		b.revertOp()
		for i := range ch.zones { // results of checks may depend on reverted writes
			z := &ch.zones[i]
			z.endOp()
			z.known = knownFacts{}
		}
		res := b.result(err)
		return record.OpOutcome{Status: res.Status, Cause: res.Cause, Reason: res.Reason, Coded: res.Coded}
	}
	b.delegations.warnAboutDS(op)
	end := record.OpOutcome{Status: record.OK}
	end.Reason, end.Coded = b.reason(ch.warning)
	if !b.changesRRsets(b.undo.current()) {
		end.Status = record.Unchanged
		if ch.absentTargets > 0 && ch.removed == 0 {
			end.Status = record.NotFound
		}
	}
	return end
}

// checkIndependentOp refuses ops that are not independent, and ops that panicked in a previous run.
func (b *batchState) checkIndependentOp(op *record.Op) error {
	if panicked, bad := b.excluded.panicked[b.at]; bad {
		return refuse(record.ReasonInternal, panicked)
	}
	if !op.Kind.ChangesRecords() || op.Flags&(record.OpSigner|record.OpPulled|record.OpNoted) != 0 || op.Type == record.TypeSOA {
		return refuse(record.ReasonNotIndependent, op.Kind, op.Owner)
	}
	return nil
}

// changesRRsets reports whether the writes changed any RRset or its ownerships.
func (b *batchState) changesRRsets(undos []undo) bool {
	for i := range undos {
		u := &undos[i]
		if u.key[0] == layout.Claim || u.key[0] == layout.Note {
			return true
		}
		if !layout.HoldsSet(u.key[0]) {
			continue
		}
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
func (b *batchState) diffIsFull(e *independentOps, op *record.Op) bool {
	ch := &b.ch
	if e.zones == 0 {
		e.maxDiffBytes = MaxZoneJournal / independentDiffDivisor
	}
	for ; e.zones < len(ch.zones); e.zones++ {
		e.maxDiffBytes = min(e.maxDiffBytes, int(b.journals.bounds(ch.zones[e.zones].apexKey).Bytes)/independentDiffDivisor)
	}
	for _, u := range b.undo.current() {
		e.writtenBytes += len(u.key) + 2*len(u.old)
	}
	for _, d := range op.Data {
		e.writtenBytes += len(d)
	}
	return e.writtenBytes >= e.maxDiffBytes
}

// finishPart gives the changed zones new serials and diffs, and adds them to the result.
func (b *batchState) finishPart(res *record.Result) error {
	ch := &b.ch
	b.undo.opStart = 0
	ch.warning = nil
	if err := b.finish(); err != nil {
		return err
	}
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
	res, filter := record.Result{Status: record.Unchanged, Index: b.index}, b.catalogs.newFilter()
	for i := range c.Ops {
		op := &c.Ops[i]
		b.at.op = i + 1
		err := b.applyImport(op)
		b.at.op = 0
		if err != nil {
			refused := b.result(err)
			res.AddOutcome(i, record.OpOutcome{Status: refused.Status, Cause: refused.Cause, Reason: refused.Reason, Coded: refused.Coded})
			continue
		}
		res.Status = record.OK
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: op.Owner, Serial: b.loads.importing.serial})
		if filter.Catalog != "" {
			res.AddOutcome(i, b.offerImported(filter, op.Owner))
		}
	}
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

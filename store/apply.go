package store

import (
	"fmt"
	"runtime/debug"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// Apply applies the changes of a batch of entries, in order, and publishes one View of the result.
// It returns a result for every change of every entry, and nil for an entry at or before Applied,
// which it skips.
//
// The result depends only on the entries and the state. Apply refuses invalid changes and never
// panics on an entry: a change that makes the code panic is refused. Call it from one goroutine,
// after Load.
func (s *Store) Apply(batch []Entry) [][]record.Result {
	s.mu.Lock()
	applied, loaded := s.applied.Index, s.loaded
	s.mu.Unlock()
	if !loaded {
		panic("store: Apply called before Load returned")
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	var without exclusions
	for {
		b := s.scratch.reset(s, without)
		root, entries := s.tree.Root, s.tree.Entries
		out, err := b.run(batch, applied)
		if err == nil {
			b.commit(batch)
			return out
		}
		// A change panicked, possibly while writing the tree, or a zone lacks signatures: start
		// again from the previous root, without that change.
		s.tree.Back(root, entries)
		s.tree.written.Reset()
		s.requests.revert()
		without.add(err)
		s.reportPanic(err)
	}
}

// reportPanic counts and reports a change that panicked.
func (s *Store) reportPanic(f *failedRun) {
	if f.unsignable != nil || f.expected {
		return
	}
	s.panics.Add(1)
	if s.o.Panicked != nil {
		s.o.Panicked(f.panicValue, f.stack)
	}
}

// Panics returns the number of changes since Open that were refused because the code panicked. Any
// goroutine may call it.
func (s *Store) Panics() uint64 { return s.panics.Load() }

// reset prepares b for a new batch and keeps its buffers.
func (b *batchState) reset(s *Store, without exclusions) *batchState {
	b.s, b.tree, b.counters, b.excluded, b.decided, b.zoneSettings.valid, b.sources = s, &s.tree, s.counters, without, 0, false, sourcesUnknown
	b.chain, b.format, b.level = s.applied.Chain, s.applied.Format, s.applied.Level // only this goroutine changes them
	return b
}

// run applies all changes until one panics or an entry leaves a signed zone without signatures.
func (b *batchState) run(batch []Entry, applied uint64) (out [][]record.Result, err *failedRun) {
	defer func() {
		if r := recover(); r != nil {
			err = &failedRun{at: b.at, panicValue: fmt.Sprintf("the state machine cannot digest it: %v", r), stack: debug.Stack(), expected: b.asReleased}
		}
	}()
	b.asReleased = false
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
		if b.level >= level4 {
			b.format = max(b.format, formatAt(b.level))
			b.expire()
		}
		b.moved, b.unsignable = b.moved[:0], b.excluded.unsignable[i]
		out[i] = make([]record.Result, len(e.Changes))
		for j, encoded := range e.Changes {
			if b.signingScope != nil && !b.signingScope.startChange() {
				break
			}
			b.at = position{entry: i, change: j}
			out[i][j] = b.applyEncoded(encoded, b.excluded.panicked[b.at])
			b.decided++
			b.format = max(b.format, formatOf(encoded))
		}
		if unsigned := b.unsignedZones(); unsigned != nil {
			return out, &failedRun{at: b.at, unsignable: unsigned}
		}
		b.extendChain(e, out[i])
	}
	return out, nil
}

// commit publishes the state after the batch.
func (b *batchState) commit(batch []Entry) {
	s := b.s
	if b.counters != s.counters {
		b.tree.Put(countersKey, b.counters.append(b.val[:0]))
		s.counters = b.counters
	}
	s.requests.commit()
	s.indexer.Update(s.tree.Freeze(), &s.tree.written)
	b.ch.reset() // it may hold an old root with deleted zones
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range batch {
		if batch[i].Index > s.applied.Index {
			s.applied.Index, s.applied.Term = batch[i].Index, batch[i].Term
		}
	}
	s.applied.Chain, s.applied.Format, s.applied.Level = b.chain, b.format, b.level
	s.changes += b.decided
	s.publish(s.applied.Index, s.view.Load())
}

// applyEncoded applies a change and returns its result. If the request id is known, it returns the
// stored result.
func (b *batchState) applyEncoded(encoded []byte, panicked error) record.Result {
	c, err := record.DecodeChange(encoded)
	if err != nil {
		return b.result(refuseError(record.CauseFormat, err))
	}
	b.senders = c.By != ""
	if res, ok := b.storedResult(c.ID); ok {
		return res
	}
	var res record.Result
	if panicked != nil {
		res = b.result(refuse(record.ReasonInternal, panicked))
	} else {
		res = b.applyChange(&c)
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
	b.by = c.By
	if c.Each {
		return b.applyIndependent(c)
	}
	if len(b.moved) > 0 && signsRRsets(c) {
		return b.signingChange(c)
	}
	ch.failover = b.isFailover(c)
	ch.guardsOverridden = ch.failover || c.Marked(record.OpOverrule)
	within := c.ConfirmWithin()
	if ch.unconfirmed = within > 0; ch.unconfirmed {
		b.by = record.TrialBy(c.By, record.TrialID(c.ID))
	}
	if len(b.unsignable) > 0 || within > 0 {
		b.savepoint() // otherwise rollback could not revert the writes of finish
	}
	err := b.checkPreconditions(c.Pre)
	for i := 0; i < len(c.Ops) && err == nil; i++ {
		err = b.applyOp(&c.Ops[i])
	}
	if err == nil {
		err = b.finish()
	}
	if err == nil && within > 0 && ch.changed {
		err = b.requireConfirmation(c, ch.undo[0].root, within)
	}
	if err == nil && (before.signed|b.counters.signed > 0 || len(b.moved)+len(b.unsignable) > 0) {
		err = b.recordMovedZones()
	}
	if err != nil {
		b.rollback()
		b.counters = before
		return b.result(err)
	}
	for i := range c.Ops {
		b.warnAboutDS(&c.Ops[i])
	}
	return b.changeResult()
}

// applyOp applies one op.
func (b *batchState) applyOp(op *record.Op) error {
	if testPanic != nil {
		testPanic(op)
	}
	if !op.Owner.Valid() && (op.Kind < record.OpLoadAdd || op.Kind >= record.OpZoneSetting) {
		return refuse(record.ReasonOpWithoutOwner, op.Kind)
	}
	if op.Flags&record.OpNoted != 0 && op.Kind <= record.OpReplaceRRset {
		plain := *op
		plain.Flags &^= record.OpNoted
		if err := b.applyOp(&plain); err != nil {
			return err
		}
		return b.updateNote(op)
	}
	switch op.Kind {
	case record.OpAdd:
		return b.addRecords(op)
	case record.OpRemove:
		return b.remove(op)
	case record.OpRemoveRRset:
		return b.removeRRset(op)
	case record.OpRemoveName:
		return b.removeName(op)
	case record.OpReplaceRRset:
		return b.replaceRRset(op)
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
		return b.setNote(op)
	case record.OpSign:
		return b.sign(op)
	case record.OpTouch:
		return b.touch(op)
	case record.OpObserve:
		return b.observe(op)
	case record.OpRemake:
		return b.regenerate(op)
	case record.OpOverrule, record.OpConfirm:
		return b.checkMarker(op)
	}
	return refuse(record.ReasonUnknownOp, op.Kind)
}

// checkMarker checks an op that only sets options of the change (Change.Marked).
func (b *batchState) checkMarker(op *record.Op) error {
	if op.Zone != "" || op.Owner != record.Root || op.Type != 0 || (op.TTL != 0) != (op.Kind == record.OpConfirm) || op.Flags != 0 || len(op.Data) > 0 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	return nil
}

// changeResult returns the result of a change that was not refused.
func (b *batchState) changeResult() record.Result {
	ch := &b.ch
	res := record.Result{Status: record.OK, Index: b.index}
	res.Reason, res.Coded = b.reason(ch.warning)
	if !ch.changed {
		res.Status = record.Unchanged
		if ch.absentTargets > 0 && ch.removed == 0 {
			res.Status = record.NotFound
		}
	}
	for i := range ch.zones {
		z := &ch.zones[i]
		if z.isLoad || z.hidden || ch.changed && !z.changed || len(res.Zones) == record.MaxResultZones {
			continue
		}
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: z.apex, Serial: z.serial})
	}
	return res
}

// storedResult returns the stored result of a request id.
func (b *batchState) storedResult(id record.RequestID) (record.Result, bool) {
	if id == (record.RequestID{}) {
		return record.Result{}, false
	}
	seq, ok := b.s.requests.find(id)
	if !ok {
		if id, _ = b.equivalentIDs(id); id != (record.RequestID{}) {
			seq, ok = b.s.requests.find(id)
		}
		if !ok {
			return record.Result{}, false
		}
	}
	b.key = layout.AppendSeq(b.key[:0], layout.Request, seq)
	val, ok := b.tree.Get(b.key)
	if !ok {
		return record.Result{}, false
	}
	_, encoded, _ := splitRequest(val)
	res, err := record.DecodeResult(encoded)
	return res, err == nil
}

// equivalentIDs returns the ids that stand for the same request (record.RequestID.Equivalents). The
// first release does not know them. Changes without an author may be applied by that release, too,
// so they have none.
func (b *batchState) equivalentIDs(id record.RequestID) (same, first record.RequestID) {
	if !b.senders {
		return same, first
	}
	return id.Others()
}

// storeResult stores the result of a request id, and also under the id of the first sender, if
// there is one. It drops the oldest results.
func (b *batchState) storeResult(id record.RequestID, res *record.Result) {
	if id == (record.RequestID{}) {
		return
	}
	if _, first := b.equivalentIDs(id); first != (record.RequestID{}) && first != id {
		if seq, known := b.s.requests.find(first); !known || seq < b.counters.firstRequest { // an id dropped in this batch is still found until the batch ends
			b.storeResult(first, res)
		}
	}
	c := &b.counters
	b.val, _ = res.AppendBinary(append(b.val[:0], id[:]...)) // never fails
	b.key = layout.AppendSeq(b.key[:0], layout.Request, c.nextRequest)
	b.tree.Put(b.key, b.val)
	b.s.requests.add(id, c.nextRequest)
	c.nextRequest += res.Places()
	for c.nextRequest-c.firstRequest > MaxRequests {
		b.key = layout.AppendSeq(b.key[:0], layout.Request, c.firstRequest)
		if val, ok := b.tree.Get(b.key); ok {
			old, _, _ := splitRequest(val)
			b.s.requests.drop(old)
			b.tree.Drop(b.key)
		}
		c.firstRequest++
	}
}

package diagnose

import (
	"bytes"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A large change becomes a load, which has no op for each record. This file gives it the warnings
// that a small change gets for its ops.

// maxLoadedRecords is the size up to which the new records of a load are examined. Each attempt to
// commit it reads all of them.
const maxLoadedRecords = 100_000

// reloadsZone reports whether an op completes the load of a zone that exists.
func reloadsZone(e *examination, op *record.Op) (record.Name, bool) {
	return "", op.Kind == record.OpLoadCommit && e.start(op.Name, "")
}

// isTooLargeForChange reports whether a change is examined, and must not read the whole zone.
func (e *examination) isTooLargeForChange() bool {
	return e.stored != nil && e.stored.CountDataRRsets(e.zone.ID) > maxFocusedRRsets
}

// findSlowPools reports the pools with a long TTL, as the state machine does for other changes.
func findSlowPools(e *examination) {
	for source := range e.stored.AddressSourcesOf(e.zone) {
		if source.Type == record.TypePool && source.View == "" && source.TTL > store.PoolWarningTTL {
			e.report(source.Name, record.NewReason(record.ReasonWarnPoolTTL, source.Name, source.TTL).Error(), "")
		}
	}
}

// watchLoadedRecords runs the checks ofRecords and inLoads for a load of an existing zone, as if its commit
// had an op for each RRset that it changes. change and commit are the indexes of that op, which must be located.
func (w *Watch) watchLoadedRecords(change, commit int) {
	e := &w.e
	load := &e.change.Ops[commit]
	if _, ok := reloadsZone(e, load); !ok {
		return
	}

	counts := e.additions
	defer func() { e.additions = counts }()

	zoneID := e.zone.ID
	var op record.Op
	for set := range e.loadedRRsets(load.Load) {
		// These records differ in each version.
		if set.Type == record.TypeSOA || record.MadeBySigning(set.Type, set.Name.Equal(load.Name)) {
			continue
		}

		// An unchanged RRset adds no record, and its name already exists, so no check can report it.
		e.buf = set.Name.AppendKey(e.buf[:0])
		if hasSameRecords(e.view.Get(zoneID, e.buf, set.Type), set.Data) {
			continue
		}

		op = record.ReplaceOp(load.Name, set.Name, set.Type, set.TTL, set.Data...)
		e.locate(&op)
		e.additions = additionCounts{} // the op has the whole RRset

		for k := range checks {
			if checks[k].places&(ofRecords|inLoads) == 0 {
				continue
			}
			focus, ok := checks[k].trigger(e, &op)
			if !ok {
				continue
			}

			source := op
			source.Data = slices.Clone(op.Data)
			p := probe{change: change, op: commit, source: &source}
			p.target, _ = e.targetOf(&checks[k], p.source, focus) // the zone exists
			e.examineFirst(&p)
			if len(p.added.records) > 0 || checks[k].places&inLoads != 0 {
				w.probes = append(w.probes, p)
			}
		}
	}
}

// hasSameRecords reports whether a stored RRset, which may be nil, has exactly these records, in this order.
func hasSameRecords(stored record.Set, list [][]byte) bool {
	if stored == nil || stored.Count() != len(list) {
		return false
	}

	for i, records := 0, stored.Data(); records.Next(); i++ {
		if !bytes.Equal(records.RData(), list[i]) {
			return false
		}
	}
	return true
}

// loadedRRsets iterates over the content of a load that the current change commits. A large load is
// in the view, and a small one in the change.
func (e *examination) loadedRRsets(id record.LoadID) iter.Seq[*record.RRset] {
	for open := range e.stored.OpenLoads() {
		if open.Load == id && open.Records <= maxLoadedRecords {
			return storedRRsets(e.stored, open.ID)
		}
	}

	return func(yield func(*record.RRset) bool) {
		for _, op := range e.change.Ops {
			isPart := op.Kind == record.OpLoadAdd && op.Load == id && op.Name.Valid()
			if isPart && !yield(&record.RRset{Name: op.Name, Type: op.Type, TTL: op.TTL, Data: op.Data}) {
				return
			}
		}
	}
}

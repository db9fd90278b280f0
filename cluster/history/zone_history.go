package history

import (
	"iter"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// OfZone returns the latest changes of a zone with all records, newest first. limit 0 returns all
// changes in the journal. signed includes the changes of the cluster's signer.
func OfZone(view View, apex record.Name, limit int, signed bool) iter.Seq[ChangeEntry] {
	all := view.History
	if signed {
		all = complete(view).SignedHistory
	}
	var last []store.Diff                           // at most the journal of one zone
	wasDeleted, deleted := map[uint64]bool{}, false // wasDeleted: log indexes of changes that follow a deletion
	for d := range all(apex) {
		if deleted {
			wasDeleted[d.Index] = true
		}
		deleted = d.Deleted
		last = append(last, d)
		if limit > 0 && len(last) >= 2*limit {
			last = append(last[:0], last[len(last)-limit:]...)
		}
	}
	if limit > 0 && len(last) > limit {
		last = last[len(last)-limit:]
	}
	return func(yield func(ChangeEntry) bool) {
		status := newUndoStatus(view)
		for i := len(last) - 1; i >= 0; i-- {
			d := &last[i]
			e := visibleChange(view, apex, d, true)
			e.Again = !d.Deleted && wasDeleted[d.Index]
			status.setStatus(&e, &d.Attribution)
			status.addLater(apex, d.Change, &d.Attribution)
			if !yield(e) {
				return
			}
		}
	}
}

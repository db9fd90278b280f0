package apply

import (
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// changeNumber returns the number under which the history lists the change that was just applied,
// given the sequence number of its first diff. It returns 0 if no single undo can reverse the change:
// it has no diff, one was dropped, or its diffs are independent.
func (js *journalStore) changeNumber(first uint64) uint64 {
	end := js.counters.NextDiff
	if js.level < record.ChangeNumberLevel || end == first {
		return 0
	}
	if js.ch.independent && end > first+1 {
		return 0
	}
	for seq := first; seq < end; seq++ {
		js.key = layout.AppendSeq(js.key[:0], layout.Order, seq)
		if _, ok := js.tree.Get(js.key); !ok {
			return 0
		}
	}
	return first + 1
}

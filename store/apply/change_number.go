package apply

import (
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// changeNumber returns the number under which the history lists the change that was just applied,
// given the sequence number of its first diff. It returns 0 if no single undo can reverse the change:
// it has no diff, one was dropped, or its diffs are independent.
func (b *batchState) changeNumber(first uint64) uint64 {
	end := b.counters.NextDiff
	if b.level < record.ChangeNumberLevel || end == first {
		return 0
	}
	if b.independent && end > first+1 {
		return 0
	}
	for seq := first; seq < end; seq++ {
		b.key = layout.AppendSeq(b.key[:0], layout.Order, seq)
		if _, ok := b.tree.Get(b.key); !ok {
			return 0
		}
	}
	return first + 1
}

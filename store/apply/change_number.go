package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// changeNumber returns the number under which the history lists the change that was just applied,
// given the sequence number of its first diff. It returns 0 if no single undo can reverse the change:
// it has no diff, one was dropped, its diffs are independent, or they lack some of its effects.
func (js *journalStore) changeNumber(first uint64) uint64 {
	end := js.counters.NextDiff
	if js.level < record.ChangeNumberLevel || end == first {
		return 0
	}
	if js.ch.independent && end > first+1 {
		return 0
	}
	if js.level >= reversibleNumberLevel && (js.ch.irreversible || js.ch.exceedsUndo()) {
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

// exceedsUndo reports whether the change has effects that an undo leaves alone: on generated addresses,
// or on the settings of a zone that it has neither created nor deleted.
func (ch *changeState) exceedsUndo() bool {
	if ch.unconfirmed { // its undo restores settings
		return false
	}
	for i := range ch.ops {
		op := &ch.ops[i]
		if op.Kind != record.OpZoneSetting {
			continue
		}
		zone, setting := op.Owner.AppendKey([]byte{layout.Zone}), codec.AppendZoneSettingKey(nil, op.Owner.Key(), op.Type)
		_, exists := ch.tree.Get(zone)
		value, _ := ch.tree.Get(setting)
		if exists && len(ch.valueBefore(zone)) > 0 && !bytes.Equal(ch.valueBefore(setting), value) {
			return true
		}
	}
	return ch.maintenance
}

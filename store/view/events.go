package view

import (
	"iter"
	"math"

	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
)

// Events iterates over the recorded changes of settings, newest first.
func (v *View) Events() iter.Seq[journal.Event] {
	return func(yield func(journal.Event) bool) {
		for seq, val := v.eventBefore(math.MaxUint64); seq > 0; seq, val = v.eventBefore(seq) {
			if e, ok := journal.DecodeEvent(val); ok && !yield(e) {
				return
			}
		}
	}
}

// eventBefore returns the last event of any class before a sequence number. seq is 0 if there is none.
func (v *View) eventBefore(end uint64) (seq uint64, val []byte) {
	for class := range layout.EventClasses {
		key, found := v.data.Floor(nil, layout.EventKey(class, end-1), []byte{layout.Event, class})
		if n := layout.EventSeq(key); n > seq {
			seq, val = n, found
		}
	}
	return seq, val
}

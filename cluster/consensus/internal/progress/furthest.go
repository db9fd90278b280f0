package progress

import "sync/atomic"

// Furthest is the highest offset that a large message or a snapshot has reached since the log last
// grew. A transfer that starts again is thus no progress until it gets further than before. It is
// safe for concurrent use.
type Furthest struct{ offset atomic.Int64 }

// Reach records that the bytes of a transfer have arrived up to offset.
func (f *Furthest) Reach(offset int64) {
	for {
		if before := f.offset.Load(); offset <= before || f.offset.CompareAndSwap(before, offset) {
			return
		}
	}
}

// Reset is called when entries or a snapshot are stored.
func (f *Furthest) Reset() { f.offset.Store(0) }

// Offset returns Position.Received.
func (f *Furthest) Offset() uint64 { return uint64(f.offset.Load()) }

// Package threshold lets tests reach the code for large data with little data. It is only for sizes
// that select a way of working, never for those that affect the result of applying an entry.
package threshold

import "sync/atomic"

// lowered is the number of calls of Lower that are in effect.
var lowered atomic.Int32

// Select returns normal, or low while a call of Lower is in effect.
func Select(normal, low int) int {
	if lowered.Load() > 0 {
		return low
	}
	return normal
}

// Lower selects the low thresholds for the whole process, until restore is called.
func Lower() (restore func()) {
	lowered.Add(1)
	return func() { lowered.Add(-1) }
}

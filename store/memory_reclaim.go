package store

import (
	"runtime"
	"runtime/debug"
)

const (
	// reclaimMinKeys is the minimum number of keys for which reclaiming memory is useful.
	reclaimMinKeys = 50_000
	// reclaimDivisor divides the number of all keys; that many must be written before memory is
	// reclaimed again.
	reclaimDivisor = 4
	// reclaimMinKeysInLoad is the minimum number of keys for which memory is reclaimed while
	// changes continue. With fewer, freed memory would be allocated again within seconds, and the
	// kernel would have to clear each page.
	reclaimMinKeysInLoad = 500_000
)

// reclaimMemory returns memory that loads and checkpoints have freed to the kernel, which Go alone
// would do within minutes. It runs in the background.
//
// idle means that no changes are waiting for a checkpoint. During a load, memory is only reclaimed
// once there are many keys, and again when their number has doubled.
func (s *Store) reclaimMemory(keys, written int, idle bool) {
	s.writtenSinceReclaim += written
	if !reclaimDue(keys, s.writtenSinceReclaim, s.keysAtReclaim, idle) {
		return
	}

	s.writtenSinceReclaim = 0
	s.keysAtReclaim = keys
	s.ReleaseMemory()
}

// reclaimDue reports whether reclaiming memory is worthwhile. keysAtReclaim is the number of keys
// at the last time, and written the number of keys written since. It takes 2 s of processor time
// for two million names, so it requires that a fraction of all keys was written.
func reclaimDue(keys, written, keysAtReclaim int, idle bool) bool {
	if keys < reclaimMinKeys {
		return false
	}

	hasWrittenEnough := written >= max(reclaimMinKeys, keys/reclaimDivisor)
	hasDoubled := keys >= max(reclaimMinKeysInLoad, 2*keysAtReclaim)
	return (idle && hasWrittenEnough) || hasDoubled
}

// ReleaseMemory returns the garbage of the process to the kernel, which takes two garbage collections.
// Only one call runs at a time, and none after the store was closed.
func (s *Store) ReleaseMemory() {
	if s.stopping.Load() || !s.reclaimMu.TryLock() {
		return
	}
	defer s.reclaimMu.Unlock()

	runtime.GC() // FreeOSMemory runs a second collection, which frees what pools hold
	debug.FreeOSMemory()
}

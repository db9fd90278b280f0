// Package scheduling gives goroutines that answer queries priority over background work. It
// contains all requests that a node makes to the kernel's scheduler and the Go runtime. The setting
// limits.tune_threads disables all of them, except for TuneGC.
//
//   - PrioritizeWorker: the thread of a UDP worker gets a short time slice and a lower nice value.
//     This reduces its waiting time behind one busy thread from a half to a tenth.
//   - Yield: a transfer yields its core after each message. Otherwise a worker would wait for the
//     next timer tick, 4 ms.
//   - SetExtraProcs: under load, more goroutines run concurrently than there are CPUs. A worker
//     needs a free processor (P) of the Go runtime after each wait, and would wait for milliseconds
//     if transfers and changes use all of them.
//   - HoldProc: a busy worker gets a processor of its own, and keeps it while it waits, so that the
//     monitor can sleep.
//   - RelaxMonitor: the monitor thread of the Go runtime wakes up less often. It took a sixth of
//     the CPU time of changes.
//
// All of these are optimizations: requests that the system rejects are ignored.
//
// The package also times background work: Ticker and Ticks on every node, Lead on the leader.
package scheduling

import (
	"os"
	"runtime"
	"strings"
	"sync/atomic"
)

// Preference reports which requests the kernel granted to a thread: a lower nice value, and a short
// time slice.
type Preference struct{ Nice, Slice bool }

func (p Preference) String() string {
	switch p {
	case Preference{Nice: true, Slice: true}:
		return "nice and slice"
	case Preference{Nice: true}:
		return "nice"
	case Preference{Slice: true}:
		return "slice"
	}
	return "nothing"
}

// extraProcs is the number of goroutines that run concurrently in addition to one per CPU.
const extraProcs = 4

// Each worker gets a processor of its own if there are at most maxHeldProcs, and maxHeldPerCPU for each
// CPU. Otherwise none does: many would delay garbage collections, and some would crowd out the others.
const maxHeldProcs, maxHeldPerCPU = 4, 2

var (
	workers       atomic.Int32 // sum of CountWorkers
	holdableProcs atomic.Int32 // processors that SetExtraProcs has added for them
	heldProcs     atomic.Int32 // calls of HoldProc without ReleaseProc
)

// SetExtraProcs raises GOMAXPROCS by extraProcs and by those for HoldProc, or resets it. It should be
// raised only under query load: with idle processors, each goroutine that wakes up looks for work on
// them, which reduces the rate of changes by a fifth. Each call stops the world for about 50
// microseconds. Do not call it if GOMAXPROCS is set in the environment. While it is raised, it does
// not follow the number of CPUs; reset it and raise it again for that.
func SetExtraProcs(enabled bool) {
	holdableProcs.Store(0)
	if !enabled {
		runtime.SetDefaultGOMAXPROCS() // follows the number of CPUs again
		return
	}
	cpus := runtime.GOMAXPROCS(0)
	own := int(workers.Load())
	if own > min(maxHeldProcs, maxHeldPerCPU*cpus) || !canPreempt() {
		own = 0
	}
	runtime.GOMAXPROCS(cpus + extraProcs + own)
	holdableProcs.Store(int32(own))
}

// canPreempt reports whether the runtime can interrupt a worker that holds its processor. Otherwise a
// garbage collection would stop the node until the worker's socket times out.
func canPreempt() bool {
	return !strings.Contains(os.Getenv("GODEBUG"), "asyncpreemptoff=1") && maySignalThreads()
}

// CountWorkers adds to the number of goroutines that call HoldProc.
func CountWorkers(delta int32) { workers.Add(delta) }

// HoldProc reports whether the caller may block in a system call without informing the Go scheduler.
// A signal must interrupt that call, and ReleaseProc must follow. The runtime then treats the caller
// like a goroutine that computes, and preempts it. No other goroutine loses a processor to it.
func HoldProc() bool {
	n := heldProcs.Load()
	return n < holdableProcs.Load() && heldProcs.CompareAndSwap(n, n+1)
}

// ReleaseProc ends a successful HoldProc.
func ReleaseProc() { heldProcs.Add(-1) }

package scheduling

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// Collection describes the heap after a garbage collection.
type Collection struct {
	LiveHeap  uint64 // in bytes
	WasForced bool   // by runtime.GC or debug.FreeOSMemory
}

// OperatorTunesGC reports whether the environment sets GOGC or GOMEMLIMIT.
func OperatorTunesGC() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }

// TuneGC sets GOGC to percent, and after each collection to the result of policy. It replaces the
// policy of an earlier call. It does nothing if OperatorTunesGC.
func TuneGC(percent int, policy func(Collection) int) {
	if OperatorTunesGC() {
		return
	}

	tuner.mu.Lock()
	defer tuner.mu.Unlock()

	if tuner.policy == nil {
		tuner.observeNextGC()
	}
	tuner.policy = policy
	tuner.percent = percent
	debug.SetGCPercent(percent)
}

// gcTuner adjusts GOGC after each collection.
type gcTuner struct {
	mu      sync.Mutex
	policy  func(Collection) int
	percent int    // current value of GOGC
	forced  uint64 // number of forced collections
}

// tuner is the only gcTuner, since GOGC applies to the whole process.
var tuner gcTuner

// afterGC is called once after each collection.
func (g *gcTuner) afterGC() {
	g.mu.Lock()
	defer g.mu.Unlock()

	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/forced:gc-cycles"}}
	metrics.Read(sample)
	forced := sample[1].Value.Uint64()
	percent := g.policy(Collection{LiveHeap: sample[0].Value.Uint64(), WasForced: forced != g.forced})
	g.forced = forced

	// SetGCPercent stops all threads for some microseconds, so changes up to an eighth are skipped.
	if difference := max(percent-g.percent, g.percent-percent); 8*difference > g.percent {
		g.percent = percent
		debug.SetGCPercent(percent)
	}

	g.observeNextGC()
}

// observeNextGC creates garbage with a cleanup function, which the next collection calls. The object
// has a pointer, since the runtime may batch tiny objects without any, and then delays their cleanups.
func (g *gcTuner) observeNextGC() {
	runtime.AddCleanup(&struct{ _ *byte }{}, (*gcTuner).afterGC, g)
}

package scheduling

import (
	"runtime"
	"testing"
)

// Workers hold only processors that were added for them, and only if the runtime can preempt them.
func TestOnlyAddedProcsAreHeld(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, tt := range []struct {
		cpus    int
		workers int32
		debug   string
		want    int
	}{{1, 1, "", 1}, {1, 3, "", 0}, {2, 4, "", 4}, {8, 5, "", 0}, {1, 1, "madvdontneed=1,asyncpreemptoff=1", 0}} {
		t.Setenv("GODEBUG", tt.debug)
		runtime.GOMAXPROCS(tt.cpus)
		CountWorkers(tt.workers)
		SetExtraProcs(true)
		CountWorkers(-tt.workers)
		held := 0
		for held <= maxHeldProcs && HoldProc() {
			held++
		}
		for range held {
			ReleaseProc()
		}
		if left := runtime.GOMAXPROCS(0) - held; held != tt.want || left != tt.cpus+extraProcs {
			t.Errorf("%+v: %d processors are held, and %d are left", tt, held, left)
		}
		SetExtraProcs(false)
		if HoldProc() {
			t.Fatalf("%+v: a processor is held after the reset", tt)
		}
	}
}

package scheduling

import (
	"runtime"
	"syscall"
	"time"
)

// Yield lets other goroutines and threads run. A worker that wakes up for a query has priority,
// but the kernel only considers this at wakeup. If the worker does not get the CPU then, it waits
// for the next timer tick (4 ms at HZ 250) while this thread computes, even if another core is
// idle. Without waiting threads this costs less than a microsecond.
func Yield() {
	runtime.Gosched()
	_, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
}

// processCPUTime returns the CPU time that the process has used, or 0 if it is unknown.
func processCPUTime() time.Duration {
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

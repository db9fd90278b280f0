package scheduling

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
)

// monitorSlack is the timer slack of the Go runtime's monitor thread in nanoseconds.
//
// The monitor checks for goroutines that are blocked in system calls, every 20 microseconds for a
// while after the process was idle. A node is briefly idle whenever it waits for a disk or another
// node, thousands of times per second. With this slack, a goroutine waits at most two milliseconds
// for the processor (P) of one in a system call, if all of them are in use.
const monitorSlack = 2_000_000

// defaultSlack is the timer slack that Linux gives a process.
const defaultSlack = 50_000

var errNoMonitor = errors.New("the monitor thread of the Go runtime was not found")

// RelaxMonitor makes the monitor of the Go runtime wake up less often. It requires CAP_SYS_NICE. It
// changes nothing without this capability, on kernels without the file, or if the thread cannot be
// identified.
func RelaxMonitor() error {
	id, err := monitorThread()
	if err != nil {
		return err
	}
	if err = setSlack(id, monitorSlack); err == nil {
		relaxedMonitor.Store(int64(id))
	}
	return err
}

var (
	relaxedMonitor atomic.Int64 // ID of the thread, or 0
	knownThreads   atomic.Int64 // number of threads at the last ResetInheritedSlack
)

// ResetInheritedSlack gives all threads but the monitor the default slack. Those that a relaxed monitor
// starts inherit its slack, which would delay their timers. It makes no system call unless the number
// of threads has changed.
func ResetInheritedSlack() {
	monitor := int(relaxedMonitor.Load())
	if threads, _ := runtime.ThreadCreateProfile(nil); monitor == 0 || int64(threads) == knownThreads.Load() {
		return
	}
	ids := threadIDs()
	knownThreads.Store(int64(len(ids)))
	for _, id := range ids {
		if id != monitor {
			_ = setSlack(id, defaultSlack) // the thread may have ended
		}
	}
}

func setSlack(thread, nanoseconds int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/timerslack_ns", thread), []byte(strconv.Itoa(nanoseconds)), 0)
}

func threadIDs() (ids []int) {
	tasks, _ := os.ReadDir("/proc/self/task")
	for _, task := range tasks {
		if id, err := strconv.Atoi(task.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// monitorThread returns the ID of the monitor: the runtime starts it before any other thread, and
// Linux lists threads in the order of their creation. TestMonitorThread verifies this.
//
// This also holds with cgo, unless a C library starts a thread before the runtime does. That thread
// then gets the slack instead, which delays its timers by at most monitorSlack.
func monitorThread() (int, error) {
	tasks, err := os.Open("/proc/self/task")
	if err != nil {
		return 0, err
	}
	defer tasks.Close()

	ids, _ := tasks.Readdirnames(2) // unlike os.ReadDir, it does not sort
	if len(ids) < 2 {
		return 0, errNoMonitor
	}
	return strconv.Atoi(ids[1])
}

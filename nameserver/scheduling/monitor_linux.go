package scheduling

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"
	"unsafe"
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

const (
	// monitorName is the function that the monitor thread executes during the whole life of the
	// process. No other thread executes it.
	monitorName = "runtime.sysmon"
	// monitorDepth is the number of bytes of a stack that are searched: there are two or three
	// functions with small frames between the system call and monitorName.
	monitorDepth = 1024
	// monitorTries is the maximum number of searches: a thread that is currently running cannot be
	// inspected, but the monitor sleeps most of the time.
	monitorTries = 20
)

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

// monitorThread returns the ID of the thread that executes monitorName.
func monitorThread() (int, error) {
	memory, err := os.Open("/proc/self/mem") // reading through the file returns an error instead of a crash if a stack no longer exists
	if err != nil {
		return 0, err
	}
	defer memory.Close()
	for range monitorTries {
		for _, id := range threadIDs() {
			if waitsIn(monitorName, id, memory) {
				return id, nil
			}
		}
		time.Sleep(time.Millisecond)
	}
	return 0, errNoMonitor
}

// waitsIn reports whether a thread of this process is in a system call made by the given function,
// directly or indirectly: its stack contains a return address in that function.
func waitsIn(function string, thread int, memory io.ReaderAt) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/syscall", thread))
	if err != nil {
		return false
	}
	var number int
	var args [6]uint64
	var stack, at uint64
	if n, _ := fmt.Sscan(string(b), &number, &args[0], &args[1], &args[2], &args[3], &args[4], &args[5], &stack, &at); n != 9 {
		return false // the thread is running
	}
	var words [monitorDepth / unsafe.Sizeof(uintptr(0))]uintptr
	// Words after the end of the stack remain 0.
	_, _ = memory.ReadAt(unsafe.Slice((*byte)(unsafe.Pointer(&words)), unsafe.Sizeof(words)), int64(stack))
	for _, returnAddr := range words {
		for frames, more := runtime.CallersFrames([]uintptr{returnAddr}), true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			if f.Function == function && returnAddr > f.Entry {
				return true
			}
		}
	}
	return false
}

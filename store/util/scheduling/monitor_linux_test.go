package scheduling

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The second thread is the monitor.
func TestMonitorThread(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on internals of the Go runtime")
	}
	id, err := monitorThread()
	if os.IsPermission(err) || os.IsNotExist(err) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Skip(err)
	}
	defer memory.Close()
	if _, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/syscall", id)); err != nil {
		t.Skip(err)
	}

	// A thread cannot be inspected while it runs or waits for a CPU.
	for deadline := time.Now().Add(time.Minute); !waitsIn(monitorName, id, memory); Yield() {
		if time.Now().After(deadline) {
			t.Fatalf("thread %d is not the monitor, or Go has renamed %s", id, monitorName)
		}
	}
	if waitsIn("runtime.nothing", id, memory) {
		t.Error("the thread is in a function that does not exist")
	}
}

// maySetSlackOfOthers reports whether the calling thread has CAP_SYS_NICE.
func maySetSlackOfOthers(t *testing.T) bool {
	t.Helper()
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		t.Fatal(err)
	}
	return sets[0].Effective&(1<<unix.CAP_SYS_NICE) != 0
}

// Only the monitor keeps its slack.
func TestInheritedSlackIsReset(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on internals of the Go runtime")
	}
	runtime.LockOSThread() // never unlocked, so that the thread ends
	defer relaxedMonitor.Store(0)
	wantSlack := map[int]int{unix.Gettid(): defaultSlack}

	err := RelaxMonitor()
	monitor := int(relaxedMonitor.Load())
	switch {
	case errors.Is(err, os.ErrNotExist):
		t.Skip("the kernel lacks a file:", err)
	case maySetSlackOfOthers(t):
		if err != nil {
			t.Fatalf("RelaxMonitor = %v, want success with CAP_SYS_NICE", err)
		}
		defer func() { _ = setSlack(monitor, defaultSlack) }()
		wantSlack[monitor] = monitorSlack
	default:
		if !errors.Is(err, os.ErrPermission) || monitor != 0 {
			t.Fatalf("RelaxMonitor = %v and recorded thread %d, want a permission error and no thread", err, monitor)
		}
		// A thread needs no capability for its own slack, so the reset can still be checked.
		const noSuchThread = -1
		relaxedMonitor.Store(noSuchThread)
	}

	if err := setSlack(unix.Gettid(), monitorSlack); err != nil { // as if the monitor had started this thread
		t.Fatal(err)
	}
	knownThreads.Store(0)
	ResetInheritedSlack()

	for id, want := range wantSlack {
		if got, err := os.ReadFile(fmt.Sprintf("/proc/%d/timerslack_ns", id)); string(got) != fmt.Sprintln(want) {
			t.Errorf("thread %d has the slack %q (%v), want %d", id, got, err, want)
		}
	}
}

const (
	// monitorName is the function that the monitor thread executes during the whole life of the
	// process. No other thread executes it.
	monitorName = "runtime.sysmon"
	// monitorDepth is the number of bytes of a stack that are searched: there are two or three
	// functions with small frames between the system call and monitorName.
	monitorDepth = 1024
)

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

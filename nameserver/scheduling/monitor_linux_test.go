package scheduling

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// Exactly one thread is identified as the monitor.
func TestMonitorThread(t *testing.T) {
	id, err := monitorThread()
	if os.IsPermission(err) || os.IsNotExist(err) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err) // if Go has renamed the function, update monitorName
	}
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	defer memory.Close()
	tasks, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	for range 100 {
		for _, task := range tasks {
			if other, err := strconv.Atoi(task.Name()); err == nil && other != id && waitsIn(monitorName, other, memory) {
				t.Fatalf("threads %d and %d are both identified as the monitor", id, other)
			}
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

package scheduling

import (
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

// Only the monitor keeps its slack.
func TestInheritedSlackIsReset(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so that the thread ends
	if err := RelaxMonitor(); err != nil {
		t.Log("without CAP_SYS_NICE, no thread has a slack to inherit:", err)
		return
	}
	monitor := int(relaxedMonitor.Load())
	defer func() { _ = setSlack(monitor, defaultSlack) }()
	if err := setSlack(unix.Gettid(), monitorSlack); err != nil { // as if the monitor had started this thread
		t.Fatal(err)
	}
	knownThreads.Store(0)
	ResetInheritedSlack()
	for id, want := range map[int]int{unix.Gettid(): defaultSlack, monitor: monitorSlack} {
		if got, err := os.ReadFile(fmt.Sprintf("/proc/%d/timerslack_ns", id)); string(got) != fmt.Sprintln(want) {
			t.Errorf("thread %d has the slack %q (%v), want %d", id, got, err, want)
		}
	}
}

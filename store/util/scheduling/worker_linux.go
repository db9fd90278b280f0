package scheduling

import (
	"runtime"

	"golang.org/x/sys/unix"
)

const (
	// workerSlice is the scheduler slice that workers request in nanoseconds, the minimum value.
	// Since Linux 6.12, a thread that wakes up with a short slice runs immediately. Otherwise it
	// waits until others have used their slices of several milliseconds.
	workerSlice = 100_000
	minNice     = -20
)

// PrioritizeWorker locks the calling goroutine to its thread, which ends with the goroutine, and
// gives the thread priority over others of the node. It requests a short slice, which needs no
// permission, and adds nice to its nice value, which requires CAP_SYS_NICE or RLIMIT_NICE (systemd:
// LimitNICE=). New threads do not inherit this. A thread with another scheduling policy, such as a
// real-time policy, keeps it. If nice is not negative, the priority does not change.
func PrioritizeWorker(nice int) (preference Preference) {
	runtime.LockOSThread()                                        // never unlocked, so that no other goroutine gets a thread with priority
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, defaultSlack, 0, 0, 0) // the thread may have inherited the slack of Go's monitor
	if nice >= 0 {
		return preference
	}
	current, err := unix.SchedGetAttr(0, 0)
	if err != nil || current.Policy != unix.SCHED_NORMAL {
		return preference
	}
	wanted := unix.SchedAttr{
		Size:    unix.SizeofSchedAttr,
		Flags:   unix.SCHED_FLAG_RESET_ON_FORK,
		Runtime: workerSlice,
		Nice:    max(minNice, current.Nice+int32(nice)),
	}
	if err := unix.SchedSetAttr(0, &wanted, 0); err != nil {
		wanted.Nice = current.Nice
		_ = unix.SchedSetAttr(0, &wanted, 0)
	}
	if actual, err := unix.SchedGetAttr(0, 0); err == nil { // older kernels accept a slice without using it
		preference.Nice = actual.Nice < current.Nice
		preference.Slice = actual.Runtime == workerSlice
	}
	return preference
}

// maySignalThreads reports whether the process may send itself SIGURG, with which the runtime preempts
// goroutines. Some AppArmor and seccomp profiles deny it. The runtime ignores a spurious one.
func maySignalThreads() bool {
	runtime.LockOSThread() // the thread must still exist when it gets the signal
	defer runtime.UnlockOSThread()
	return unix.Tgkill(unix.Getpid(), unix.Gettid(), unix.SIGURG) == nil
}

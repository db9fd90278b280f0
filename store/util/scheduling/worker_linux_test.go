package scheduling

import (
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// denySignals makes tgkill fail on the calling thread, as a security profile does.
func denySignals() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_TGKILL, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}

	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

func TestDeniedSignalRulesOutPreemption(t *testing.T) {
	runtime.LockOSThread() // the thread and its filter end with the test
	if !canPreempt() {
		t.Fatal("want preemption without a filter")
	}

	if err := denySignals(); err != nil {
		t.Skip("no seccomp filter:", err)
	}
	if canPreempt() {
		t.Error("want no preemption if the signal is denied")
	}
}

package eidertest

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// hostNetnsEnv marks a process and its children as isolated by Alone. Its value is the descriptor
// of the original network namespace.
const hostNetnsEnv = "EIDER_TEST_ALONE"

// hostNetns is the descriptor of the original network namespace, or 0 if there is none.
var hostNetns int

// Alone moves this process and its children to a network namespace with only a loopback interface,
// because test zones contain routable addresses of third parties. It must be the first call in main
// or TestMain: it re-executes the program with the same PID, arguments and open files. Without the
// privilege to create a namespace, the process stays on the host network.
func Alone() {
	if text, isSet := os.LookupEnv(hostNetnsEnv); isSet {
		fd, err := strconv.Atoi(text)
		if err != nil {
			return
		}
		// Child processes inherit the variable, but not the descriptor.
		if kind, err := unix.IoctlRetInt(fd, unix.NS_GET_NSTYPE); err == nil && kind == unix.CLONE_NEWNET {
			unix.CloseOnExec(fd)
			hostNetns = fd
		}
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: on failure, the thread and its namespace go away
		_ = execInNewNetns()   // on failure, stay on the host network
	}()
	<-done
}

// execInNewNetns returns only on failure.
func execInNewNetns() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	hostFD, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(hostFD)
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	if err := loopbackUp(); err != nil {
		return err
	}
	inherited, err := unix.FcntlInt(uintptr(hostFD), unix.F_DUPFD, 3) // without close-on-exec
	if err != nil {
		return err
	}
	defer unix.Close(inherited)
	return syscall.Exec(self, os.Args, append(os.Environ(), fmt.Sprintf("%s=%d", hostNetnsEnv, inherited)))
}

func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}

// Fetching calls f on the host network, so that commands started by f, such as `go build`, can
// download modules.
func Fetching(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if hostNetns != 0 {
			runtime.LockOSThread()                       // never unlocked: the thread exits after f
			_ = unix.Setns(hostNetns, unix.CLONE_NEWNET) // on failure, f stays isolated
		}
		f()
	}()
	<-done
}

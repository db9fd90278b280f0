package eidertest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// hostNetnsEnv marks a process and its children as isolated by Alone. Its value is the descriptor
// of the original network namespace.
const hostNetnsEnv = "EIDER_TEST_ALONE"

// userNamespaceEnv marks a process that aloneWithoutRoot has re-executed.
const userNamespaceEnv = "EIDER_TEST_USER_NAMESPACE"

// serviceDirs contain the admin socket and the keys of an Eider that is installed on this host.
var serviceDirs = []string{"/etc/eider", "/var/lib/eider", "/var/lib/eider-ca"}

// hostNetns is the descriptor of the original network namespace, or 0 if there is none.
var hostNetns int

// Alone moves this process and its children to a network namespace with only a loopback interface,
// because test zones contain routable addresses of third parties, and hides an installed service
// from them. It must be the first call in main or TestMain: it re-executes the program with the same
// PID, arguments and open files. Without the privilege to create namespaces, it does nothing.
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

// aloneWithoutRoot re-executes the program in a user namespace, in which Alone has its privilege. It
// returns only on failure, or if the process is already isolated.
func aloneWithoutRoot() error {
	if os.Getenv(hostNetnsEnv) != "" {
		return nil
	}
	if os.Getenv(userNamespaceEnv) != "" {
		return errors.New("it cannot be set up in a user namespace")
	}

	self, err := os.Executable()
	if err != nil {
		return err
	}

	// A process with several threads, as every Go program is, cannot enter a user namespace itself.
	options := []string{"--map-current-user", "--keep-caps"}
	probe := exec.Command("unshare", append(options, "true")...)
	if err := probe.Run(); err != nil {
		return fmt.Errorf("unshare cannot create a user namespace: %w", err)
	}

	// Fetching cannot leave a user namespace. Listing the source downloads the modules that Build
	// needs, and Build reports a failure.
	_, _ = findSource()

	args := slices.Concat([]string{"unshare"}, options, []string{self}, os.Args[1:])
	return syscall.Exec(probe.Path, args, append(os.Environ(), userNamespaceEnv+"=1"))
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
	if err := hideService(); err != nil {
		return err
	}

	// The tests of an ordinary user must not keep the capabilities of the user namespace.
	if os.Getenv(userNamespaceEnv) != "" {
		if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
			return err
		}
	}

	inherited, err := unix.FcntlInt(uintptr(hostFD), unix.F_DUPFD, 3) // without close-on-exec
	if err != nil {
		return err
	}
	defer unix.Close(inherited)
	return syscall.Exec(self, os.Args, append(os.Environ(), fmt.Sprintf("%s=%d", hostNetnsEnv, inherited)))
}

// hideService covers the existing serviceDirs with empty ones, for the calling thread only.
func hideService() error {
	existing := slices.DeleteFunc(slices.Clone(serviceDirs), func(dir string) bool { return unix.Access(dir, unix.F_OK) != nil })
	if len(existing) == 0 {
		return nil
	}

	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	// Shared mounts would propagate to the host, and hide the files from the service, too.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}

	for _, dir := range existing {
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"); err != nil {
			return err
		}
	}
	return nil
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

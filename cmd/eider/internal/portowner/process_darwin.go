package portowner

import "golang.org/x/sys/unix"

func peerProcess(fd int) (int, error) {
	return unix.GetsockoptInt(fd, unix.SOL_LOCAL, unix.LOCAL_PEERPID)
}

func processAtPort(_, _ string) string { return "" }

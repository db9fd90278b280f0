// Package portowner finds the process that listens at an address of this host, for error messages.
package portowner

import (
	"net"
	"time"
)

// ProcessAtPort returns the name and ID of the process whose socket conflicts with a host:port, or ""
// if it is unknown. network is "tcp" or "udp". Only Linux is supported.
func ProcessAtPort(network, address string) string { return processAtPort(network, address) }

// ProcessAtSocket returns the ID of the process that listens at a Unix socket, or 0 if it is unknown.
// Linux and macOS are supported.
func ProcessAtSocket(path string) (pid int) {
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err != nil {
		return 0
	}
	defer conn.Close()

	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return 0
	}

	controlErr := raw.Control(func(fd uintptr) { pid, err = peerProcess(int(fd)) })
	if controlErr != nil || err != nil {
		return 0
	}
	return pid
}

package portowner

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

func peerProcess(fd int) (int, error) {
	peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return int(peer.Pid), nil
}

func processAtPort(network, address string) string {
	sockets := conflictingSockets(network, address)
	if len(sockets) == 0 {
		return ""
	}

	descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, path := range slices.Backward(descriptors) {  // process 1 comes last, since it holds sockets for others
		if target, err := os.Readlink(path); err != nil || !slices.Contains(sockets, target) {
			continue
		}
		process := filepath.Dir(filepath.Dir(path))
		if name, err := os.ReadFile(filepath.Join(process, "comm")); err == nil {
			return fmt.Sprintf("%s (process %s)", bytes.TrimSpace(name), filepath.Base(process))
		}
	}
	return ""
}

// conflictingSockets returns the link targets of the listening sockets that overlap an address; see proc_net(5).
func conflictingSockets(network, address string) (sockets []string) {
	const localField, remoteField, inodeField = 1, 2, 9
	host, portText, _ := net.SplitHostPort(address)
	wanted := net.ParseIP(host)
	isWildcard := wanted == nil || wanted.IsUnspecified()
	port, _ := strconv.Atoi(portText)

	for _, family := range []string{"", "6"} {
		table, _ := os.ReadFile("/proc/net/" + network + family) // the kernel may lack IPv6
		for line := range strings.Lines(string(table)) {
			fields := strings.Fields(line)
			if len(fields) <= inodeField || !strings.HasSuffix(fields[remoteField], ":0000") { // a listener has no remote port
				continue
			}
			local, hasPort := strings.CutSuffix(fields[localField], fmt.Sprintf(":%04X", port))
			ip := parseKernelAddress(local)
			if overlaps := isWildcard || ip.IsUnspecified() || ip.Equal(wanted); hasPort && overlaps {
				sockets = append(sockets, "socket:["+fields[inodeField]+"]")
			}
		}
	}
	return sockets
}

// parseKernelAddress parses hexadecimal words in the byte order of the host.
func parseKernelAddress(text string) (ip net.IP) {
	words, _ := hex.DecodeString(text)
	for ; len(words) >= 4; words = words[4:] {
		ip = binary.NativeEndian.AppendUint32(ip, binary.BigEndian.Uint32(words))
	}
	return ip
}

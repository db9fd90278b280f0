// Package ports reserves ports on loopback for test nodes, which listen on them repeatedly.
//
// No other cluster of this process receives the same ports, even while no node is listening.
// Neither do other processes, since tests of several packages run concurrently.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

const (
	// firstPort and lastPort are below the range that systems use for outgoing connections, and
	// above the ports of `make run` and those from which PowerDNS picks its source ports at random.
	firstPort, lastPort = 20_000, 32_000
	// blockSize is the number of ports that a process reserves at once. It listens on the first one
	// for its whole lifetime, which reserves the others.
	blockSize = 50
	// maxBlocks is the maximum number of blocks per process. Beyond that, its ports are reused,
	// oldest first.
	maxBlocks = 60
)

var reserved struct {
	sync.Mutex
	blocks []int
	locks  []net.Listener
	next   int // number of ports examined in all blocks
}

// Free returns n ports that are free for TCP and UDP.
func Free(n int) ([]int, error) {
	reserved.Lock()
	defer reserved.Unlock()
	ports := make([]int, 0, n)
	for range maxBlocks * blockSize {
		if len(ports) == n {
			break
		}
		port, err := nextPort()
		if err != nil {
			return nil, err
		}
		if isFree(port) {
			ports = append(ports, port)
		}
	}
	if len(ports) < n {
		return nil, fmt.Errorf("no free ports on loopback between %d and %d (%d required)", firstPort, lastPort, n)
	}
	return ports, nil
}

// nextPort returns the next port of this process. It reserves a new block if possible.
func nextPort() (int, error) {
	const each = blockSize - 1 // the first port is the lock
	i := reserved.next / each
	if i == len(reserved.blocks) && i < maxBlocks {
		if err := reserveBlock(); err != nil && i == 0 {
			return 0, err
		}
	}
	if i >= len(reserved.blocks) {
		reserved.next = 0
		i = 0
	}
	port := reserved.blocks[i] + 1 + reserved.next%each
	reserved.next++
	return port, nil
}

// reserveBlock reserves another block.
func reserveBlock() error {
	const blocks = (lastPort - firstPort) / blockSize
	start := rand.IntN(blocks)
	for i := range blocks {
		first := firstPort + (start+i)%blocks*blockSize
		lock, err := net.Listen("tcp", address("127.0.0.1", first))
		if err == nil {
			reserved.blocks = append(reserved.blocks, first)
			reserved.locks = append(reserved.locks, lock)
			return nil
		}
	}
	return fmt.Errorf("no free block of ports on loopback between %d and %d", firstPort, lastPort)
}

// isFree reports whether a port is free on loopback and on all addresses of this host, which tests
// may use as well.
func isFree(port int) bool {
	// A process that is forked while a probe is open keeps the port in use until it calls exec. On
	// some other systems, package net takes this lock, which is not reentrant.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for _, host := range [...]string{"127.0.0.1", ""} {
		l, err := net.Listen("tcp", address(host, port))
		if err != nil {
			return false
		}
		p, err := net.ListenPacket("udp", address(host, port))
		l.Close()
		if err != nil {
			return false
		}
		p.Close()
	}
	return true
}

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

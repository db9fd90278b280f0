//go:build amd64 || arm64

package xdp

import (
	"fmt"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// frameSize is the size of a frame buffer in bytes, for the largest packet and the headroom of
	// the kernel. Half of it would be too small for a reply of 1232 bytes with the slack of the
	// encoder.
	frameSize = 4096
	frames    = 2 * ringSize
	// fillTarget is the maximum number of free frames that are given to the kernel for receiving. A
	// small number stays in the CPU cache.
	fillTarget = 512
	// replyOffsets is the number of different offsets of replies within their frames, one cache
	// line apart. With a single offset, all replies would share a few lines of the cache.
	replyOffsets = 16
	// reservedFrames is the number of frames reserved for replies.
	reservedFrames = 64
	// idleWait is the maximum sleep of an idle worker in milliseconds.
	idleWait = 1000
	// wakeTries is the maximum number of system calls to make the kernel send the replies in the
	// ring.
	wakeTries = 64
)

// Queue is a receive queue of an interface with its own memory. Only one goroutine may use it.
type Queue struct {
	fd           int
	stop         int // becomes readable when the interface is closed
	memory       []byte
	fill         ring[uint64] // free frames for the kernel to receive packets
	completed    ring[uint64] // frames that the kernel has sent
	received     ring[unix.XDPDesc]
	send         ring[unix.XDPDesc]
	sendConsumed uint32 // consumer index of send, as last read
	free         []uint64
	inKernel     int  // number of frames that the kernel may fill
	prefetchSink byte // has no meaning, but keeps the compiler from removing the reads in Prefetch
	zeroCopy     bool
	poll         [2]unix.PollFd
	wait         unix.Timespec
	packets      atomic.Uint64 // number of received packets
}

func openQueue(iface, number, stop int) (*Queue, error) {
	fd, err := unix.Socket(unix.AF_XDP, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	q := &Queue{fd: fd, stop: stop}
	if err := q.open(iface, number); err != nil {
		q.close()
		return nil, err
	}
	return q, nil
}

func (q *Queue) open(iface, number int) (err error) {
	q.memory, err = unix.Mmap(-1, 0, frames*frameSize, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_POPULATE)
	if err != nil {
		return fmt.Errorf("memory: %w", err)
	}

	region := unix.XDPUmemReg{Addr: uint64(uintptr(unsafe.Pointer(&q.memory[0]))), Len: uint64(len(q.memory)), Size: frameSize}
	_, _, errno := unix.Syscall6(unix.SYS_SETSOCKOPT, uintptr(q.fd), unix.SOL_XDP, unix.XDP_UMEM_REG,
		uintptr(unsafe.Pointer(&region)), unsafe.Sizeof(region), 0)
	if errno != 0 {
		return fmt.Errorf("memory for packets: %w", errno)
	}

	for _, option := range []int{unix.XDP_UMEM_FILL_RING, unix.XDP_UMEM_COMPLETION_RING, unix.XDP_RX_RING, unix.XDP_TX_RING} {
		if err := unix.SetsockoptInt(q.fd, unix.SOL_XDP, option, ringSize); err != nil {
			return fmt.Errorf("ring %d: %w", option, err)
		}
	}

	var offsets unix.XDPMmapOffsets
	if err := q.getsockopt(unix.XDP_MMAP_OFFSETS, unsafe.Pointer(&offsets), unsafe.Sizeof(offsets)); err != nil {
		return fmt.Errorf("rings: %w", err)
	}

	if q.fill, err = newRing[uint64](q.fd, unix.XDP_UMEM_PGOFF_FILL_RING, offsets.Fr); err != nil {
		return err
	}
	if q.completed, err = newRing[uint64](q.fd, unix.XDP_UMEM_PGOFF_COMPLETION_RING, offsets.Cr); err != nil {
		return err
	}
	if q.received, err = newRing[unix.XDPDesc](q.fd, unix.XDP_PGOFF_RX_RING, offsets.Rx); err != nil {
		return err
	}
	if q.send, err = newRing[unix.XDPDesc](q.fd, unix.XDP_PGOFF_TX_RING, offsets.Tx); err != nil {
		return err
	}

	q.free = make([]uint64, 0, frames)
	for i := range uint64(frames) {
		q.free = append(q.free, i*frameSize)
	}
	q.refill()

	// By default, the kernel uses zero-copy if the driver supports it.
	if err := unix.Bind(q.fd,
		&unix.SockaddrXDP{Flags: unix.XDP_USE_NEED_WAKEUP, Ifindex: uint32(iface), QueueID: uint32(number)}); err != nil {
		return fmt.Errorf("queue %d: %w", number, err)
	}

	options, err := unix.GetsockoptInt(q.fd, unix.SOL_XDP, unix.XDP_OPTIONS)
	q.zeroCopy = err == nil && options&unix.XDP_OPTIONS_ZEROCOPY != 0
	return nil
}

func (q *Queue) getsockopt(option int, to unsafe.Pointer, size uintptr) error {
	n := uint32(size)
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(q.fd), unix.SOL_XDP, uintptr(option), uintptr(to),
		uintptr(unsafe.Pointer(&n)), 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// close releases all resources. The worker must have returned.
func (q *Queue) close() {
	_ = unix.Close(q.fd)
	q.fill.close()
	q.completed.close()
	q.received.close()
	q.send.close()
	if q.memory != nil {
		_ = unix.Munmap(q.memory)
		q.memory = nil
	}
}

// refill collects the frames that were sent, and gives free frames to the kernel.
func (q *Queue) refill() {
	put := atomic.LoadUint32(q.completed.producer)
	for ; q.completed.local != put; q.completed.local++ {
		q.free = append(q.free, *q.completed.entry(q.completed.local)&^(frameSize-1))
	}
	atomic.StoreUint32(q.completed.consumer, put)
	if q.inKernel > fillTarget*3/4 {
		return
	}
	for q.inKernel < fillTarget && len(q.free) > reservedFrames {
		last := len(q.free) - 1
		*q.fill.entry(q.fill.local) = q.free[last]
		q.free = q.free[:last]
		q.fill.local++
		q.inKernel++
	}
	atomic.StoreUint32(q.fill.producer, q.fill.local)
}

// Receive waits for packets and returns their number, at most limit. It returns 0 after a timeout
// or when the interface is closed. busy is the time for which a busy worker first waits without
// informing the Go scheduler, or 0.
func (q *Queue) Receive(limit int, busy time.Duration) int {
	q.refill()
	if n := q.available(limit); n > 0 {
		return n
	}
	q.poll = [2]unix.PollFd{{Fd: int32(q.fd), Events: unix.POLLIN}, {Fd: int32(q.stop), Events: unix.POLLIN}}
	if busy > 0 {
		q.wait = unix.Timespec{Nsec: int64(busy)}
		_, _, _ = unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&q.poll)), uintptr(len(q.poll)),
			uintptr(unsafe.Pointer(&q.wait)), 0, 0, 0)
		if n := q.available(limit); n > 0 {
			return n
		}
	}
	_, _ = unix.Poll(q.poll[:], idleWait)
	n := q.available(limit)
	if n == 0 && q.poll[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0 { // the interface was removed, which older kernels report permanently
		_, _ = unix.Poll(q.poll[1:], idleWait)
	}
	return n
}

func (q *Queue) available(limit int) int {
	if q.received.remote == q.received.local {
		q.received.remote = atomic.LoadUint32(q.received.producer)
	}
	return min(int(q.received.remote-q.received.local), limit)
}

// Frame returns packet i of those found by Receive, starting with its Ethernet header. It is valid
// until Flush.
func (q *Queue) Frame(i int) []byte {
	d := q.received.entry(q.received.local + uint32(i))
	return q.memory[d.Addr : d.Addr+uint64(d.Len)]
}

// Prefetch prefetches the first n frames found by Receive. Another core wrote them, so each causes
// a cache miss; this way the misses overlap.
func (q *Queue) Prefetch(n int) {
	for i := range uint32(n) {
		at := q.received.entry(q.received.local + i).Addr
		q.prefetchSink |= q.memory[at] | q.memory[at+cacheLine]
	}
}

// cacheLine is the size of a cache line in bytes.
const cacheLine = 64

// AllocFrame returns memory for one reply, starting with its Ethernet header. It returns nil if
// there is none, or if the ring of replies is full. Before the next call, the memory must be passed
// to Send or ReleaseFrame.
func (q *Queue) AllocFrame() (at uint64, frame []byte) {
	if q.send.local-q.sendConsumed == ringSize {
		q.sendConsumed = atomic.LoadUint32(q.send.consumer)
	}
	if len(q.free) == 0 || q.send.local-q.sendConsumed == ringSize {
		return 0, nil
	}
	last := len(q.free) - 1
	start := q.free[last]
	q.free = q.free[:last]
	at = start + start/frameSize%replyOffsets*cacheLine
	return at, q.memory[at : start+frameSize : start+frameSize]
}

// ReleaseFrame returns the memory of a reply that is not sent.
func (q *Queue) ReleaseFrame(at uint64) { q.free = append(q.free, at&^(frameSize-1)) }

// Send queues a reply of size bytes for the next Flush.
func (q *Queue) Send(at uint64, size int) {
	*q.send.entry(q.send.local) = unix.XDPDesc{Addr: at, Len: uint32(size)}
	q.send.local++
}

// Flush ends a batch: it releases the first n received packets, and sends the replies passed to
// Send and any that the kernel could not accept before.
func (q *Queue) Flush(n int) {
	for i := range n {
		q.free = append(q.free, q.received.entry(q.received.local+uint32(i)).Addr&^(frameSize-1))
	}
	q.packets.Add(uint64(n))
	q.received.local += uint32(n)
	q.inKernel -= n
	atomic.StoreUint32(q.received.consumer, q.received.local)

	if q.send.local != q.send.remote {
		atomic.StoreUint32(q.send.producer, q.send.local)
		q.send.remote = q.send.local
	}

	for try := 0; q.send.needsWakeup() && atomic.LoadUint32(q.send.consumer) != q.send.local && try < wakeTries; try++ {
		_, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(q.fd), 0, 0, unix.MSG_DONTWAIT, 0, 0)
		switch errno {
		case 0, unix.EAGAIN, unix.EBUSY, unix.ENOBUFS, unix.EINTR:
		default:
			return // the interface is down; clients will retry
		}
	}
}

// lost returns the number of packets that were lost because the ring was full. It is safe for
// concurrent use.
func (q *Queue) lost() uint64 {
	var s unix.XDPStatistics
	if q.getsockopt(unix.XDP_STATISTICS, unsafe.Pointer(&s), unsafe.Sizeof(s)) != nil {
		return 0
	}
	return s.Rx_dropped + s.Rx_ring_full
}

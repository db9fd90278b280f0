//go:build amd64 || arm64

package xdp

import (
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ringSize is the number of entries in each ring. It must be a power of two.
const ringSize = 1024

// ring is one of the four rings of a socket, shared with the kernel: one side produces entries, the
// other consumes them, and each updates its own index.
type ring[T any] struct {
	memory                    []byte
	producer, consumer, flags *uint32
	entries                   []T
	local, remote             uint32 // our index, and the kernel's index as last read
}

func newRing[T any](fd int, offset int64, o unix.XDPRingOffset) (r ring[T], err error) {
	var entry T
	r.memory, err = unix.Mmap(fd, offset, int(o.Desc)+ringSize*int(unsafe.Sizeof(entry)),
		unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_POPULATE)
	if err != nil {
		return r, err
	}

	index := func(at uint64) *uint32 { return (*uint32)(unsafe.Pointer(&r.memory[at])) }
	r.producer = index(o.Producer)
	r.consumer = index(o.Consumer)
	r.flags = index(o.Flags)
	r.entries = unsafe.Slice((*T)(unsafe.Pointer(&r.memory[o.Desc])), ringSize)
	return r, nil
}

func (r *ring[T]) close() {
	if r.memory != nil {
		_ = unix.Munmap(r.memory)
		*r = ring[T]{}
	}
}

func (r *ring[T]) entry(i uint32) *T { return &r.entries[i&(ringSize-1)] }

// needsWakeup reports whether the kernel only reads the ring after a system call.
func (r *ring[T]) needsWakeup() bool {
	return atomic.LoadUint32(r.flags)&unix.XDP_RING_NEED_WAKEUP != 0
}

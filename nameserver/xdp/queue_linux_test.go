//go:build amd64 || arm64

package xdp

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

// If the card sends nothing, replies are limited to the size of the ring. More would overwrite
// entries that the kernel has not read yet.
func TestRepliesDoNotOverflowRing(t *testing.T) {
	start := uint32(math.MaxUint32 - 100) // indexes wrap around
	producer := start
	consumer := start
	flags := uint32(0)
	received := uint32(0)
	q := &Queue{memory: make([]byte, frameSize), free: make([]uint64, frames), sendConsumed: start}
	q.send = ring[unix.XDPDesc]{
		producer: &producer, consumer: &consumer, flags: &flags, entries: make([]unix.XDPDesc, ringSize), local: start, remote: start,
	}
	q.received.consumer = &received
	fill := func() (n int) {
		for at, b := q.AllocFrame(); b != nil; at, b = q.AllocFrame() {
			q.Send(at, 100)
			n++
		}
		q.Flush(0)
		return n
	}
	if n := fill(); n != ringSize || producer != start+ringSize {
		t.Errorf("%d replies in a ring of %d; the kernel sees %d", n, ringSize, producer-start)
	}
	if n := fill(); n != 0 {
		t.Errorf("%d more in a full ring", n)
	}
	consumer += 7
	if n := fill(); n != 7 {
		t.Errorf("%d more after 7 were sent", n)
	}
}

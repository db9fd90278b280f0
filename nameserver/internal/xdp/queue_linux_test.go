//go:build amd64 || arm64

package xdp

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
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

	assert.Equal(t, ringSize, fill(), "replies that fit into the empty ring")
	assert.Equal(t, start+ringSize, producer)
	assert.Zero(t, fill(), "replies that fit into the full ring")

	consumer += 7
	assert.Equal(t, 7, fill(), "after 7 were sent")
}

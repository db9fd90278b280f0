//go:build !linux || !(amd64 || arm64)

package xdp

import (
	"net/netip"
	"time"
)

// Interface is not supported on this system.
type Interface struct{}

// Queue is not supported on this system.
type Queue struct{}

// Open returns ErrUnsupported.
func Open(Options) (*Interface, error) { return nil, ErrUnsupported }

// Queues returns nil.
func (*Interface) Queues() []*Queue { return nil }

// Detach does nothing.
func (*Interface) Detach() {}

// Close does nothing.
func (*Interface) Close() {}

// MTU returns 0.
func (*Interface) MTU() int { return 0 }

// FilterPrefixes does nothing.
func (*Interface) FilterPrefixes([]netip.Prefix) error { return nil }

// Stats returns no counters.
func (*Interface) Stats() Stats { return Stats{} }

// Receive returns 0.
func (*Queue) Receive(int, time.Duration) int { return 0 }

// Frame returns nil.
func (*Queue) Frame(int) []byte { return nil }

// Prefetch does nothing.
func (*Queue) Prefetch(int) {}

// AllocFrame returns no memory.
func (*Queue) AllocFrame() (uint64, []byte) { return 0, nil }

// ReleaseFrame does nothing.
func (*Queue) ReleaseFrame(uint64) {}

// Send does nothing.
func (*Queue) Send(uint64, int) {}

// Flush does nothing.
func (*Queue) Flush(int) {}

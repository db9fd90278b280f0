// Package xdp receives UDP queries without the network stack of the kernel: an XDP program on a
// network interface selects them from all packets, and AF_XDP rings in shared memory transport them
// and the replies.
//
// It contains the program, the rings, and the headers around a DNS message. All other packets
// continue to the kernel and thus to the ordinary sockets: TCP, fragments, IP options, other
// addresses, messages other than queries. When the process ends for any reason, the kernel removes
// the program.
//
// The package does not interpret queries.
package xdp

import (
	"errors"
	"net/netip"
)

// Stats contains the packet counters of an interface.
type Stats struct {
	Interface string
	Driver    string // name of the network driver
	Mode      string // "zero-copy" or "copy"; "gone" after the interface was removed, even if a new one has the same name
	Queues    int
	Taken     uint64 // received packets
	Lost      uint64 // packets lost because a ring was full
	HeldOff   uint64 // packets from filtered prefixes that the program dropped
}

// Options configures an Interface.
type Options struct {
	Name string // name of the network interface
	// Bound contains the addresses on which queries are received; an unspecified address stands for
	// all addresses of the host.
	Bound []netip.AddrPort
}

// ErrUnsupported is returned on systems without AF_XDP.
var ErrUnsupported = errors.New("AF_XDP is only supported on Linux (amd64 and arm64)")

// Package memnet is a TCP network in memory, for tests in virtual time (testing/synctest), in which
// the clock stands still while a goroutine waits for a real socket.
package memnet

import (
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// synInterval is the interval at which an unanswered attempt to connect is repeated.
	synInterval = time.Second
	// firstFreePort is the first port of outgoing connections, and of listeners without a port.
	firstFreePort = 32768
)

// Link describes the path of packets from one host to another. The zero value is a local network.
type Link struct {
	IsDown bool          // all packets are lost; TCP delivers the data when the link returns
	MTU    int           // writes of more bytes are lost in the same way; 0: no limit
	Delay  time.Duration // in addition to that of a local network
	Rate   int           // bytes per second of each connection; 0: no limit
}

// route is the direction from one host to another.
type route struct{ from, to netip.Addr }

// Network connects hosts, which are identified by their addresses. It is safe for concurrent use.
type Network struct {
	mu        sync.Mutex // also guards all listeners and pipes
	listeners map[netip.AddrPort]*listener
	links     map[route]Link
	pipes     map[*pipe]struct{}              // until both ends are closed
	ports     int                             // number of ports assigned
	observer  func(data []byte) time.Duration // see Observe
}

// New returns a network without faults.
func New() *Network {
	return &Network{listeners: map[netip.AddrPort]*listener{}, links: map[route]Link{}, pipes: map[*pipe]struct{}{}}
}

// Observe passes each later segment to f, one at a time. f returns a time for which its connection
// stalls, as after a lost packet.
func (n *Network) Observe(f func(data []byte) time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observer = f
}

// SetLink changes one direction between two hosts, also for existing connections.
func (n *Network) SetLink(from, to netip.Addr, l Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[route{from, to}] = l
	n.retransmit()
}

// Heal resets all links.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
	n.retransmit()
}

func (n *Network) retransmit() {
	for p := range n.pipes {
		p.changed.Broadcast()
	}
}

func (n *Network) assignPort(host netip.Addr) netip.AddrPort {
	n.ports++
	return netip.AddrPortFrom(host, uint16(firstFreePort+n.ports%firstFreePort))
}

// Listen is like net.Listen for TCP at a literal address.
func (n *Network) Listen(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.assignPort(at.Addr())
	}
	if n.listeners[at] != nil {
		return nil, opError("listen", at, syscall.EADDRINUSE)
	}
	l := &listener{network: n, address: at, changed: sync.NewCond(&n.mu)}
	n.listeners[at] = l
	return l, nil
}

// Dial is like net.DialTimeout at the host from. It takes one round trip.
func (n *Network) Dial(from netip.Addr, address string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	for ; timeout > 0; timeout -= synInterval {
		n.mu.Lock()
		out := n.links[route{from, to.Addr()}]
		back := n.links[route{to.Addr(), from}]
		n.mu.Unlock()
		if roundTrip := out.latency() + back.latency(); !out.IsDown && !back.IsDown && roundTrip < timeout {
			time.Sleep(roundTrip)
			return n.connect(from, to)
		}
		time.Sleep(min(timeout, synInterval))
	}
	return nil, opError("dial", to, os.ErrDeadlineExceeded)
}

func (n *Network) connect(from netip.Addr, to netip.AddrPort) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	if l == nil {
		return nil, opError("dial", to, syscall.ECONNREFUSED)
	}
	source := n.assignPort(from)
	out := n.newPipe(route{from, to.Addr()})
	back := n.newPipe(route{to.Addr(), from})
	l.backlog = append(l.backlog, &conn{network: n, local: to, remote: source, in: out, out: back})
	l.changed.Broadcast()
	return &conn{network: n, local: source, remote: to, in: back, out: out}, nil
}

func opError(op string, at netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}

type listener struct {
	network *Network
	address netip.AddrPort
	changed *sync.Cond
	backlog []*conn
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) isOpen() bool { return l.network.listeners[l.address] == l }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for ; l.isOpen(); l.changed.Wait() {
		if len(l.backlog) > 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
	}
	return nil, opError("accept", l.address, net.ErrClosed)
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if !l.isOpen() {
		return opError("close", l.address, net.ErrClosed)
	}
	delete(l.network.listeners, l.address)
	for _, c := range l.backlog {
		c.closeLocked()
	}
	l.changed.Broadcast()
	return nil
}

// Host returns the address of node i of a test cluster.
func Host(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 1, byte(i)}) }

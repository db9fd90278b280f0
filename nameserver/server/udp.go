package server

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"

	"github.com/eider-dns/eider/nameserver/internal/xdp"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// socketBuffer is the requested size of socket buffers in bytes, for packets that arrive while
	// a worker is not running. The kernel may grant less.
	socketBuffer = 4 << 20
	// maxUDPQuery is the maximum size of a message in bytes. Longer ones are truncated, which makes
	// them FORMERR. Queries are far smaller, but Terraform sends updates of any size over UDP.
	maxUDPQuery = 16 << 10
	// controlSize is the buffer size for the destination address of a packet in bytes.
	controlSize = 128
)

// udpServer serves DNS over UDP, with one worker for each socket and for each AF_XDP queue.
type udpServer struct {
	*transportBase
	sockets          []udpSocket      // guarded by socketsMu
	xdp              []*xdp.Interface // guarded by socketsMu
	workerPriorities workerPriorities
}

// udpSocket is a bound socket that one goroutine reads.
type udpSocket struct {
	handle   udpHandle
	bound    netip.AddrPort
	wildcard bool // bound to all addresses, so each reply must specify its source address
}

func (u *udpSocket) addr() netip.AddrPort { return u.bound }

// newUDPSocket returns a socket for a bound connection, which it takes over.
func newUDPSocket(conn *net.UDPConn) (udpSocket, error) {
	_ = conn.SetReadBuffer(socketBuffer)
	_ = conn.SetWriteBuffer(socketBuffer)

	bound := conn.LocalAddr().(*net.UDPAddr).AddrPort()
	u := udpSocket{bound: netip.AddrPortFrom(bound.Addr().Unmap(), bound.Port())}
	u.wildcard = u.bound.Addr().IsUnspecified()

	var err error
	if u.wildcard {
		err = enablePacketInfo(conn, u.bound.Addr().Is4())
	}
	if err == nil {
		u.handle, err = takeOver(conn)
	}
	if err != nil {
		_ = conn.Close()
	}
	return u, err
}

// kernelDrops returns the number of packets that the kernel dropped at the open sockets. Shutdown
// removes a socket from the list, under the same lock, before it closes the descriptor.
func (s *udpServer) kernelDrops() (n uint64, ok bool) {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	for i := range s.sockets {
		d, known := s.sockets[i].kernelDrops()
		n += d
		ok = ok || known
	}
	for _, i := range s.xdp {
		n += i.Stats().Lost
	}
	return n, ok
}

// checkSource rejects packets from sources that no legitimate query has, and to which a reply could
// start a loop or an attack (CVE-2024-2169): port 0, services that answer everything, multicast,
// broadcast and unspecified addresses, and this socket itself.
func (u *udpSocket) checkSource(from netip.AddrPort) dropReason {
	switch from.Port() {
	case 0, 7, 13, 17, 19, 37: // echo, daytime, quote of the day, chargen, time
		return dropPort
	case u.bound.Port():
		if from.Addr().Unmap() == u.bound.Addr() {
			return dropSource
		}
	}

	if addr := from.Addr().Unmap(); addr.IsMulticast() || addr.IsUnspecified() || addr == broadcast {
		return dropSource
	}
	return dropNone
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// workerPriorities counts workers by the scheduler preference that their threads obtained.
type workerPriorities struct {
	mu    sync.Mutex
	count map[string]int
}

// raisePriority is called by each UDP worker when it starts. The first worker logs the result.
func (s *udpServer) raisePriority() {
	if s.options.PlainThreads {
		return
	}
	preference := scheduling.PrioritizeWorker(s.options.WorkerNice).String()
	if s.options.WorkerNice >= 0 {
		return
	}

	s.workerPriorities.mu.Lock()
	first := len(s.workerPriorities.count) == 0
	if first {
		s.workerPriorities.count = make(map[string]int)
	}
	s.workerPriorities.count[preference]++
	s.workerPriorities.mu.Unlock()

	if first {
		s.log.Info("raised worker thread priority", slog.String("by", preference), slog.Int("nice", s.options.WorkerNice))
	}
}

package peerconn

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
)

// Limits for connections whose peer is not known yet.
const (
	handshakeTimeout     = 5 * time.Second
	maxHandshakes        = 128  // connections during their handshake
	maxHandshakesPerHost = 32   // the same, from one address
	maxConns             = 1024 // all connections; a cluster of twelve nodes needs about ten for each
	maxJoins             = 128  // connections of the join service, which are unauthenticated without TLS
	maxJoinsPerHost      = 32   // the same, from one address, which several nodes behind NAT may share
	acceptRetryDelay     = 50 * time.Millisecond
)

// ErrClosed means that the port is closed, which is the last step when a node shuts down.
var ErrClosed = clusterinfo.ErrClosed

// Admitter decides which nodes may connect. It must be safe for concurrent use.
type Admitter interface {
	// Self returns the handshake message of this node without service, status and reason.
	Self() Hello
	// Admit returns an error if another node is not a member of this cluster.
	Admit(other *Hello) error
	// Refused is called when another node rejects this one.
	Refused(by *Hello)
}

// Options configures a port.
type Options struct {
	Listener  net.Listener // created by Listen; may be nil if Serve adds one
	Advertise string       // address of this node for other nodes
	Plaintext bool         // allow addresses other than loopback without Keys
	Keys      *pki.Keeper  // certificates for mutual TLS; nil: plaintext
	Gate      Admitter
	Handle    Handler // handles calls
	Log       *slog.Logger
	// Invitations serves hosts that have a token instead of a certificate. It may be nil.
	Invitations *invitation.Server
	// Proof returns the current policy for connections without Keys. It may be nil.
	Proof func() ProofPolicy
	// Dial opens connections. Default: net.DialTimeout.
	Dial func(network, address string, timeout time.Duration) (net.Conn, error)

	// Locate returns the address of a member, or "". If it is set, calls and Raft messages go to IDs
	// instead of addresses, and only to a node that proves this ID in the handshake.
	Locate func(id string) string
	// Disk returns the incarnation of a member as hexadecimal text, or "" if it is unknown. Calls and Raft
	// messages then only go to a node that has this incarnation in the handshake. It may be nil.
	Disk func(id string) string
	// OnUnreachable is called when connecting to a member has failed. It may be nil.
	OnUnreachable func(id string)
	// OnRefusal is called when either side has refused a handshake because of a certificate or a secret.
	// It may be nil.
	OnRefusal func(Refusal)
	// Standing reports whether the disk of a peer with a revoked certificate was removed from the
	// cluster, or else whether it is certainly no member. The peer is told so. It may be nil.
	Standing func(*Hello) (isRemoved, isOut bool)
}

// Port is the TCP port for communication between nodes. It performs the handshake and passes each
// connection to Raft or to the handler of calls. It is safe for concurrent use.
type Port struct {
	options          Options
	stream           atomic.Pointer[Stream]
	rejected         [rejectionReasons]atomic.Uint64
	warnings         LogLimiter    // limits warnings about rejected connections
	ownIdentityConns atomic.Uint64 // number of connections with this node's own identity

	mu         sync.Mutex
	listeners  []net.Listener
	conns      map[net.Conn]*connState
	handshakes []handshake // connections during their handshake, the oldest first
	joins      connCounts  // connections of the join service
	closed     bool
	wg         sync.WaitGroup
}

// connState is what a port knows about an open connection. Port.mu protects it.
type connState struct {
	isEstablished bool      // its handshake is complete
	unprovenSince time.Time // see CloseUnproven
}

// New returns a port. Start makes it accept connections.
func New(o Options) *Port {
	if o.Dial == nil {
		o.Dial = net.DialTimeout
	}
	p := &Port{options: o, conns: map[net.Conn]*connState{}, joins: connCounts{}}
	if o.Listener != nil {
		p.listeners = []net.Listener{o.Listener}
	}
	return p
}

// Start accepts connections of Options.Listener, which must be set, in the background until Close is
// called.
func (p *Port) Start() { p.wg.Go(func() { p.acceptConns(p.options.Listener) }) }

// Serve is like Start for a further listener. After Close, it closes l and returns net.ErrClosed.
func (p *Port) Serve(l net.Listener) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		l.Close()
		return net.ErrClosed
	}
	p.listeners = append(p.listeners, l)
	p.wg.Go(func() { p.acceptConns(l) })
	return nil
}

// Attach passes new connections of other Raft instances to s.
func (p *Port) Attach(s *Stream) { p.stream.Store(s) }

// Detach reverts Attach. Existing connections remain open until s is closed.
func (p *Port) Detach(s *Stream) { p.stream.CompareAndSwap(s, nil) }

// OwnIdentityConns returns the number of incoming connections with the ID and incarnation of this
// node: it has connected to itself, or a copy of it is running.
func (p *Port) OwnIdentityConns() uint64 { return p.ownIdentityConns.Load() }

// Listen opens the port. Without allowRemote, only loopback addresses are allowed.
func Listen(address string, allowRemote bool) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		err = fmt.Errorf("%w; if the host has a new address, change \"raft_loc\"; behind NAT, set \"raft_listen\"", err)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on the cluster port %s: %w", address, err)
	}

	if a, ok := l.Addr().(*net.TCPAddr); ok && !allowRemote && !a.IP.IsLoopback() {
		l.Close()
		return nil, config.PlaintextError("the cluster port " + address)
	}
	return l, nil
}

func (p *Port) acceptConns(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			p.options.Log.Warn("failed to accept a connection", slog.Any("err", err))
			time.Sleep(acceptRetryDelay) // usually a lack of file descriptors
			continue
		}

		host := hostOf(conn.RemoteAddr())
		if !p.registerConn(conn, host) {
			p.rejected[rejectedLimit].Add(1)
			conn.Close()
			continue
		}
		go p.handleConn(conn, host)
	}
}

func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return host
}

// handshake is a connection whose peer is not known yet.
type handshake struct {
	conn net.Conn
	host string
}

// registerConn adds a connection that starts its handshake, for which it may close an older one. It
// returns false if the port is closed or has maxConns connections. Otherwise, the caller must run
// handleConn, which ends the count in p.wg.
func (p *Port) registerConn(conn net.Conn, host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.conns) >= maxConns {
		return false
	}

	p.handshakes = append(p.handshakes, handshake{conn, host})
	p.evictExcessHandshake()
	p.conns[conn] = &connState{}
	p.wg.Add(1)
	return true
}

// evictExcessHandshake closes the oldest handshake of the host that has the most, if a limit is exceeded.
// If new connections were refused instead, silent ones could keep members out. The caller holds p.mu.
func (p *Port) evictExcessHandshake() {
	byHost := map[string]int{}
	most := 0
	for _, h := range p.handshakes {
		byHost[h.host]++
		most = max(most, byHost[h.host])
	}
	if len(p.handshakes) <= maxHandshakes && most <= maxHandshakesPerHost {
		return
	}

	i := slices.IndexFunc(p.handshakes, func(h handshake) bool { return byHost[h.host] == most })
	p.handshakes[i].conn.Close() // its goroutine removes it from p.conns
	p.handshakes = slices.Delete(p.handshakes, i, i+1)
	p.rejected[rejectedLimit].Add(1)
}

// finishHandshake stops counting a connection as a handshake, whether that has succeeded or not. conn
// is the connection as it was accepted, without TLS.
func (p *Port) finishHandshake(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handshakes = slices.DeleteFunc(p.handshakes, func(h handshake) bool { return h.conn == conn })
}

// acquireJoin adds a connection of the join service. It returns false if a limit is exceeded.
func (p *Port) acquireJoin(host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.joins.acquire(host, maxJoins, maxJoinsPerHost)
}

func (p *Port) releaseJoin(host string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.joins.release(host)
}

// connCounts is the number of connections by remote address. The key "" contains the total.
type connCounts map[string]int

// acquire counts a connection. It returns false if a limit is exceeded.
func (c connCounts) acquire(host string, maxTotal, maxPerHost int) bool {
	if c[""] >= maxTotal || c[host] >= maxPerHost {
		return false
	}
	c[""]++
	c[host]++
	return true
}

func (c connCounts) release(host string) {
	c[""]--
	c[host]--
	if c[host] == 0 {
		delete(c, host)
	}
}

// establish ends the handshake of a connection.
func (p *Port) establish(conn net.Conn) {
	conn.SetDeadline(time.Time{})

	p.mu.Lock()
	defer p.mu.Unlock()
	if state := p.conns[conn]; state != nil {
		state.isEstablished = true
	}
}

// closeConn closes and removes a connection.
func (p *Port) closeConn(conn net.Conn) {
	conn.Close()
	p.mu.Lock()
	delete(p.conns, conn)
	p.mu.Unlock()
}

// handleConn performs the handshake on an incoming connection and then passes it on.
func (p *Port) handleConn(raw net.Conn, host string) {
	defer p.wg.Done()

	raw.SetDeadline(time.Now().Add(handshakeTimeout)) // for the whole handshake
	conn, err := p.startTLS(raw, false)               // false: accepted, not dialed
	if err != nil {
		p.finishHandshake(raw)
		p.closeConn(raw)
		p.recordRejection(tlsRejection(err), raw.RemoteAddr(), err)
		return
	}
	if invited, ok := conn.(invitedConn); ok { // stays within the limits for handshakes
		p.options.Invitations.Serve(invited.Conn)
		p.finishHandshake(raw)
		p.closeConn(raw)
		return
	}

	conn, h, err := p.identifyDialer(conn)
	if err != nil {
		p.finishHandshake(raw)
		p.closeConn(conn)
		p.recordRejection(handshakeRejection(err), conn.RemoteAddr(), err)
		return
	}

	h.Host = host
	h.Local = conn.LocalAddr().String()
	if secure, ok := conn.(*secureConn); ok {
		h.Issued = secure.ConnectionState().PeerCertificates[0].NotBefore
	}

	rejection := p.checkHello(&h)
	_, err = conn.Write(p.newHello(h.Service, rejection).append(nil, true))
	p.finishHandshake(raw)
	if rejection != nil || err != nil {
		p.closeConn(conn)
		if rejection != nil {
			p.rejected[rejectedNonMember].Add(1)
		}
		p.options.Log.Debug("rejected the connection of a node", slog.String("node", h.ID), slog.Any("err", rejection))
		return
	}

	p.establish(conn)
	p.dispatchConn(conn, h)
}

// identifyDialer reads the frame of an incoming connection, after the proof of the secret if the dialer offers
// one. Unknown peers get no response. The returned connection replaces conn, also after an error.
func (p *Port) identifyDialer(conn net.Conn) (net.Conn, Hello, error) {
	h, err := readHello(conn, false) // false: a request, not a response
	if errors.Is(err, errProofOffered) && p.options.Keys == nil {
		proven, proofErr := p.answerProof(conn)
		if proofErr != nil {
			return conn, h, proofErr
		}
		conn = proven
		h, err = readHello(conn, false)
	}
	if err != nil {
		return conn, h, err
	}

	if !p.proofPolicy().accepts(provedKeys(conn)) {
		p.demandProof(conn)
		return conn, h, fmt.Errorf("node %q: %w", h.ID, errProofMissing)
	}
	return conn, h, checkPeerID(conn, h.ID)
}

// dispatchConn passes a connection on to its service after the handshake. Raft takes over its
// connections; any other is served until it ends, and is then closed.
func (p *Port) dispatchConn(conn net.Conn, h Hello) {
	if h.Service == ServiceRaft {
		if s := p.stream.Load(); s == nil || !s.deliver(&trackedConn{Conn: conn, onClose: p.closeConn}) {
			p.closeConn(conn)
		}
		return
	}

	if h.Service == ServiceJoin {
		host := h.Host
		if !p.acquireJoin(host) {
			p.rejected[rejectedLimit].Add(1)
			p.closeConn(conn)
			return
		}
		defer p.releaseJoin(host)
	}

	p.serve(conn, h)
	p.closeConn(conn)
}

// newHello returns the handshake message of this node, which is a refusal if rejection is not nil.
func (p *Port) newHello(s Service, rejection error) *Hello {
	h := p.options.Gate.Self()
	h.Service = s
	if rejection != nil {
		h.Status = statusRefused
		h.Reason = rejection.Error()
	}
	return &h
}

// checkHello returns an error if a node must not use the requested service. It also counts the
// connections for OwnIdentityConns.
func (p *Port) checkHello(h *Hello) error {
	self := p.options.Gate.Self()
	if h.ID == self.ID {
		if h.Incarnation == self.Incarnation {
			p.ownIdentityConns.Add(1)
		}
		return fmt.Errorf("this node has the same ID, %q; two nodes must not share an ID", self.ID)
	}

	if h.Service == ServiceJoin {
		return nil
	}

	if h.Service == ServiceRaft && p.stream.Load() == nil {
		return errors.New("this node is not running Raft")
	}
	return p.options.Gate.Admit(h)
}

// CloseConns closes all connections, since the information in their handshakes is outdated.
func (p *Port) CloseConns() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.Close() // its user removes it
	}
}

// Close closes all connections and waits for their goroutines.
func (p *Port) Close() {
	p.mu.Lock()
	p.closed = true
	for c := range p.conns {
		c.Close()
	}
	p.mu.Unlock()

	for _, l := range p.listeners {
		l.Close()
	}
	p.wg.Wait()
}

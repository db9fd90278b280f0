package peerconn

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// joinConnectTimeout is the timeout for connecting while a node looks for a cluster, since most
// other nodes may be down. A busy node may use the rest of the time for the handshake.
const joinConnectTimeout = 2 * time.Second

// dial opens a connection for a service to the node id, or to any node if id is empty. It also
// returns the other node's handshake message.
func (p *Port) dial(id, address string, s Service, timeout time.Duration) (net.Conn, Hello, error) {
	if timeout <= 0 || timeout > handshakeTimeout {
		timeout = handshakeTimeout
	}
	policy := p.proofPolicy()
	attempt := dialAttempt{
		id: id, address: address, service: s, deadline: time.Now().Add(timeout),
		provesSecret: policy.IsOffered || policy.IsRequired, keys: policy.Keys,
	}
	conn, h, err := p.tryDial(attempt)

	// The other node may have another policy: it runs an earlier release, or knows of a later level.
	mayOmitProof := errors.Is(err, errProofFailed) && !policy.IsRequired
	mustAddProof := errors.Is(err, errProofDemanded) && !attempt.provesSecret && len(policy.Keys) > 0
	if (mayOmitProof || mustAddProof) && time.Now().Before(attempt.deadline) {
		attempt.provesSecret = mustAddProof
		conn, h, err = p.tryDial(attempt)
	}

	if errors.Is(err, ErrNoCommonSecret) && p.options.OnRefusal != nil {
		host, _, _ := net.SplitHostPort(address) // it has been dialed
		p.options.OnRefusal(Refusal{Host: host, Err: fmt.Errorf("%w; %s", ErrNoCommonSecret, secretRemedy)})
	}
	return conn, h, err
}

// dialAttempt describes one connection that dial opens.
type dialAttempt struct {
	id       string
	address  string
	service  Service
	deadline time.Time

	provesSecret bool
	keys         [][]byte
}

func (p *Port) tryDial(a dialAttempt) (net.Conn, Hello, error) {
	raw, err := p.connect(a)
	if err != nil {
		return nil, Hello{}, err
	}
	raw.SetDeadline(a.deadline)

	var conn net.Conn
	if a.provesSecret {
		conn, err = p.offerProof(raw, a.keys)
	} else {
		conn, err = p.startTLS(raw, true)
	}
	if err != nil {
		p.closeConn(raw)
		return nil, Hello{}, fmt.Errorf("connect to node at %s: %w", a.address, err)
	}

	h, err := p.exchangeHello(conn, a.id, a.service)
	if err != nil {
		p.closeConn(conn)
		return nil, h, fmt.Errorf("connect to node at %s: %w", a.address, err)
	}
	p.establish(conn)
	return conn, h, nil
}

// connect opens a TCP connection, and adds it to those of the port.
func (p *Port) connect(a dialAttempt) (net.Conn, error) {
	timeout := max(time.Until(a.deadline), time.Millisecond) // 0 would mean no limit
	if a.service == ServiceJoin {
		timeout = min(timeout, joinConnectTimeout)
	}
	conn, err := p.options.Dial("tcp", a.address, timeout)
	if err != nil {
		return nil, err
	}

	isLoopbackOnly := p.options.Keys == nil && !p.options.Plaintext
	if remote, ok := conn.RemoteAddr().(*net.TCPAddr); ok && isLoopbackOnly && !remote.IP.IsLoopback() {
		conn.Close()
		return nil, fmt.Errorf("%s is not a loopback address, but neither \"tls\" nor \"plaintext\" is set", a.address)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		conn.Close()
		return nil, ErrClosed
	}
	p.conns[conn] = &connState{}
	return conn, nil
}

// dialResult contains the results of dial.
type dialResult struct {
	conn  net.Conn
	hello Hello
	err   error
}

// awaitDial returns the result of dial, or the error of ctx if that ends first. Otherwise a peer that
// does not respond would delay the stop of this node by the timeout. A late connection is closed.
func (p *Port) awaitDial(ctx context.Context, dial func() dialResult) dialResult {
	results := make(chan dialResult)
	go func() {
		result := dial()
		select {
		case results <- result:
		case <-ctx.Done():
			if result.err == nil {
				p.closeConn(result.conn)
			}
		}
	}()

	select {
	case result := <-results:
		return result
	case <-ctx.Done():
		return dialResult{err: ctx.Err()}
	}
}

// exchangeHello performs the handshake on an outgoing connection.
func (p *Port) exchangeHello(conn net.Conn, id string, s Service) (Hello, error) {
	// With TLS 1.3, the rejection of this node's certificate arrives after the TLS handshake. It can
	// be read even if the write has failed.
	_, writeErr := conn.Write(p.newHello(s, nil).append(nil, false))
	h, err := readHello(conn, true)
	if secure, ok := conn.(*secureConn); ok && isTLSAlert(err) {
		err = p.options.Keys.ExplainRejection(secure.ConnectionState())
		p.reportRefusal(conn, "", err)
		return h, err
	}
	if err := cmp.Or(writeErr, err); err != nil {
		return h, err
	}
	if err := checkPeerID(conn, h.ID); err != nil {
		return h, err
	}
	if id != "" && h.ID != id {
		return h, fmt.Errorf("node %q responds at this address", h.ID)
	}
	if h.Status == statusRevoked {
		p.reportRefusal(conn, "", clusterinfo.ErrOwnRevoked)
		switch self := p.options.Gate.Self(); {
		case h.Incarnation == self.Incarnation:
			return h, clusterinfo.ErrOwnRemoved
		case h.Cluster == self.Cluster:
			return h, clusterinfo.ErrOwnOut
		}
		return h, clusterinfo.ErrOwnRevoked
	}
	if h.Status == statusProofRequired {
		return h, errProofDemanded
	}
	if h.Status != statusAccepted {
		p.options.Gate.Refused(&h)
		return h, fmt.Errorf("%w: %s", errRefused, h.Reason)
	}
	if s == ServiceJoin {
		return h, nil
	}
	return h, p.options.Gate.Admit(&h)
}

var errNoAddress = errors.New("its address is unknown")

// Target returns ID/DISK@address for a member, or ID@address while its disk is unknown. The argument is
// its ID, or ID/DISK for another disk than that of Options.Disk. Connections are pooled by target, so that
// none is used for another member or disk at the same address, or after its member has moved. Without
// Options.Locate, destinations are addresses, and Target returns its argument.
func (p *Port) Target(member string) string {
	if p.options.Locate == nil || strings.Contains(member, "@") {
		return member
	}

	id, disk, _ := strings.Cut(member, "/")
	if disk == "" && p.options.Disk != nil {
		disk = p.options.Disk(id)
	}
	if disk == "" {
		return id + "@" + p.options.Locate(id)
	}
	return id + "/" + disk + "@" + p.options.Locate(id)
}

// dialTarget opens a connection to a result of Target.
func (p *Port) dialTarget(target string, s Service, timeout time.Duration) (net.Conn, error) {
	member, address, isMember := strings.Cut(target, "@")
	if !isMember {
		return p.dialDisk("", "", target, s, timeout)
	}

	id, disk, _ := strings.Cut(member, "/")
	conn, err := p.dialDisk(id, disk, address, s, timeout)
	if err != nil && p.options.OnUnreachable != nil {
		p.options.OnUnreachable(id)
	}
	return conn, err
}

// dialDisk is like dial, but fails if the node has another incarnation than disk, unless that is empty.
func (p *Port) dialDisk(id, disk, address string, s Service, timeout time.Duration) (net.Conn, error) {
	if address == "" {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errNoAddress}
	}
	conn, h, err := p.dial(id, address, s, timeout)
	if err != nil {
		return nil, err
	}

	if found := hex.EncodeToString(h.Incarnation[:]); disk != "" && found != disk {
		p.closeConn(conn)
		return nil, fmt.Errorf("connect to node at %s: node %q has a different data directory (incarnation %.8s, expected %.8s)",
			address, id, found, disk)
	}
	return conn, nil
}

type targetProvider struct{ port *Port }

func (t targetProvider) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(t.port.Target(string(id))), nil
}

// Targets returns the source of the arguments of Dial, or nil without Options.Locate.
func (s *Stream) Targets() raft.ServerAddressProvider {
	if s.port.options.Locate == nil {
		return nil
	}
	return targetProvider{s.port}
}

// Disconnect closes the outgoing connections to a target.
func (s *Stream) Disconnect(target string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if string(c.dialed) == target {
			c.Conn.Close() // its user removes it
		}
	}
}

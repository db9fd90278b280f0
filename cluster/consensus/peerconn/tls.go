package peerconn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
)

// secureConn is a connection whose peers have authenticated each other as nodes of this cluster.
type secureConn struct {
	*tls.Conn
	raw  net.Conn
	peer pki.Name
}

// Close closes the connection immediately. The close message of TLS could block if the other node
// does not read. It is not needed, since all frames contain their length.
func (c *secureConn) Close() error { return c.raw.Close() }

// invitedConn is a connection whose peer has the token of an invitation, and is not a node.
type invitedConn struct{ *tls.Conn }

// startTLS performs the TLS handshake on a new connection if TLS is configured. The deadline is
// already set, and no other data has been read.
func (p *Port) startTLS(raw net.Conn, dialed bool) (net.Conn, error) {
	if p.options.Keys == nil {
		return raw, nil
	}

	conf := p.options.Keys.NodeServer()
	usage := x509.ExtKeyUsageClientAuth
	deferRevocation(conf)
	if dialed {
		conf = p.options.Keys.NodeClient()
		usage = x509.ExtKeyUsageServerAuth
	} else if p.options.Invitations != nil {
		conf.GetConfigForClient = p.options.Invitations.ConfigFor
	}

	conn, err := pki.Handshake(raw, conf, dialed)
	if _, ok := errors.AsType[*pki.RefusedError](err); ok || isTLSAlert(err) {
		p.reportRefusal(raw, "", err)
	}
	if err != nil {
		return nil, err
	}
	if conn.ConnectionState().NegotiatedProtocol == invitation.Protocol {
		return invitedConn{conn}, nil
	}

	peer, err := p.options.Keys.Peer(conn.ConnectionState(), pki.RoleNode, usage)
	if err != nil {
		if !dialed && errors.Is(err, clusterinfo.ErrRevoked) {
			p.reportRevocation(conn, err)
		}
		return nil, err
	}

	c := &secureConn{conn, raw, peer}
	if !p.replaceConn(raw, c) {
		return nil, ErrClosed
	}
	if !p.options.Keys.Trusts(conn.ConnectionState(), pki.RoleNode) { // CloseUntrusted may have just missed it
		p.closeConn(c)
		return nil, &pki.RefusedError{Err: errors.New("it was revoked during the handshake, or its CA was removed")}
	}
	return c, nil
}

// isTLSAlert reports whether the peer closed the connection with a TLS alert.
func isTLSAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error" // crypto/tls does not export a type for it
}

// replaceConn replaces a connection in the set of open connections.
func (p *Port) replaceConn(old, replacement net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	state, ok := p.conns[old]
	if !ok || p.closed {
		return false
	}
	delete(p.conns, old)
	p.conns[replacement] = state
	return true
}

// checkPeerID returns an error if the node ID in the handshake differs from that in the
// certificate.
func checkPeerID(conn net.Conn, id string) error {
	if c, ok := conn.(*secureConn); ok && c.peer.ID != id {
		return fmt.Errorf("%w: node ID %q with the certificate of node %q", errNotNode, id, c.peer.ID)
	}
	return nil
}

// CloseUntrusted closes connections whose certificate is revoked or whose CA is no longer trusted. It
// is called after either has changed.
func (p *Port) CloseUntrusted() {
	p.mu.Lock()
	var untrusted []*secureConn
	for conn := range p.conns {
		if c, ok := conn.(*secureConn); ok && !p.options.Keys.Trusts(c.ConnectionState(), pki.RoleNode) {
			untrusted = append(untrusted, c)
		}
	}
	p.mu.Unlock()
	for _, c := range untrusted {
		p.options.Log.Info("closed a connection whose certificate or CA is no longer trusted", slog.String("peer", c.peer.ID))
		c.Close() // its user removes it
	}
}

// deferRevocation lets a revoked peer finish the TLS handshake, since the alert would be the same as
// for a wrong clock. The caller must verify the peer again.
func deferRevocation(conf *tls.Config) {
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if err := verify(cs); !errors.Is(err, clusterinfo.ErrRevoked) {
			return err
		}
		return nil
	}
}

// reportRevocation responds to a revoked peer. It reveals only the ID, which the certificate has, too. The
// response repeats the peer's incarnation if its disk was removed, and its cluster if it is not a member.
func (p *Port) reportRevocation(conn *tls.Conn, reason error) {
	peer, err := readHello(conn, false)
	if err != nil { // unread data would reset the connection
		return
	}
	response := Hello{Status: statusRevoked, ID: p.options.Gate.Self().ID}
	if p.options.Standing != nil {
		switch isRemoved, isOut := p.options.Standing(&peer); {
		case isRemoved:
			response.Incarnation = peer.Incarnation
		case isOut:
			response.Cluster = peer.Cluster
		}
	}
	_, _ = conn.Write(response.append(nil, true)) // the caller closes the connection
	p.reportRefusal(conn, peer.ID, reason)
}

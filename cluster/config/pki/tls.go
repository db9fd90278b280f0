package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

// ALPN protocols (RFC 7301), so that a connection to one port cannot be redirected to the other.
const (
	ProtocolCluster = "eider-cluster"
	ProtocolAdmin   = "eider-admin"
)

// RefusedError is returned for a rejected certificate.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return "certificate refused: " + e.Err.Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

// baseConfig returns the common configuration of all connections: TLS 1.3 without resumption, since
// a ticket would stay valid after the trust in a certificate has ended.
func baseConfig(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: protocols, SessionTicketsDisabled: true}
}

// NodeServer returns the configuration of the cluster port, which only accepts nodes of this
// cluster.
func (k *Keeper) NodeServer() *tls.Config {
	c := baseConfig(ProtocolCluster)
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &k.state.Load().pair, nil }
	c.ClientAuth = tls.RequireAnyClientCert // verified below, with the current roots
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if cs.NegotiatedProtocol != ProtocolCluster {
			return &RefusedError{errors.New("the client does not support the protocol " + ProtocolCluster)}
		}
		_, err := k.Peer(cs, RoleNode, x509.ExtKeyUsageClientAuth)
		return err
	}
	return c
}

// NodeClient returns the configuration for connections to the cluster port of other nodes. It
// verifies the node ID instead of the host name.
func (k *Keeper) NodeClient() *tls.Config {
	c := baseConfig(ProtocolCluster)
	c.InsecureSkipVerify = true // VerifyConnection is used instead
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &k.state.Load().pair, nil }
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if cs.NegotiatedProtocol != ProtocolCluster {
			return &RefusedError{errors.New("the server does not support the protocol " + ProtocolCluster)}
		}
		_, err := k.Peer(cs, RoleNode, x509.ExtKeyUsageServerAuth)
		return err
	}
	return c
}

// AdminServer returns the configuration of the admin ports. They accept operators of this cluster,
// and clients without a certificate, which must authenticate in another way.
func (k *Keeper) AdminServer() *tls.Config {
	c := baseConfig(ProtocolAdmin, "http/1.1")
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &k.state.Load().pair, nil }
	c.ClientAuth = tls.RequestClientCert
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if len(cs.PeerCertificates) == 0 {
			return nil
		}
		_, err := k.Peer(cs, RoleOperator, x509.ExtKeyUsageClientAuth)
		return err
	}
	return c
}

// Peer returns the name of the peer, verified with the current roots.
func (k *Keeper) Peer(cs tls.ConnectionState, role Role, usage x509.ExtKeyUsage) (Name, error) {
	name, err := k.trusted().verify(cs.PeerCertificates, usage, k.o.Now())
	name, err = k.checkPeer(cs, name, role, err)

	// Health also reports the operators who are refused because their certificates have expired.
	if role == RoleOperator && (err == nil || k.Trusts(cs, role)) {
		k.operators.add(cs.PeerCertificates[0], k.o.Now())
	}
	return name, err
}

// Trusts reports whether a current CA still trusts the peer of an existing connection. A
// certificate that has expired since the handshake is accepted.
func (k *Keeper) Trusts(cs tls.ConnectionState, role Role) bool {
	if len(cs.PeerCertificates) == 0 {
		return false
	}
	name, err := k.trusted().verify(cs.PeerCertificates, x509.ExtKeyUsageAny, clampToValidity(cs.PeerCertificates[0], k.o.Now()))
	_, err = k.checkPeer(cs, name, role, err)
	return err == nil
}

// CheckNodes sets a further check for the verified certificates of other nodes, in Peer and Trusts.
func (k *Keeper) CheckNodes(check func(id string, cert *x509.Certificate) error) {
	k.checkNode.Store(&check)
}

func (k *Keeper) checkPeer(cs tls.ConnectionState, name Name, role Role, err error) (Name, error) {
	switch check := k.checkNode.Load(); {
	case err != nil:
	case name.Cluster != k.o.Self.Cluster:
		err = fmt.Errorf("%s belongs to another cluster than %s", name, k.o.Self)
	case name.Role != role:
		err = fmt.Errorf("%s does not have the role %s", name, role)
	case role == RoleNode && check != nil:
		err = (*check)(name.ID, cs.PeerCertificates[0])
	}
	if err != nil {
		return Name{}, &RefusedError{err}
	}
	return name, nil
}

// Client is the configuration of an operator's client.
type Client struct {
	CA        string // file with the trusted CA certificates
	Cert, Key string // files of the operator's certificate and key; empty: none
	Cluster   string // name of the cluster; empty: any cluster of the CA
}

// Config loads the files. The configuration accepts any node of the cluster, whatever its host
// name.
func (c Client) Config() (*tls.Config, error) {
	certs, err := loadCAs(c.CA)
	if err != nil {
		return nil, err
	}
	out := baseConfig(ProtocolAdmin)
	if c.Cert != "" {
		pair, err := loadPair(c.Cert, c.Key)
		if err != nil {
			return nil, err
		}
		out.Certificates = []tls.Certificate{pair}
	}
	out.InsecureSkipVerify = true // VerifyConnection is used instead
	out.VerifyConnection = func(cs tls.ConnectionState) error {
		name, err := certs.verify(cs.PeerCertificates, x509.ExtKeyUsageServerAuth, time.Now())
		switch {
		case err != nil:
		case name.Role != RoleNode:
			err = fmt.Errorf("%s is not a node", name)
		case c.Cluster != "" && name.Cluster != c.Cluster:
			err = fmt.Errorf("%s belongs to another cluster than %q", name, c.Cluster)
		}
		if err != nil {
			return &RefusedError{err}
		}
		return nil
	}
	return out, nil
}

// MaxHandshake is the number of bytes that an unauthenticated peer may send. A hello and a
// certificate chain need 4 KiB. Without this limit, crypto/tls would accept 256 KiB for the chain.
const MaxHandshake = 32 << 10

var errHandshakeTooLong = fmt.Errorf("more than %d bytes before the end of the TLS handshake", MaxHandshake)

// boundedConn limits the bytes read during a handshake.
type boundedConn struct {
	net.Conn
	remaining atomic.Int64 // bytes left; unbounded after the handshake
}

const unbounded = -1

func (c *boundedConn) Read(p []byte) (int, error) {
	switch left := c.remaining.Load(); {
	case left == unbounded:
		return c.Conn.Read(p)
	case left == 0:
		return 0, errHandshakeTooLong
	case int64(len(p)) > left:
		p = p[:left]
	}
	n, err := c.Conn.Read(p)
	c.remaining.Add(-int64(n))
	return n, err
}

// Handshake performs a TLS handshake over raw, as the client if isClient is true. It uses the
// deadline of raw, and does not close raw on an error.
func Handshake(raw net.Conn, conf *tls.Config, isClient bool) (*tls.Conn, error) {
	bounded := &boundedConn{Conn: raw}
	bounded.remaining.Store(MaxHandshake)
	conn := tls.Server(bounded, conf)
	if isClient {
		conn = tls.Client(bounded, conf)
	}
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	bounded.remaining.Store(unbounded)
	return conn, nil
}

package admin

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/nameserver/server"
)

// Limits of operator_loc. At a limit, a new connection evicts one that has not authenticated.
const (
	handshakeTimeout        = 5 * time.Second
	maxRemoteConns          = 1024
	maxRemoteConnsPerClient = 256 // from one IPv4 address or IPv6 /56
)

// ListenRemote serves operators on other hosts at a host:port until Close. It requires TLS 1.3 and
// authenticates clients by a certificate or token. It returns the address it listens on.
func (s *socketServer) ListenRemote(addr string, keys *pki.Keeper) (string, error) {
	if keys == nil {
		return "", errors.New("operator_loc requires certificates: set \"tls\"; create them with `eider certificate init`")
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return "", fmt.Errorf("operator_loc %s: %w", addr, err)
	}
	return l.Addr().String(), s.serveListener(server.LimitListener(l, maxRemoteConns, maxRemoteConnsPerClient), keys)
}

// handshake performs the TLS handshake of a remote connection and sets the caller if there is a
// certificate.
func (s *socketServer) handshake(c *adminConn) error {
	raw := c.raw
	raw.SetDeadline(time.Now().Add(handshakeTimeout))
	conn, err := pki.Handshake(raw, c.keys.AdminServer(), false)
	if err != nil {
		return err
	}
	raw.SetDeadline(time.Time{})
	c.Conn = conn
	c.in.Reset(conn)
	if state := conn.ConnectionState(); len(state.PeerCertificates) > 0 {
		name, err := c.keys.Peer(state, pki.RoleOperator, x509.ExtKeyUsageClientAuth)
		if err != nil {
			return err
		}
		cert := tokens.CertificateOf(name.ID, state.PeerCertificates[0])
		c.certificate = &cert
		// If it is revoked, the connection stays unauthenticated, and its first request gets the reason.
		if caller, err := s.accounts.VerifyOperator(cert, c.caller.From); err == nil {
			c.caller = caller
			c.markAuthenticated()
		}
	}
	return nil
}

// markAuthenticated protects a remote connection from eviction for the rest of its life.
func (c *adminConn) markAuthenticated() {
	if limited, ok := c.raw.(fairshare.Conn); ok {
		limited.SetBusy(true)
	}
}

// logRejected logs a connection that was not authenticated.
func (s *socketServer) logRejected(c *adminConn, err error) {
	s.accounts.CountRefusal()
	s.log.Debug("operator connection refused", slog.String("from", c.raw.RemoteAddr().String()), slog.Any("err", err))
}

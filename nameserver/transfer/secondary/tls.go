package secondary

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/util/httpclient"
)

const (
	// schemeTLS is the prefix of primaries that use TLS.
	schemeTLS = "tls://"
	// tlsPort is the default port for TLS (RFC 9103 section 7.3).
	tlsPort = 853
	// pinPrefix is the prefix of the SHA-256 hash of a server's public key (RFC 7858 section 4.2).
	pinPrefix = "pin-sha256="
	// protocolDoT is the ALPN protocol ID (RFC 9103 section 7.1).
	protocolDoT = "dot"
	// maxServerName limits the length of a server name in bytes.
	maxServerName = 253
)

// errTLS is wrapped by errors about a failed TLS connection to a reachable primary.
var errTLS = errors.New("TLS connection failed")

// parseServer parses the part after '#': the name in the server's certificate, or a pin.
func parseServer(s string) (string, error) {
	if pin, ok := strings.CutPrefix(s, pinPrefix); ok {
		if sum, err := base64.StdEncoding.Strict().DecodeString(pin); err != nil || len(sum) != sha256.Size {
			return "", errors.New("the pin is not a base64-encoded SHA-256 hash; `kdig -d +tls @ADDR` shows it")
		}
		return s, nil
	}

	s = strings.ToLower(strings.TrimSuffix(s, "."))
	if addr, err := netip.ParseAddr(s); err == nil && addr.Zone() == "" {
		return addr.Unmap().String(), nil
	}

	isInvalid := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-._", r) }
	if s == "" || len(s) > maxServerName || strings.ContainsFunc(s, isInvalid) {
		return "", errors.New("invalid server name after #; a key must be specified before it")
	}
	return s, nil
}

// publicKeyPin returns the pin of a certificate's key.
func publicKeyPin(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return pinPrefix + base64.StdEncoding.EncodeToString(sum[:])
}

// tlsConfig returns the configuration for a primary. With a name or a pin it implements the strict
// profile of RFC 8310, otherwise the opportunistic one, which encrypts the connection without
// authenticating the server.
func (c *Client) tlsConfig() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{protocolDoT}, InsecureSkipVerify: true}
	switch server := c.Primary.Server; {
	case server == "":
	case strings.HasPrefix(server, pinPrefix): // names, CAs and dates are irrelevant (RFC 7858 section 4.2)
		conf.VerifyConnection = func(cs tls.ConnectionState) error {
			if got := publicKeyPin(cs.PeerCertificates[0]); got != server {
				return fmt.Errorf("wrong server key %s, expected %s", got, server)
			}
			return nil
		}
	default:
		conf.ServerName = server
		conf.InsecureSkipVerify = false
		if c.Roots == nil {
			httpclient.TrustPublicCAs()
			break
		}
		roots, err := c.Roots()
		if err != nil {
			return nil, err
		}
		conf.RootCAs = roots
	}
	return conf, nil
}

// startTLS starts TLS on a connection, if the primary uses it. It closes the connection on an
// error.
func (c *Client) startTLS(ctx context.Context, conn net.Conn) (net.Conn, error) {
	if !c.Primary.TLS {
		return conn, nil
	}
	conf, err := c.tlsConfig()
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("%w: %w", errTLS, err)
	}
	secured := tls.Client(conn, conf)
	_ = conn.SetDeadline(time.Now().Add(dialTimeout))
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%w: %w", errTLS, explainTLS(explainNetworkError(err)))
	}
	_ = conn.SetDeadline(time.Time{})
	return secured, nil
}

// explainTLS adds a hint to the error of a handshake.
func explainTLS(err error) error {
	var (
		recordErr    tls.RecordHeaderError
		authorityErr x509.UnknownAuthorityError
		netErr       net.Error
	)
	switch {
	case errors.As(err, &netErr) && netErr.Timeout(): // a server for plain text waits for the rest of the supposed query
		return fmt.Errorf("the handshake timed out; check that this is the port for TLS: %w", err)
	case errors.As(err, &recordErr):
		return fmt.Errorf("the server at this port does not use TLS: %w", err)
	case errors.As(err, &authorityErr):
		return fmt.Errorf("%w; add its CA to primary_ca_file, or specify its key: #%sBASE64", err, pinPrefix)
	}
	return err
}

// RootsIn returns a function that reads the CAs of primaries from a file. It is called for each
// connection, so that a new file is used without a reload. It returns nil if file is empty.
func RootsIn(file string) func() (*x509.CertPool, error) {
	if file == "" {
		return nil
	}
	return func() (*x509.CertPool, error) {
		pool := x509.NewCertPool()
		if err := httpclient.AddCAs(pool, file); err != nil {
			return nil, fmt.Errorf("cannot read the CAs of primaries: %w", err)
		}
		return pool, nil
	}
}

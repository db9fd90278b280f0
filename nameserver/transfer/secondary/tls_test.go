package secondary

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"io/fs"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// certificateFor returns a self-signed certificate that can also be used as a CA.
func certificateFor(t *testing.T, name string) (tls.Certificate, *x509.Certificate) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)

	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}

	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, cert
}

// RFC 9103 section 9, RFC 7858 section 4: no query is sent to a server that fails authentication.
func TestPrimaryOverTLS(t *testing.T) {
	pair, cert := certificateFor(t, "ns1.example")
	_, stranger := certificateFor(t, "ns1.example")
	roots := func(certs ...*x509.Certificate) func() (*x509.CertPool, error) {
		pool := x509.NewCertPool()
		for _, c := range certs {
			pool.AddCert(c)
		}
		return func() (*x509.CertPool, error) { return pool, nil }
	}

	reply := func(q *dns.Msg) []*dns.Msg { return []*dns.Msg{answer(t, q, "SOA 5")} }
	start := func(maxVersion uint16) *primary {
		l, err := tls.Listen("tcp", "127.0.0.1:0",
			&tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"dot"}, MaxVersion: maxVersion})
		require.NoError(t, err)
		return servePrimary(t, l, reply)
	}

	good := start(0)
	old := start(tls.VersionTLS12)
	mailServer, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer mailServer.Close()

	go func() {
		if c, err := mailServer.Accept(); err == nil {
			_, _ = c.Write([]byte("220 mail.example ESMTP\r\n"))
			_, _ = io.Copy(io.Discard, c)
			c.Close()
		}
	}()

	tests := []struct {
		rule, server string
		roots        func() (*x509.CertPool, error)
		at           *primary
		want         string // part of the error
	}{
		{rule: "opportunistic", server: "", roots: roots(), at: good, want: ""},
		{rule: "name and CA", server: "ns1.example", roots: roots(cert), at: good, want: ""},
		{rule: "another name", server: "ns2.example", roots: roots(cert), at: good, want: "valid for ns1.example, not ns2.example"},
		{rule: "another CA", server: "ns1.example", roots: roots(stranger), at: good, want: "primary_ca_file"},
		{rule: "CAs of the system", server: "ns1.example", at: good, want: "primary_ca_file"},
		{
			rule:   "CAs not available",
			server: "ns1.example",
			roots:  func() (*x509.CertPool, error) { return nil, fs.ErrNotExist },
			at:     good,
			want:   "not exist",
		},
		{rule: "pin without a CA", server: publicKeyPin(cert), at: good, want: ""},
		{rule: "another pin", server: publicKeyPin(stranger), roots: roots(cert), at: good, want: "wrong server key " + publicKeyPin(cert)},
		{rule: "RFC 9103 7.2: TLS 1.2", server: "", at: old, want: "protocol version"},
		{rule: "not a TLS server", server: "", at: &primary{l: mailServer}, want: "does not use TLS"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			at := tt.at.addr()
			at.TLS = true
			at.Server = tt.server
			c := &Client{Primary: at, Roots: tt.roots}

			_, _, err := c.SOA(t.Context(), zoneName)

			if tt.want == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, tt.want)
			assert.ErrorIs(t, err, errTLS)
			assert.True(t, unreachable(err))
		})
	}

	assert.Len(t, good.queries, 3, "one query for each successful authentication")
	assert.Empty(t, old.queries)
}

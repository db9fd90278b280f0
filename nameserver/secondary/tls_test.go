package secondary

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// certificateFor returns a self-signed certificate that can also be used as a CA.
func certificateFor(t *testing.T, name string) (tls.Certificate, *x509.Certificate) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	cert, err := x509.ParseCertificate(der)
	must(t, err)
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
	start := func(most uint16) *primary {
		l, err := tls.Listen("tcp", "127.0.0.1:0",
			&tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"dot"}, MaxVersion: most})
		must(t, err)
		return servePrimary(t, l, reply)
	}
	good := start(0)
	old := start(tls.VersionTLS12)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer other.Close()
	go func() {
		if c, err := other.Accept(); err == nil {
			_, _ = c.Write([]byte("220 mail.example ESMTP\r\n"))
			_, _ = io.Copy(io.Discard, c)
			c.Close()
		}
	}()
	for _, tt := range []struct {
		rule, server string
		roots        func() (*x509.CertPool, error)
		at           *primary
		want         string // part of the error
	}{
		{"opportunistic", "", roots(), good, ""},
		{"name and CA", "ns1.example", roots(cert), good, ""},
		{"another name", "ns2.example", roots(cert), good, "valid for ns1.example, not ns2.example"},
		{"another CA", "ns1.example", roots(stranger), good, "primary_ca_file"},
		{"CAs of the system", "ns1.example", nil, good, "primary_ca_file"},
		{"CAs not available", "ns1.example", func() (*x509.CertPool, error) { return nil, fs.ErrNotExist }, good, "not exist"},
		{"pin without a CA", publicKeyPin(cert), nil, good, ""},
		{"another pin", publicKeyPin(stranger), roots(cert), good, "wrong server key " + publicKeyPin(cert)},
		{"RFC 9103 7.2: TLS 1.2", "", nil, old, "protocol version"},
		{"not a TLS server", "", nil, &primary{l: other}, "does not use TLS"},
	} {
		at := tt.at.addr()
		at.TLS = true
		at.Server = tt.server
		c := &Client{Primary: at, Roots: tt.roots}
		_, _, err := c.SOA(t.Context(), zoneName)
		if (err == nil) != (tt.want == "") ||
			(err != nil && (!strings.Contains(err.Error(), tt.want) || !errors.Is(err, errTLS) || !unreachable(err))) {
			t.Errorf("%s: SOA returned %v, want the TLS error %q (empty: none)", tt.rule, err, tt.want)
		}
	}
	if len(good.queries) != 3 || len(old.queries) > 0 {
		t.Errorf("queries: %v and %v", good.queries, old.queries)
	}
}

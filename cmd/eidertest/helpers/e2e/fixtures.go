package e2e

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/geoipfile"
)

// ZoneText is the zone file that most tests load. It has one name of each kind that they query.
const ZoneText = `$ORIGIN zone.test.
$TTL 300
@      SOA ns1 hostmaster 10 3600 900 1209600 60
       NS  ns1
ns1    A   192.0.2.1
www    A   192.0.2.80
gone   A   192.0.2.99
*.wild TXT "any"
`

// ExampleZone returns the path of the example zone file, which uses most record types.
func ExampleZone(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs("../../../examples/example.org.zone")
	require.NoError(t, err)
	return path
}

// TLSServerName is the name in the certificates of docs/proxies.md.
const TLSServerName = "ns1.example.com"

// ServerCertificate holds the files of a certificate for the name server and of its CA.
type ServerCertificate struct {
	Authority     *pki.CA
	CA, Cert, Key string
	Pin           string
}

func NewServerCertificate(t *testing.T) *ServerCertificate {
	t.Helper()
	dir := t.TempDir()
	c := &ServerCertificate{
		CA:   filepath.Join(dir, "ca.pem"),
		Cert: filepath.Join(dir, "fullchain.pem"),
		Key:  filepath.Join(dir, "privkey.pem"),
	}
	var err error
	c.Authority, err = pki.NewCA("anyone", time.Now(), 48*time.Hour)
	require.NoError(t, err)
	require.NoError(t, pki.WriteBundle(c.CA, []*x509.Certificate{c.Authority.Cert}))
	c.Renew(t, 12*time.Hour)
	return c
}

// Renew replaces the certificate files and returns the new expiration time.
func (c *ServerCertificate) Renew(t *testing.T, lifetime time.Duration) time.Time {
	t.Helper()
	cert, key, err := c.Authority.Issue(pki.Name{Cluster: "anyone", Role: pki.RoleNode, ID: "ns1"},
		[]string{TLSServerName}, time.Now(), lifetime)
	require.NoError(t, err)
	require.NoError(t, pki.WritePair(c.Cert, c.Key, []*x509.Certificate{cert}, key, true))
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	c.Pin = "pin-sha256=" + base64.StdEncoding.EncodeToString(sum[:])
	return cert.NotAfter
}

func ExampleZoneFile(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs("../../../examples/example.org.zone")
	require.NoError(t, err)
	return path
}

func WriteGeoIPDatabase(t *testing.T, dir string, networks [][3]string) string {
	t.Helper()
	path, err := geoipfile.Write(dir, networks)
	require.NoError(t, err)
	return path
}

func WriteFile(t *testing.T, path, text string) string {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

package clustercmd

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
)

// writeCompanyCA writes ca.pem and ca.key to a new directory, and returns it.
func writeCompanyCA(t *testing.T, usages ...x509.ExtKeyUsage) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	key, err := pki.EncodeKey(private)
	require.NoError(t, err)

	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Company"}, IsCA: true, BasicConstraintsValid: true,
		NotAfter: time.Now().Add(24 * time.Hour), ExtKeyUsage: usages,
	}
	ca.Raw, err = x509.CreateCertificate(rand.Reader, ca, ca, public, private)
	require.NoError(t, err)

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(dir+"/ca.pem", pki.Bundle{CAs: []*x509.Certificate{ca}}.Encode(), 0o600))
	require.NoError(t, os.WriteFile(dir+"/ca.key", key, 0o600))
	return dir
}

func TestCAOnlyForServersIsRefused(t *testing.T) {
	dir := writeCompanyCA(t, x509.ExtKeyUsageServerAuth)
	var created newCluster
	created.Config = config.Default()

	err := created.openCA(dir + "/ca.pem:" + dir + "/ca.key")

	assert.ErrorContains(t, err, "valid for TLS servers and clients")
}

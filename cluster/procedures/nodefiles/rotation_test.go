package nodefiles

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
)

func TestFilesNeverUndoCARotation(t *testing.T) {
	newCA := func(age time.Duration) string {
		ca, err := pki.NewCA("eider", time.Now().Add(-age), 24*time.Hour)
		require.NoError(t, err)
		return string(encodeCertificate(ca.Cert))
	}

	old := newCA(time.Hour)
	next := newCA(0)
	path := filepath.Join(t.TempDir(), "ca.pem")
	tests := []struct{ name, installed, offered, advice string }{
		{name: "new host", installed: "", offered: next + old},
		{name: "rotation", installed: old, offered: next + old},
		{name: "renewal during a rotation", installed: next + old, offered: next + old},
		{name: "retirement", installed: next + old, offered: next},
		{name: "host has missed the rotation", installed: old, offered: next},
		{name: "source has missed the rotation", installed: next + old, offered: old, advice: "rotate-ca"},
		{name: "old archive", installed: next, offered: old, advice: "rotate-ca"},
		{name: "source has missed the retirement", installed: next, offered: next + old, advice: "retire-ca"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			require.NoError(t, os.WriteFile(path, []byte(tt.installed), 0o600))

			err := checkCAs(path, []byte(tt.offered))

			if tt.advice == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.advice)
			}
		})
	}
}

func TestKeyOfAnExternalCAIsNeitherPassedOnNorRemoved(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	company := &x509.Certificate{Subject: pkix.Name{CommonName: "Company"}, IsCA: true, BasicConstraintsValid: true}
	company.Raw, err = x509.CreateCertificate(rand.Reader, company, company, public, private)
	require.NoError(t, err)
	keyText, err := pki.EncodeKey(private)
	require.NoError(t, err)

	dir := t.TempDir()
	caFile := filepath.Join(dir, "ca.pem")
	require.NoError(t, os.WriteFile(caFile, encodeCertificate(company), 0o600))
	require.NoError(t, installCAKey(caKeyDir(dir), keyText))

	keyFile, mayPassOn := CAKeyFile(dir, caFile)
	require.NoError(t, RemoveRetiredKeys(dir, caFile, pki.Bundle{}))

	assert.False(t, mayPassOn)
	assert.FileExists(t, keyFile)
}

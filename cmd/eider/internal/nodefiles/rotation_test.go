package nodefiles

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/pki"
)

func TestFilesNeverUndoCARotation(t *testing.T) {
	newCA := func(age time.Duration) string {
		ca, err := pki.NewCA("eider", time.Now().Add(-age), 24*time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return string(encodeCertificate(ca.Cert))
	}
	old := newCA(time.Hour)
	next := newCA(0)
	path := filepath.Join(t.TempDir(), "ca.pem")
	for _, tt := range []struct{ rule, installed, offered, advice string }{
		{"new host", "", next + old, ""},
		{"rotation", old, next + old, ""},
		{"renewal during a rotation", next + old, next + old, ""},
		{"retirement", next + old, next, ""},
		{"host has missed the rotation", old, next, ""},
		{"source has missed the rotation", next + old, old, "rotate-ca"},
		{"old archive", next, old, "rotate-ca"},
		{"source has missed the retirement", next, next + old, "retire-ca"},
	} {
		if err := os.WriteFile(path, []byte(tt.installed), 0o600); err != nil {
			t.Fatal(err)
		}
		err := checkCAs(path, []byte(tt.offered))
		if (err == nil) != (tt.advice == "") || (err != nil && !strings.Contains(err.Error(), tt.advice)) {
			t.Errorf("%s: %v, want the advice %q", tt.rule, err, tt.advice)
		}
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

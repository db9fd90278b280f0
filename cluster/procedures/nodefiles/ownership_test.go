//go:build unix

package nodefiles

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
)

func TestRootPassesOnOnlyWhatTheOwnerOfALinkCanRead(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("it needs root")
	}
	const other = 65534
	for _, tt := range []struct {
		rule                 string
		linkOwner, fileOwner int
		mode                 os.FileMode
		isRead               bool
	}{
		{"a link of root", 0, 0, 0o600, true},
		{"a link to a file of its owner", other, other, 0o600, true},
		{"a link to a file of root", other, 0, 0o600, false},
		{"a link to a public file in a private directory", other, 0, 0o644, false},
	} {
		dir := t.TempDir()
		private := t.TempDir()
		link := filepath.Join(dir, "extra.pem")
		target := filepath.Join(private, "key")
		err := errors.Join(os.Chmod(private, 0o700), os.WriteFile(target, []byte("key"), tt.mode), os.Chown(target, tt.fileOwner, 0),
			os.Symlink(target, link), os.Lchown(link, tt.linkOwner, 0))
		require.NoError(t, err)
		_, _, err = readConfigured(dir, link)
		assert.Equal(t, tt.isRead, err == nil, "%s: readConfigured = %v, want success: %t", tt.rule, err, tt.isRead)
		err = CheckLinks(link)
		assert.Equal(t, tt.linkOwner == 0, err == nil, "%s, to write in a directory of root", tt.rule)
	}
}

func TestOnlyKeysOfRetiredCAsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	cas := map[string]*x509.Certificate{}
	for _, name := range []string{"ca.key", "replaced-old.key", "replaced-unknown.key"} {
		ca, err := pki.NewCA("eider", time.Now(), time.Hour)
		require.NoError(t, err)
		require.NoError(t, ca.WriteKey(filepath.Join(caKeyDir(dir), name)))
		cas[name] = ca.Cert
	}

	caFile := filepath.Join(dir, "ca.pem")
	both := []*x509.Certificate{cas["ca.key"], cas["replaced-old.key"]}
	require.NoError(t, pki.WriteBundle(caFile, both))

	require.NoError(t, RemoveRetiredKeys(dir, caFile, pki.Bundle{CAs: both[:1], Transitional: both[1:]}))

	assert.NoFileExists(t, filepath.Join(caKeyDir(dir), "replaced-old.key"))
	assert.FileExists(t, filepath.Join(caKeyDir(dir), "replaced-unknown.key"))
	assert.FileExists(t, filepath.Join(caKeyDir(dir), "ca.key"))
}

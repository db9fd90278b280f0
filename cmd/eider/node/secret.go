package node

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/store/record"
)

// prepareSecret creates the secret file of a single node in its data directory. It creates none
// for a member of a larger cluster or for existing keys, which need the original file.
func (n *Node) prepareSecret(status cluster.Status) {
	s := n.settings
	if n.hasEncryptedKeys() {
		n.warnAboutUnusedSecret()
		return
	}
	if !s.CreateSecret || !n.isOnlyNode() || status.Voters+status.NonVoters > 1 {
		return
	}
	path := s.Config.SecretFile
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err := access.Init(path); err != nil {
		n.log.Warn("failed to create the secret file", slog.Any("err", err))
		return
	}
	n.log.Info("secret file created; backups do not contain it, so keep a copy", slog.String("file", path))
}

// hasEncryptedKeys reports whether the store has TSIG keys, a keytab or keys of zones.
func (n *Node) hasEncryptedKeys() bool {
	view := n.store.View()
	defer view.Close()
	for range view.ZoneSettings(record.ZoneSigning) {
		return true
	}
	return access.KeyCount(view) > 0 || gss.HasKeytab(view)
}

// warnAboutUnusedSecret logs a warning if the node once ran without a configuration, and the
// configuration that it has now names another secret.
func (n *Node) warnAboutUnusedSecret() {
	path := filepath.Join(n.settings.Node.DataDir, config.SecretFileName)
	if former := access.NewSecret(path).Fingerprint(); former != access.NoSecret && former != n.secret.Fingerprint() {
		n.log.Warn("the data directory has another secret than secret_file", slog.String("file", path))
	}
}

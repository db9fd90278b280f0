package node

import (
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/cmd/eider/internal/hostnames"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
)

// isOnReadOnlyDisk reports whether err is due to a read-only disk that also holds the node's data.
// Such a node accepts no changes, and should answer queries even without its other files.
func (d *dataFiles) isOnReadOnlyDisk(err error) bool {
	own := &d.settings.Node
	return errors.Is(err, syscall.EROFS) && datadir.ReadOnlyDir(own.DataDir, own.LogDir(own.DataDir)) != ""
}

// openAudit opens audit_file. On a read-only disk, it uses the log of the node instead.
func (d *dataFiles) openAudit() (*audit.Log, error) {
	log, err := audit.Open(d.settings.Node.ID, d.settings.Node.AuditFile, d.log)
	if d.isOnReadOnlyDisk(err) {
		return audit.Open(d.settings.Node.ID, "", d.log)
	}
	return log, err
}

// listenAdmin opens the admin socket, unless it is on a read-only disk.
func (n *Node) listenAdmin() error {
	open := func(address string) error { _, err := n.admin.Listen(address); return err }
	err := n.names.Bind(hostnames.Listener{Key: "admin_loc", Address: n.settings.Node.AdminLoc, Open: open})
	if n.files.isOnReadOnlyDisk(err) {
		n.log.Warn("admin socket not created", slog.Any("err", err))
		return nil
	}
	return err
}

// BackUpReadOnlyDir writes a backup of the checkpoint in a read-only data directory, whose node has
// no admin socket. isComplete is false if the node had applied later entries of its log.
func BackUpReadOnlyDir(dir, version string, w io.Writer) (isComplete bool, err error) {
	id, err := datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile))
	if err != nil {
		return false, err
	}
	header, err := backUpStoreFile(filepath.Join(dir, storeFile), backup.Header{Cluster: id.Name, Node: id.ID, Version: version}, w)
	if err == nil && header.Index < id.CatchUpTo {
		err = errCatchingUp
	}
	return header.Index >= raftlog.CommittedBefore(dir, id.LogID), err
}

// backUpStoreFile writes a backup of a store that no node has opened, and returns the complete header.
func backUpStoreFile(path string, header backup.Header, w io.Writer) (backup.Header, error) {
	st, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return header, err
	}
	header.ClusterID, header.Made = datadir.Token(st.Cluster()).String(), time.Now().UTC()
	header, err = backup.Write(st, header, w)
	return header, errors.Join(err, st.Close())
}

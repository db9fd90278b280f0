package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/node/internal/hostnames"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/scheduling"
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

	header.ClusterID = datadir.Token(st.Cluster()).String()
	header.Made = time.Now().UTC()
	header, err = backup.Write(st, header, w)
	return header, errors.Join(err, st.Close())
}

// watchReadOnlyMount returns a channel that receives an error when a disk has become writable, but
// not for this process. systemd gives a service its own mounts, which stay read-only when the host
// remounts the disk. Only a new start by systemd replaces them. Without systemd the channel is nil,
// since the node may never be started again after an exit.
func (d *dataFiles) watchReadOnlyMount(ctx context.Context) <-chan error {
	if !d.isReadOnly() || os.Getenv(systemdSocket) == "" {
		return nil
	}

	own := &d.settings.Node
	outdated := make(chan error, 1)
	// A mount that is read-only on purpose must not cause an exit after each start.
	dir := d.inspection.ReadOnly
	if !slices.Contains(fileSystemOptions(dir), "ro") {
		return nil
	}

	d.log.Info("waiting for the disk to become writable")
	go func() {
		for range scheduling.Ticks(ctx, systemdInterval) {
			if slices.Contains(fileSystemOptions(dir), "rw") && datadir.ReadOnlyDir(own.DataDir, own.LogDir(own.DataDir)) != "" {
				outdated <- fmt.Errorf("the disk of %s is writable again, but the mounts of this service are not; "+
					"exiting, so that systemd starts the node again", dir)
				return
			}
		}
	}()
	return outdated
}

// fileSystemOptions returns the options of the file system that contains dir, as opposed to those of
// its mount (proc_pid_mountinfo(5)). It returns nil if they are unknown.
func fileSystemOptions(dir string) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	mount := lastField(fmt.Sprintf("/proc/self/fdinfo/%d", f.Fd()), "mnt_id:")
	return strings.FieldsFunc(lastField("/proc/self/mountinfo", mount), func(r rune) bool { return r == ',' })
}

// lastField returns the last field of the line of a file whose first field is key, or "".
func lastField(path, key string) string {
	text, _ := os.ReadFile(path) // only Linux has these files
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == key {
			return fields[len(fields)-1]
		}
	}
	return ""
}

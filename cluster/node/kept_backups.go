package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// A node that has lost its data may start empty under its old name. Its backups would then replace those
// with the lost data, one each day. The log index shows the loss, since it never decreases otherwise.
//
// So before the node writes a backup with a lower index than its newest one, it *keeps* that one: it
// gives it a name that the schedule ignores. Health names the file until an operator removes it.
//
// A backup is due at once while the newest one has a higher index. A day later, the new log might have
// passed that index. The new backup then is the newest, so the others of the lost data expire as usual.

const (
	// keptSuffix replaces backupSuffix in the name of a kept backup.
	keptSuffix = "-kept" + backupSuffix
	// keptCheckInterval is the interval at which the schedule checks whether kept backups still exist.
	keptCheckInterval = 5 * time.Second
)

// laterBackup returns the name of the newest readable backup if that has a higher index than the
// store, or else "". names are sorted by time.
func (b *backupSchedule) laterBackup(names []string) string {
	for _, name := range slices.Backward(names) {
		header, err := backup.ReadHeader(filepath.Join(b.config.Dir, name))
		if err != nil {
			continue
		}
		if header.Index > b.writer.store.Current().Index {
			return name
		}
		break
	}
	return ""
}

// keepLaterBackup renames the result of laterBackup.
func (b *backupSchedule) keepLaterBackup() error {
	names, err := b.names()
	if err != nil {
		return err
	}
	name := b.laterBackup(names)
	if name == "" {
		return nil
	}

	// If the backup after a renaming fails, its next attempt must not rename the next older one.
	from := filepath.Join(b.config.Dir, name)
	to := strings.TrimSuffix(from, backupSuffix) + keptSuffix
	if kept := b.findKept(); len(kept) > 0 && filepath.Base(kept[len(kept)-1]) > filepath.Base(to) {
		return nil
	}

	if err := os.Rename(from, to); err != nil {
		return fmt.Errorf("keep a backup with later data: %w", err)
	}
	b.writer.log.Warn("kept a backup that has later data than this node", slog.String("file", to))
	b.findKept()
	return atomicfile.SyncDir(b.config.Dir)
}

// findKept returns the absolute paths of the kept backups, oldest first, and stores them for the status.
func (b *backupSchedule) findKept() (paths []string) {
	dir, err := filepath.Abs(b.config.Dir)
	if err != nil {
		dir = b.config.Dir
	}

	entries, _ := os.ReadDir(dir) // sorted; the next backup reports an unreadable directory
	for _, e := range entries {
		stem, isKept := strings.CutSuffix(e.Name(), keptSuffix)
		if _, isOwn := b.timeOf(stem + backupSuffix); isKept && isOwn {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}

	b.kept.Store(&paths)
	return paths
}

// keptBackups returns the last result of findKept, without an access to the directory.
func (b *backupSchedule) keptBackups() []string {
	if paths := b.kept.Load(); paths != nil {
		return *paths
	}
	return nil
}

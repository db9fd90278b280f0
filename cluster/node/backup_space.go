package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Backups must not take the space that the node needs. On a disk that also has the store or the log,
// they leave a reserve: room for two copies of the store, as for a snapshot and a rewrite, and enough
// that health reports no lack of space while one copy exists.
//
// For that reserve, the node deletes the oldest backups in the default directory, before each backup
// and in between. It never deletes the newest one. An operator who has chosen a directory has also
// chosen how many backups stay there, so in that directory a backup that does not fit only fails.

// spaceCheckInterval is the interval at which the node checks the reserve between backups.
const spaceCheckInterval = time.Second

// diskSpace is the space of a file system in bytes.
type diskSpace struct{ free, total uint64 }

// lackedReserve returns the bytes that a disk lacks for the reserve and for further backups of a store.
func (d diskSpace) lackedReserve(storeSize, backups uint64) uint64 {
	reserve := max(2*storeSize, minHealthySpace(d.total)+storeSize)
	needed := reserve + backups*storeSize
	return needed - min(needed, d.free)
}

// isDefault reports whether the schedule writes to the default directory.
func (b *backupSchedule) isDefault() bool {
	return b.config.Dir == filepath.Join(b.writer.settings.Node.DataDir, config.DefaultBackupDir)
}

// lackedSpace returns the bytes that must become free for the reserve and for a number of further
// backups. It is 0 if the directory is on a disk of its own, or if its space is unknown.
func (b *backupSchedule) lackedSpace(backups uint64) uint64 {
	dir := b.config.Dir
	own := &b.writer.settings.Node
	if !atomicfile.SameDisk(dir, own.DataDir) && !atomicfile.SameDisk(dir, own.LogDir(own.DataDir)) {
		return 0
	}

	free, total, ok := atomicfile.DiskSpace(dir)
	storeSize, err := b.writer.store.SnapshotSize()
	if !ok || err != nil {
		return 0
	}
	return diskSpace{free, total}.lackedReserve(uint64(storeSize), backups)
}

// expendable returns the backups that may be deleted for space, oldest first.
func (b *backupSchedule) expendable() []fs.FileInfo {
	if !b.isDefault() {
		return nil
	}

	names, _ := b.names() // the next backup reports an unreadable directory
	var files []fs.FileInfo
	for _, name := range names[:max(len(names)-1, 0)] {
		if file, err := os.Stat(filepath.Join(b.config.Dir, name)); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// expendableSpace returns the bytes that the node would free on the disk of dir if that lacked space.
func (bw *backupWriter) expendableSpace(dir string) (size uint64) {
	b := bw.schedule.Load()
	if b == nil || !b.isDefault() || !atomicfile.SameDisk(dir, b.config.Dir) {
		return 0
	}
	for _, file := range b.expendable() {
		size += uint64(file.Size())
	}
	return size
}

// freeSpace deletes the oldest expendable backups until these have had a size of lacked bytes. It
// counts sizes, since some file systems report free space only after a delay.
func (b *backupSchedule) freeSpace(lacked uint64) (stillLacked uint64, err error) {
	if err := b.writer.inspection.DataDir.Check(); err != nil {
		return lacked, err
	}

	for _, file := range b.expendable() {
		if lacked == 0 {
			break
		}

		path := filepath.Join(b.config.Dir, file.Name())
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return lacked, err
		}
		b.writer.log.Info("deleted an old backup to leave space for the node", slog.String("file", path))
		lacked -= min(lacked, uint64(file.Size()))
	}
	return lacked, nil
}

// makeRoom returns an error unless a new backup fits next to the reserve.
func (b *backupSchedule) makeRoom() error {
	lacked := b.lackedSpace(1)
	if lacked == 0 {
		return nil
	}

	// backup.keep may have been lowered, and would otherwise wait for a backup that succeeds.
	if b.prune(b.config.Dir, b.config.Keep) == nil {
		lacked = b.lackedSpace(1)
	}

	lacked, err := b.freeSpace(lacked)
	if err != nil || lacked == 0 {
		return err
	}
	return fmt.Errorf("it does not fit in %s, since the node needs the rest of that disk; "+
		"free %d MiB, or set backup.dir to another disk", b.config.Dir, lacked>>20+1)
}

// keepReserve deletes default backups when other files need their space, until ctx ends.
func (bw *backupWriter) keepReserve(ctx context.Context) {
	job := bw.settings.Jobs.Add("deleting backups for space") // works on each node
	ticker := scheduling.NewTicker(spaceCheckInterval)
	defer ticker.Stop()

	for ticker.Wait(ctx) {
		// A running backup has made its room, and temporarily uses a part of the reserve.
		b := bw.schedule.Load()
		if b == nil || !b.isDefault() || !b.writing.TryLock() {
			continue
		}

		var err error
		if lacked := b.lackedSpace(0); lacked > 0 && len(b.expendable()) > 0 {
			_, err = b.freeSpace(lacked)
		}
		b.writing.Unlock()
		job.Finish(err)
	}
}

package checkpoint

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/store/util/disk"
)

// The data of a node is *in doubt* once the state in memory has contradicted the store's file or its index of
// names. The node keeps answering queries, but sends no snapshots. A repair or a received snapshot ends that.
// So does a restart, unless doubtFile exists.

// doubtFile exists while the store's file is one that was written from damaged memory. Such a file
// passes all checks, so a restart would otherwise hide the damage.
const doubtFile = "store-in-doubt"

// DataInDoubt reports whether the node has found its own data to be damaged. If a restart does not
// cure that, mark is the path of the file that records it.
func (f *FSM) DataInDoubt() (isInDoubt bool, mark string) {
	if f.isFileInDoubt.Load() {
		return true, f.doubtPath()
	}
	return f.store.IsMemoryDamaged(), ""
}

func (f *FSM) doubtPath() string {
	path := filepath.Join(f.options.Dir, doubtFile)
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return path
}

// loadDoubt restores the doubt of an earlier process, unless the store's file has been removed since, so that
// the store is empty.
func (f *FSM) loadDoubt() {
	if _, err := os.Lstat(f.doubtPath()); err != nil {
		return
	}

	f.isFileInDoubt.Store(true)
	if f.store.Durable().Index == 0 {
		f.clearDoubt()
		return
	}

	f.store.MarkMemoryDamaged()
}

// recordDoubt is called before a file that was written from damaged memory replaces the store's file.
// The sync of that rename also makes the mark durable.
func (f *FSM) recordDoubt() {
	file, err := f.options.Disk.OpenFile(f.doubtPath(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		f.isFileInDoubt.Store(true)
		err = errors.Join(file.Sync(), file.Close())
	}
	if err != nil {
		f.log.Error("failed to update the mark of a store in doubt", slog.Any("err", err))
	}
}

// clearDoubt is called when the store's file has been replaced by other data.
func (f *FSM) clearDoubt() {
	if !f.isFileInDoubt.Swap(false) {
		return
	}
	if err := disk.RemoveIfThere(f.options.Disk, f.doubtPath()); err != nil {
		f.log.Error("failed to update the mark of a store in doubt", slog.Any("err", err))
	}
}

package disk

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Windows refuses to flush a directory that is open for reading. NTFS has a journal for their entries.
const canSyncDirectories = false

// openFile opens a file so that it can be renamed and removed while it is open. os.Root permits that,
// unlike os.OpenFile.
func openFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() { // a link may lead out of the root
		return os.OpenFile(name, flag, mode)
	}
	dir, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.OpenFile(filepath.Base(name), flag, mode)
}

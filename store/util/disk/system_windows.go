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
func openFile(name string, flag int, mode fs.FileMode) (File, error) {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() { // a link may lead out of the root
		return os.OpenFile(name, flag, mode)
	}
	dir, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	f, err := dir.OpenFile(filepath.Base(name), flag, mode)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &renamableFile{f, info}, nil
}

// renamableFile remembers which file it is. After a rename, Wine reports another volume for its handle.
type renamableFile struct {
	*os.File
	info fs.FileInfo
}

func (f *renamableFile) Unwrap() *os.File { return f.File }

// identify returns the description of an open file for os.SameFile.
func identify(f File) (fs.FileInfo, error) {
	if r, ok := f.(*renamableFile); ok {
		return r.info, nil
	}
	return f.Stat()
}

//go:build !windows

package disk

import (
	"io/fs"
	"os"
)

const canSyncDirectories = true

func openFile(name string, flag int, mode fs.FileMode) (File, error) {
	return os.OpenFile(name, flag, mode)
}

func identify(f File) (fs.FileInfo, error) { return f.Stat() }

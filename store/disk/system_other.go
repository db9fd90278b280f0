//go:build !windows

package disk

import (
	"io/fs"
	"os"
)

const canSyncDirectories = true

func openFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, mode)
}

//go:build unix

package admin

import (
	"io/fs"
	"os"
	"syscall"
)

// isPrivate reports whether only the user of this process, and root, can enter a directory.
func isPrivate(dir fs.FileInfo) bool {
	const enterByOthers = 0o011
	owner := int(dir.Sys().(*syscall.Stat_t).Uid)
	return dir.Mode()&enterByOthers == 0 && (owner == os.Geteuid() || owner == 0)
}

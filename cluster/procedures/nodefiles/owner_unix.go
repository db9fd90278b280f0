//go:build unix

package nodefiles

import (
	"io/fs"
	"syscall"
)

// withoutWaiting keeps the opening of a named pipe from blocking.
const withoutWaiting = syscall.O_NONBLOCK

func ownerOf(info fs.FileInfo) account {
	s := info.Sys().(*syscall.Stat_t)
	return account{int(s.Uid), int(s.Gid)}
}

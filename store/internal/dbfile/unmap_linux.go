package dbfile

import (
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// unmapPages removes the pages of the file from the resident set. The mapping is shared and
// read-only, so no data is lost, and it stays at its address while tx is open. It is best effort.
func unmapPages(tx *bbolt.Tx) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, tx.DB().Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED)
}

//go:build unix

package audit

import "syscall"

// openFlags makes opening a pipe without a reader fail (ENXIO) instead of blocking, and enables
// write deadlines.
const openFlags = syscall.O_NONBLOCK

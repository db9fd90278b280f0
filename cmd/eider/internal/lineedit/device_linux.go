package lineedit

import "golang.org/x/sys/unix"

const (
	getMode     = unix.TCGETS
	setMode     = unix.TCSETS
	disabledKey = 0 // _POSIX_VDISABLE
)

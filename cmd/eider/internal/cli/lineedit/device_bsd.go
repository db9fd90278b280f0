//go:build darwin || freebsd

package lineedit

import "golang.org/x/sys/unix"

const (
	getMode     = unix.TIOCGETA
	setMode     = unix.TIOCSETA
	disabledKey = 0xff // _POSIX_VDISABLE
)

func foregroundGroup(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.TIOCGPGRP) }

package lineedit

import "golang.org/x/sys/unix"

const (
	getMode     = unix.TCGETS
	setMode     = unix.TCSETS
	disabledKey = 0 // _POSIX_VDISABLE
)

func foregroundGroup(fd int) (int, error) {
	group, err := unix.IoctlGetUint32(fd, unix.TIOCGPGRP) // IoctlGetInt is wrong on big-endian systems
	return int(group), err
}

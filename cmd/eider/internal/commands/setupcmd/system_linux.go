package setupcmd

import "golang.org/x/sys/unix"

func isClockUnsynchronized() bool {
	state, err := unix.Adjtimex(&unix.Timex{}) // without modes, it only reads
	return err == nil && state == unix.TIME_ERROR
}

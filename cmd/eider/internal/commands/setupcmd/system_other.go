//go:build !linux

package setupcmd

func isClockUnsynchronized() bool { return false }

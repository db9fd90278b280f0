package eidertest

import "syscall"

// parentDeath makes the kernel kill a node when the test process dies.
func parentDeath() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

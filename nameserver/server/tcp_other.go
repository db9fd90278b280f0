//go:build !linux

package server

import "syscall"

// setListenOptions does nothing on this system.
func setListenOptions(_, _ string, _ syscall.RawConn) error { return nil }

// interrupt does nothing on this system.
func (l *tcpListener) interrupt() {}

// startWorkers starts no workers on this system: each connection has its own goroutine.
func (s *tcpServer) startWorkers() bool { return false }

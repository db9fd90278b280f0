//go:build !linux

package server

// filterSources does nothing: on this system packet loss cannot be measured, so it is never called.
func (s *udpServer) filterSources([]uint64) error { return nil }

//go:build !linux

package nameserver

// filterSources does nothing: on this system packet loss cannot be measured, so it is never called.
func (s *udpServer) filterSources([]uint64) error { return nil }

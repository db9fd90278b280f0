package server

import (
	"errors"
	"fmt"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// filterSources makes the kernel drop most packets from these prefixes at all UDP sockets.
func (s *udpServer) filterSources(prefixes []uint64) error {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	var errs []error
	for i := range s.sockets {
		u := &s.sockets[i]
		if err := ratelimit.SetSocketFilter(u.handle, prefixes, u.bound.Addr().Is4()); err != nil {
			errs = append(errs, fmt.Errorf("set socket filter: %w", err))
		}
	}
	return errors.Join(append(errs, s.filterSourcesXDP(prefixes))...)
}

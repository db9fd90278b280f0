package nameserver

import (
	"errors"
	"fmt"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// filterSources makes the kernel drop most packets from these prefixes at all UDP sockets.
func (s *Server) filterSources(prefixes []uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for i := range s.udp {
		u := &s.udp[i]
		if err := ratelimit.SetSocketFilter(u.handle, prefixes, u.bound.Addr().Is4()); err != nil {
			errs = append(errs, fmt.Errorf("set socket filter: %w", err))
		}
	}
	return errors.Join(append(errs, s.filterSourcesXDP(prefixes))...)
}

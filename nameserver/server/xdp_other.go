//go:build !linux

package server

import "github.com/eider-dns/eider/nameserver/internal/xdp"

func (s *udpServer) startXDP() {
	if len(s.options.XDP) > 0 {
		s.log.Warn("AF_XDP is unavailable; using sockets only", "err", xdp.ErrUnsupported)
	}
}

//go:build !linux

package nameserver

import "github.com/eider-dns/eider/nameserver/xdp"

func (s *udpServer) startXDP() {
	if len(s.options.XDP) > 0 {
		s.log.Warn("AF_XDP is unavailable; using sockets only", "err", xdp.ErrUnsupported)
	}
}

package server

import (
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestListenErrorHints(t *testing.T) {
	at := netip.MustParseAddrPort("192.0.2.1:53")
	for cause, want := range map[error]string{
		syscall.EACCES: "CAP_NET_BIND_SERVICE", syscall.EADDRINUSE: "sport = :53", syscall.EADDRNOTAVAIL: "behind NAT",
	} {
		if err := withHint(at, os.NewSyscallError("bind", cause)); !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}

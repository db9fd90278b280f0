package secondary

import (
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestNetworkErrorsArePlain(t *testing.T) {
	for _, tt := range []struct {
		op    string
		cause error
		want  string
	}{
		{"dial", os.NewSyscallError("connect", syscall.ECONNREFUSED), "connection refused; check"},
		{"dial", os.NewSyscallError("connect", syscall.EHOSTUNREACH), syscall.EHOSTUNREACH.Error()},
		{"dial", os.ErrDeadlineExceeded, "no response to the connection attempt"},
		{"read", os.ErrDeadlineExceeded, "timeout while waiting for the primary"},
		{"read", os.NewSyscallError("read", syscall.ECONNRESET), syscall.ECONNRESET.Error()},
	} {
		err := explainNetworkError(&net.OpError{Op: tt.op, Net: "tcp", Err: tt.cause})
		if !strings.HasPrefix(err.Error(), tt.want) || !errors.Is(err, tt.cause) || unreachable(err) != (tt.op == "dial") {
			t.Errorf("%s, %v: %q, want %q", tt.op, tt.cause, err, tt.want)
		}
	}
}

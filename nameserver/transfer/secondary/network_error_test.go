package secondary

import (
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNetworkErrorsArePlain(t *testing.T) {
	tests := []struct {
		op    string
		cause error
		want  string
	}{
		{op: "dial", cause: os.NewSyscallError("connect", syscall.ECONNREFUSED), want: "connection refused; check"},
		{op: "dial", cause: os.NewSyscallError("connect", syscall.EHOSTUNREACH), want: syscall.EHOSTUNREACH.Error()},
		{op: "dial", cause: os.ErrDeadlineExceeded, want: "no response to the connection attempt"},
		{op: "read", cause: os.ErrDeadlineExceeded, want: "timeout while waiting for the primary"},
		{op: "read", cause: os.NewSyscallError("read", syscall.ECONNRESET), want: syscall.ECONNRESET.Error()},
	}

	for _, tt := range tests {
		t.Run(tt.op+": "+tt.cause.Error(), func(t *testing.T) {
			err := explainNetworkError(&net.OpError{Op: tt.op, Net: "tcp", Err: tt.cause})

			assert.Regexp(t, "^"+tt.want, err.Error())
			assert.ErrorIs(t, err, tt.cause)
			assert.Equal(t, tt.op == "dial", unreachable(err), "only a failed connection attempt makes a primary unreachable")
		})
	}
}

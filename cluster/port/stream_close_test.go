package port

import (
	"errors"
	"net"
	"testing"
	"time"
)

func TestClosingAStreamEndsItsDials(t *testing.T) {
	p := &Port{}
	stream := NewStream(p)
	p.options.Dial = func(string, string, time.Duration) (net.Conn, error) {
		stream.Close()
		<-t.Context().Done() // a host that never responds
		return nil, t.Context().Err()
	}

	if _, err := stream.Dial("192.0.2.1:4321", time.Second); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want %v", err, net.ErrClosed)
	}
}

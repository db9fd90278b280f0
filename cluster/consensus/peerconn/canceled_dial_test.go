package peerconn

import (
	"context"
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

	if _, err := stream.Dial("192.0.2.1:4321", time.Second); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

func TestCancelingAJoinEndsItsDial(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p := &Port{}
	p.options.Dial = func(string, string, time.Duration) (net.Conn, error) {
		cancel()
		<-t.Context().Done()
		return nil, t.Context().Err()
	}

	if _, _, err := NewClientPool(p).Join(ctx, "192.0.2.1:4321", 0, nil); !errors.Is(err, ErrNotSent) {
		t.Errorf("got %v, want %v", err, ErrNotSent)
	}
}

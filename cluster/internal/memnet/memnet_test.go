package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var client, server = netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")

const address = "127.0.0.3:1"

func connect(t *testing.T, n *Network) (dialed, accepted net.Conn) {
	l, err := n.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if dialed, err = n.Dial(client, address, time.Second); err != nil {
		t.Fatal(err)
	}
	if accepted, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	return dialed, accepted
}

func TestLinksDelayDataButLoseNone(t *testing.T) {
	const outage = time.Minute
	for _, tt := range []struct {
		rule string
		link Link
		size int
		want time.Duration
	}{
		{"more than the window", Link{}, 3 * window, 0},
		{"delay", Link{Delay: 2 * time.Second}, 10, 2 * time.Second},
		{"rate", Link{Rate: 10_000}, 50_000, 5 * time.Second},
		{"down", Link{IsDown: true}, 10, outage},
		{"within the MTU", Link{MTU: 1000}, 1000, 0},
		{"beyond the MTU", Link{MTU: 1000}, 1001, outage},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New()
				from, to := connect(t, n)
				n.SetLink(client, server, tt.link)
				time.AfterFunc(outage, n.Heal)
				start := time.Now()
				go func() {
					from.Write(make([]byte, tt.size))
					from.Close()
				}()
				got, err := io.ReadAll(to)
				if took := time.Since(start).Truncate(time.Second); err != nil || len(got) != tt.size || took != tt.want {
					t.Errorf("%d bytes after %v (%v), want %d after %v", len(got), took, err, tt.size, tt.want)
				}
			})
		})
	}
}

func TestErrorsAreThoseOfTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := func(target error) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				if !errors.Is(err, target) {
					t.Errorf("got %v, want %v", err, target)
				}
			}
		}
		n := New()
		from, to := connect(t, n)
		data := make([]byte, 2*window)
		want(syscall.ECONNREFUSED)(n.Dial(client, address, time.Second))
		from.SetDeadline(time.Now().Add(time.Second))
		want(os.ErrDeadlineExceeded)(from.Write(data))
		want(os.ErrDeadlineExceeded)(from.Read(data))
		from.Close()
		want(net.ErrClosed)(from.Read(data))
		want(syscall.EPIPE)(to.Write(data))
		n.SetLink(server, client, Link{IsDown: true})
		want(os.ErrDeadlineExceeded)(n.Dial(client, address, 3*time.Second))
	})
}

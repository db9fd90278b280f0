package memnet

import (
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var client, server = netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")

const address = "127.0.0.3:1"

func connect(t *testing.T, n *Network) (dialed, accepted net.Conn) {
	l, err := n.Listen(address)
	require.NoError(t, err)
	defer l.Close()
	dialed, err = n.Dial(client, address, time.Second)
	require.NoError(t, err)
	accepted, err = l.Accept()
	require.NoError(t, err)
	return dialed, accepted
}

func TestLinksDelayDataButLoseNone(t *testing.T) {
	const outage = time.Minute
	tests := []struct {
		rule string
		link Link
		size int
		want time.Duration
	}{
		{rule: "more than the window", link: Link{}, size: 3 * window, want: 0},
		{rule: "delay", link: Link{Delay: 2 * time.Second}, size: 10, want: 2 * time.Second},
		{rule: "rate", link: Link{Rate: 10_000}, size: 50_000, want: 5 * time.Second},
		{rule: "down", link: Link{IsDown: true}, size: 10, want: outage},
		{rule: "within the MTU", link: Link{MTU: 1000}, size: 1000, want: 0},
		{rule: "beyond the MTU", link: Link{MTU: 1000}, size: 1001, want: outage},
	}

	for _, tt := range tests {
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
				took := time.Since(start).Truncate(time.Second)

				require.NoError(t, err)
				assert.Len(t, got, tt.size)
				assert.Equal(t, tt.want, took)
			})
		})
	}
}

func TestErrorsAreThoseOfTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := func(target error) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				assert.ErrorIs(t, err, target)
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

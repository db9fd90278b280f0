package peerconn

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Methods for these tests.
const (
	propose Method = 'p'
	read    Method = 'r'
	status  Method = 's'
)

// A call that times out on a previously idle connection must not cancel other pending calls. The
// connection is closed when it has been silent for long enough since the first call.
func TestSilentConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		c := newClient(near, maxRequest, func() { near.Close() })
		time.Sleep(2 * silenceTimeout)
		first := make(chan error, 1)

		go func() {
			_, err := c.call(t.Context(), propose, nil)
			first <- err
		}()

		synctest.Wait()
		for silent := time.Duration(0); silent <= silenceTimeout; silent += silenceTimeout / 4 {
			require.True(t, c.isOpen(), "closed %v after the call", silent)
			ctx, cancel := context.WithTimeout(t.Context(), silenceTimeout/4)
			_, err := c.call(ctx, read, nil)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				require.ErrorIs(t, err, errConnLost)
			}
		}
		assert.ErrorIs(t, <-first, errConnLost, "first call")

		far.Close()
		synctest.Wait()
	})
}

// The time of silence starts with the last received data, even if that was the response to a later
// call.
func TestSilenceAfterLaterResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		out := make(chan frame, 1)
		go func() { _ = writeFrames(far, out, t.Context().Done()) }()

		go func() {
			in := bufio.NewReader(far)
			for {
				q, err := readFrame(in, maxRequest)
				if err != nil {
					return
				}
				if Method(q.kind) == read {
					out <- frame{seq: q.seq, kind: responseOK, payload: nil}
				}
			}
		}()

		c := newClient(near, maxRequest, func() { near.Close() })
		lost := make(chan struct{})
		go func() {
			defer close(lost)
			ctx, cancel := context.WithTimeout(t.Context(), 2*silenceTimeout)
			defer cancel()
			_, _ = c.call(ctx, propose, nil)
		}()

		time.Sleep(silenceTimeout / 2)
		_, err := c.call(t.Context(), read, nil)
		require.NoError(t, err)
		<-lost
		assert.False(t, c.isOpen())

		far.Close()
		synctest.Wait()
	})
}

// Several calls share a connection. Responses may arrive in a different order, and the connection
// may be lost.
func TestCalls(t *testing.T) {
	client, server := net.Pipe()
	release := make(chan struct{})
	go serveCalls(server, Hello{}, memberLimits, func(_ context.Context, _ Hello, m Method, payload []byte) ([]byte, error) {
		switch string(payload) {
		case "slow":
			<-release
		case "new":
			return nil, fmt.Errorf("another text: %w", ErrUnknownCall)
		case "bad":
			return nil, errors.New("unknown item")
		}

		return payload, nil
	})

	c := newClient(client, maxRequest, func() { client.Close() })
	slow := make(chan error, 1)
	go func() {
		b, err := c.call(context.Background(), status, []byte("slow"))
		if err == nil && string(b) != "slow" {
			err = fmt.Errorf("got %q", b)
		}
		slow <- err
	}()

	var remote RemoteError

	t.Run("a fast call overtakes a slow one", func(t *testing.T) {
		b, err := c.call(context.Background(), status, []byte("fast"))
		require.NoError(t, err)
		assert.Equal(t, "fast", string(b))
	})

	t.Run("an unknown call is recognized by its code", func(t *testing.T) {
		_, err := c.call(context.Background(), status, []byte("new"))
		assert.True(t, IsRemote(err, ErrUnknownCall))
		assert.ErrorAs(t, err, &remote)
	})

	t.Run("another error keeps its text", func(t *testing.T) {
		_, err := c.call(context.Background(), status, []byte("bad"))
		require.ErrorAs(t, err, &remote)
		assert.Equal(t, "unknown item", remote.Error())
	})

	t.Run("the slow call gets its own response", func(t *testing.T) {
		close(release)
		assert.NoError(t, <-slow)
	})

	t.Run("a call that is too large is not sent", func(t *testing.T) {
		_, err := c.call(context.Background(), status, make([]byte, maxRequest))
		assert.ErrorIs(t, err, ErrNotSent)
	})

	t.Run("no call is sent after the connection is lost", func(t *testing.T) {
		server.Close()
		<-c.done
		_, err := c.call(context.Background(), status, nil)
		assert.ErrorIs(t, err, ErrNotSent)
	})
}

// While a connection to an unreachable host is being established, neither the first caller nor
// later ones wait longer than their own timeouts. Later calls use the connection when it is
// established.
func TestCallersDoNotWaitForConnecting(t *testing.T) {
	p := testPort(t, "a")
	other := testPort(t, "b")
	unreachable := make(chan struct{})
	dial := p.options.Dial

	p.options.Dial = func(network, address string, timeout time.Duration) (net.Conn, error) {
		<-unreachable
		return dial(network, address, timeout)
	}

	pool := NewClientPool(p)
	address := other.options.Listener.Addr().String()
	canceled := make(chan struct{})
	close(canceled)

	for _, first := range []bool{true, false} {
		_, err := pool.CallUntil(t.Context(), canceled, address, propose, nil)
		assert.ErrorIs(t, err, ErrNotSent, "first call %t, canceled", first)

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		_, err = pool.Call(ctx, address, propose, nil)
		assert.ErrorIs(t, err, ErrNotSent, "first call %t, timeout", first)
		assert.ErrorIs(t, err, context.DeadlineExceeded, "first call %t, timeout", first)

		cancel()
	}

	close(unreachable)
	c, err := pool.connect(t.Context(), nil, address) // the other side closes it immediately
	require.NoError(t, err)
	assert.NotNil(t, c, "after the host is reachable again")
}

// Decoding a frame must not allocate more than was received.
func FuzzFrame(f *testing.F) {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	request := frame{1, byte(status), []byte("x")}
	require.NoError(f, request.write(w))
	w.Flush()
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		if fr, err := readFrame(bufio.NewReader(bytes.NewReader(data)), maxRequest); err == nil {
			require.LessOrEqual(t, len(fr.payload), len(data), "%d bytes decoded to %d", len(data), len(fr.payload))
		}
	})
}

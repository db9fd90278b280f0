package port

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
			if !c.isOpen() {
				t.Fatalf("closed %v after the call", silent)
			}
			ctx, cancel := context.WithTimeout(t.Context(), silenceTimeout/4)
			_, err := c.call(ctx, read, nil)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, errConnLost) {
				t.Fatal(err)
			}
		}
		if err := <-first; !errors.Is(err, errConnLost) {
			t.Errorf("first call: %v", err)
		}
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
					out <- frame{q.seq, responseOK, nil}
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
		if _, err := c.call(t.Context(), read, nil); err != nil {
			t.Fatal(err)
		}
		<-lost
		if c.isOpen() {
			t.Error("a silent connection remains in use")
		}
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
	if b, err := c.call(context.Background(), status, []byte("fast")); err != nil || string(b) != "fast" {
		t.Errorf("got %q, %v", b, err)
	}
	var remote RemoteError
	if _, err := c.call(context.Background(), status, []byte("new")); !IsRemote(err, ErrUnknownCall) || !errors.As(err, &remote) {
		t.Errorf("an unknown call is not recognized by its code: %v", err)
	}
	if _, err := c.call(context.Background(), status, []byte("bad")); !errors.As(err, &remote) || remote.Error() != "unknown item" {
		t.Errorf("got %v", err)
	}
	close(release)
	if err := <-slow; err != nil {
		t.Error(err)
	}
	if _, err := c.call(context.Background(), status, make([]byte, maxRequest)); !errors.Is(err, ErrNotSent) {
		t.Errorf("too large: %v", err)
	}
	server.Close()
	<-c.done
	if _, err := c.call(context.Background(), status, nil); !errors.Is(err, ErrNotSent) {
		t.Errorf("after closing: %v", err)
	}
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
	k := NewClientPool(p)
	address := other.options.Listener.Addr().String()
	canceled := make(chan struct{})
	close(canceled)
	for _, first := range []bool{true, false} {
		if _, err := k.CallUntil(t.Context(), canceled, address, propose, nil); !errors.Is(err, ErrNotSent) {
			t.Errorf("first call %t, canceled: %v", first, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		if _, err := k.Call(ctx, address, propose, nil); !errors.Is(err, ErrNotSent) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("first call %t, timeout: %v", first, err)
		}
		cancel()
	}
	close(unreachable)
	if c, err := k.connect(t.Context(), nil, address); err != nil || c == nil { // the other side closes it immediately
		t.Errorf("after the host is reachable again: %v", err)
	}
}

// Decoding a frame must not allocate more than was received.
func FuzzFrame(f *testing.F) {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	request := frame{1, byte(status), []byte("x")}
	if err := request.write(w); err != nil {
		f.Fatal(err)
	}
	w.Flush()
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, data []byte) {
		if fr, err := readFrame(bufio.NewReader(bytes.NewReader(data)), maxRequest); err == nil && len(fr.payload) > len(data) {
			t.Fatalf("%d bytes decoded to %d", len(data), len(fr.payload))
		}
	})
}

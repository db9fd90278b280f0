package peerconn

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"testing"
)

func newID() (id [16]byte) {
	rand.Read(id[:])
	return id
}

// openGate is an Admitter that admits every node.
type openGate struct{ self Hello }

func (o openGate) Self() Hello      { return o.self }
func (openGate) Admit(*Hello) error { return nil }
func (openGate) Refused(*Hello)     {}

func testPort(t *testing.T, id string) *Port {
	t.Helper()
	l, err := Listen("127.0.0.1:0", false)
	if err != nil {
		t.Fatal(err)
	}
	p := New(Options{
		Listener: l, Advertise: l.Addr().String(), Log: slog.New(slog.DiscardHandler),
		Gate:   openGate{Hello{ID: id, Incarnation: newID()}},
		Handle: func(_ context.Context, _ Hello, _ Method, payload []byte) ([]byte, error) { return payload, nil },
	})
	p.Start()
	t.Cleanup(p.Close)
	return p
}

// A node that connects from the address of silent peers evicts one of them.
func TestSilentConnectionsKeepNoNodeOut(t *testing.T) {
	p := testPort(t, "a")
	for range maxHandshakesPerHost {
		conn, err := net.Dial("tcp", p.options.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}

	conn, err := net.Dial("tcp", p.options.Advertise)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	hello := Hello{ID: "b", Incarnation: newID(), Service: ServiceJoin}
	if _, err := conn.Write(hello.append(nil, false)); err != nil {
		t.Fatal(err)
	}
	if reply, err := readHello(conn, true); err != nil || reply.ID != "a" {
		t.Errorf("got the handshake of %q, %v; want that of a", reply.ID, err)
	}
}

func TestHandshakeLimitPerHost(t *testing.T) {
	p := testPort(t, "a")
	for range 5 { // on a busy host, the first connections may time out before the last ones arrive
		var first net.Conn
		for range 2 * maxHandshakesPerHost {
			conn, err := net.Dial("tcp", p.options.Advertise)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if first == nil {
				first = conn
			}
		}
		if n, err := first.Read(make([]byte, 1)); err == nil { // closed immediately or after the timeout
			t.Fatalf("sent %d bytes to a silent peer", n)
		}
		if p.Rejections()["crowd"] > 0 {
			return
		}
	}
	t.Errorf("%d silent connections remain open: %v", 2*maxHandshakesPerHost, p.Rejections())
}

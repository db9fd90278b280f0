package mesh

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// helloFrame returns the first frame that a node sends on a connection.
func helloFrame(id string) []byte {
	return append([]byte(helloMagic+strings.Repeat("x", helloFixed-len(helloMagic)-1)), append([]byte{byte(len(id))}, id...)...)
}

// testMesh returns a mesh of two nodes; b is the listener of node b.
func testMesh(t *testing.T) (m *Mesh, toB string, b net.Listener) {
	t.Helper()
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	a := listen()
	b = listen()
	t.Cleanup(func() { a.Close(); b.Close() })
	free, err := eidertest.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	toB = net.JoinHostPort("127.0.0.1", strconv.Itoa(free[0]))
	m, err = New([]string{"a", "b"}, []string{"127.0.0.1:0", toB}, []string{a.Addr().String(), b.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m, toB, b
}

// connect dials b as a.
func connect(t *testing.T, toB string, b net.Listener) (client, server net.Conn) {
	t.Helper()
	client, err := net.Dial("tcp", toB)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if _, err := client.Write(helloFrame("a")); err != nil {
		t.Fatal(err)
	}
	if server, err = b.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	want(t, server, string(helloFrame("a")))
	return client, server
}

func want(t *testing.T, c net.Conn, text string) {
	t.Helper()
	buf := make([]byte, len(text))
	_ = c.SetReadDeadline(time.Now().Add(eidertest.Patience))
	for n := 0; n < len(buf); {
		k, err := c.Read(buf[n:])
		if err != nil {
			t.Fatal(err)
		}
		n += k
	}
	if string(buf) != text {
		t.Fatalf("got %q, want %q", buf, text)
	}
}

func wantNothing(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read %d bytes, %v; want nothing", n, err)
	}
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := c.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

// A shut link blocks only one direction, regardless of which node dialed. Blocked data arrives when
// the link reopens.
func TestShutBlocksOneDirection(t *testing.T) {
	m, toB, b := testMesh(t)
	client, server := connect(t, toB, b)
	m.Shut(0, 1)
	send(t, client, "there")
	wantNothing(t, server)
	send(t, server, "back")
	want(t, client, "back")
	m.Open(0, 1)
	want(t, server, "there")

	m.Shut(1, 0)
	send(t, server, "back")
	wantNothing(t, client)
	send(t, client, "there")
	want(t, server, "there")
	m.Heal()
	want(t, client, "back")
}

func TestDropLargeStallsOneConnectionInOneDirection(t *testing.T) {
	m, toB, b := testMesh(t)
	m.DropLarge(0, 1)
	client, server := connect(t, toB, b)
	large := strings.Repeat("x", packetSize+1)
	send(t, client, large+"small")
	wantNothing(t, server)
	send(t, server, large)
	want(t, client, large)
	otherClient, otherServer := connect(t, toB, b)
	send(t, otherClient, "small")
	want(t, otherServer, "small")
	m.Heal()
	want(t, server, large+"small")
}

func TestDropDialsStallsOnlyNewConnections(t *testing.T) {
	m, toB, b := testMesh(t)
	client, server := connect(t, toB, b)
	m.DropDials(0, 1)
	late, err := net.Dial("tcp", toB)
	if err != nil {
		t.Fatal(err)
	}
	defer late.Close()
	send(t, late, string(helloFrame("a")))
	send(t, client, "there")
	want(t, server, "there")
	listener := b.(*net.TCPListener)
	_ = listener.SetDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := listener.Accept(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("accept: %v, want a timeout", err)
	}
	m.Heal()
	_ = listener.SetDeadline(time.Now().Add(eidertest.Patience))
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	want(t, accepted, string(helloFrame("a")))
}

func TestCutClosesConnections(t *testing.T) {
	m, toB, b := testMesh(t)
	client, server := connect(t, toB, b)
	m.Cut(0, 1)
	for _, c := range []net.Conn{client, server} {
		_ = c.SetReadDeadline(time.Now().Add(eidertest.Patience))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read from a cut connection: %v", err)
		}
	}
}

func TestUnknownPeersAreRejected(t *testing.T) {
	_, toB, _ := testMesh(t)
	for _, first := range []string{strings.Repeat("x", helloFixed+1), string(helloFrame("unknown"))} {
		c, err := net.Dial("tcp", toB)
		if err != nil {
			t.Fatal(err)
		}
		send(t, c, first)
		_ = c.SetReadDeadline(time.Now().Add(eidertest.Patience))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after sending %q, Read returned %v; want the connection closed", first, err)
		}
		c.Close()
	}
}

// A link delays data, and the delays of consecutive writes overlap.
func TestDelay(t *testing.T) {
	m, toB, b := testMesh(t)
	client, server := connect(t, toB, b)
	const delay = 200 * time.Millisecond
	m.Set(0, 1, Conditions{Delay: delay})
	start := time.Now()
	for range 10 {
		send(t, client, "there")
	}
	want(t, server, "there")
	if took := time.Since(start); took < delay {
		t.Errorf("the first write arrived after %v", took)
	}
	first := time.Now()
	want(t, server, strings.Repeat("there", 9))
	if took := time.Since(first); took > 5*delay {
		t.Errorf("the other writes arrived %v after the first", took)
	}
	send(t, server, "back")
	want(t, client, "back")
}

// The arrival time depends on rate, delay, jitter and loss.
func TestArrivalTime(t *testing.T) {
	for _, tt := range []struct {
		name             string
		conditions       Conditions
		size             int
		earliest, latest time.Duration
	}{
		{"ideal link", Conditions{}, 1000, 0, time.Second},
		{"rate limit", Conditions{Rate: 1000}, 1000, time.Second, 2 * time.Second},
		{"rate limit and delay", Conditions{Rate: 1000, Delay: time.Minute}, 1000, 61 * time.Second, 62 * time.Second},
		{"jitter", Conditions{Delay: time.Minute, Jitter: time.Minute}, 1, time.Minute, 2*time.Minute + time.Second},
	} {
		l := &link{conditions: tt.conditions}
		if took := time.Until(l.arrivalTime(tt.size, 0)); took < tt.earliest-time.Second/2 || took > tt.latest {
			t.Errorf("%s: arrives after %v, want %v to %v", tt.name, took, tt.earliest, tt.latest)
		}
	}
	l := &link{conditions: Conditions{Loss: 0.5, Delay: time.Minute}}
	late := 0
	for range 1000 {
		if time.Until(l.arrivalTime(1, time.Minute)) > 2*time.Minute {
			late++
		}
	}
	if late < 300 || late > 700 {
		t.Errorf("%d of 1000 packets were late, want about half", late)
	}
}

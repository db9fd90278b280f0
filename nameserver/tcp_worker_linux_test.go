package nameserver

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

// An idle connection whose queries were answered immediately has no goroutine.
func TestIdleTCPConnectionsNeedNoGoroutine(t *testing.T) {
	const connections = 50
	// Workers may start after the first count, so there must be far fewer of them than connections.
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: 2})
	before := runtime.NumGoroutine()
	for range connections {
		c := dial(t, addrs[0])
		for range 3 {
			if _, err := c.Write(frame(t, addressQuery("www.example.org."))); err != nil {
				t.Fatal(err)
			}
			if r, err := readReply(c); err != nil || len(r.Answer) != 1 {
				t.Fatalf("got %v, %v; want a reply with one record", r, err)
			}
		}
	}
	if open, more := s.Stats().TCP.Open, runtime.NumGoroutine()-before; open != connections || more > connections/2 {
		t.Errorf("%d connections are open, with %d goroutines", open, more)
	}
}

// A client that closes its sending side still gets all answers.
func TestTCPHalfClosed(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	q := frame(t, addressQuery("www.example.org."))
	for _, questions := range []int{1, 3} {
		c := dial(t, addrs[0])
		for range questions {
			if _, err := c.Write(q); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		for i := range questions {
			if r, err := readReply(c); err != nil || len(r.Answer) != 1 {
				t.Fatalf("reply %d of %d: %v, %v", i, questions, r, err)
			}
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("after the answers: %v", err)
		}
	}
}

// serveBig starts a server with a zone a, whose TXT answer has 60 KB.
func serveBig(t *testing.T) (*Server, netip.AddrPort) {
	t.Helper()
	zones := lookuptest.New()
	text := "@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n"
	for i := range 240 {
		text += "@ TXT \"" + strings.Repeat("x", 240) + string(rune('a'+i%26)) + string(rune('a'+i/26)) + "\"\n"
	}
	if err := zones.Add("a", text); err != nil {
		t.Fatal(err)
	}
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, View: func() View { return zones }})
	return s, addrs[0]
}

// Replies that do not fit into the socket buffer wait for the client, followed by later ones.
func TestTCPRepliesWaitForSlowClient(t *testing.T) {
	const questions = 400 // more than the buffers of both sides hold
	_, at := serveBig(t)
	c := dial(t, at)
	m := addressQuery("a.")
	m.Question[0].Qtype = dns.TypeTXT
	for id := range questions {
		m.Id = uint16(id)
		if _, err := c.Write(frame(t, m)); err != nil {
			t.Fatal(err)
		}
	}
	for id := range questions {
		if r, err := readReply(c); err != nil || r.Id != uint16(id) || len(r.Answer) != 240 {
			t.Fatalf("reply %d: %v", id, err)
		}
	}
}

// Without free descriptors, existing connections are still answered, and new ones as soon as
// possible.
func TestTCPWithoutDescriptors(t *testing.T) {
	log := new(logBuffer)
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Log: slog.New(slog.NewTextHandler(log, nil))})
	refused := func() bool { return strings.Contains(log.String(), "failed to accept connection") }
	ask := func(c net.Conn) {
		t.Helper()
		if _, err := c.Write(frame(t, addressQuery("www.example.org."))); err != nil {
			t.Fatal(err)
		}
		if r, err := readReply(c); err != nil || len(r.Answer) != 1 {
			t.Fatalf("got %v, %v; want a reply with one record", r, err)
		}
	}
	old := dial(t, addrs[0])
	ask(old)
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	allow := func(files uint64) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
	}
	defer allow(limit.Cur)
	for !refused() { // repeated, since a slow host may accept the connection before the limit is set
		allow(limit.Cur)
		accepted := s.Stats().TCP.Accepted
		late := dial(t, addrs[0])
		allow(0)
		if _, err := late.Write(frame(t, addressQuery("www.example.org."))); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, "the connection is accepted or fails", func() bool { return refused() || s.Stats().TCP.Accepted > accepted })
		ask(old)
		allow(limit.Cur)
		if r, err := readReply(late); err != nil || len(r.Answer) != 1 {
			t.Fatalf("got %v, %v; want a reply with one record", r, err)
		}
	}
}

// Queries received before a shutdown are answered, even after replies that a slow client has not
// read yet.
func TestShutdownAnswersBehindASlowClient(t *testing.T) {
	const questions = 95 // read at once, with more replies than the buffers of both sides hold
	s, at := serveBig(t)
	c := dial(t, at)
	m := addressQuery("a.")
	m.Question[0].Qtype = dns.TypeTXT
	var all []byte
	for id := range questions {
		m.Id = uint16(id)
		all = append(all, frame(t, m)...)
	}
	if _, err := c.Write(all); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the replies wait for the client", func() bool { return s.tcp.limiter.detached() == 1 })
	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(t.Context()) }()
	waitUntil(t, "the shutdown waits for the connection", func() bool {
		s.tcp.limiter.mu.Lock()
		defer s.tcp.limiter.mu.Unlock()
		return s.tcp.limiter.draining
	})
	for id := range questions {
		if r, err := readReply(c); err != nil || r.Id != uint16(id) {
			t.Fatalf("reply %d of %d: %v", id, questions, err)
		}
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// Sending part of a query does not reset the idle time: the connection is evicted before one with a
// later query.
func TestPartialTCPQueryDoesNotResetIdleTime(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, MaxTCPPerPrefix: 2})
	question := frame(t, addressQuery("www.example.org."))
	ask := func(c net.Conn) {
		t.Helper()
		if _, err := c.Write(question); err != nil {
			t.Fatal(err)
		}
		if _, err := readReply(c); err != nil {
			t.Fatal(err)
		}
	}
	first := dial(t, addrs[0])
	second := dial(t, addrs[0])
	ask(first)
	ask(second)
	ask(second) // now it has been idle for less time than the first
	if _, err := first.Write(question[:1]); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "a goroutine waits for the rest of the query", func() bool { return s.tcp.limiter.detached() == 1 })
	ask(dial(t, addrs[0]))
	ask(second)
	if _, err := first.Read(make([]byte, 1)); err == nil {
		t.Error("the connection that was idle the longest is still open")
	}
}

// detached returns the number of connections that a worker has handed over to goroutines.
func (l *connLimiter) detached() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if _, ok := c.Conn.(detachedConn); ok {
			n++
		}
	}
	return n
}

// After an error, the next call registers the remaining listeners.
func TestResumeAcceptRegistersAllListeners(t *testing.T) {
	s, err := New(Options{Addrs: []string{"127.0.0.1:0", "127.0.0.1:0"}, View: func() View { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Listen(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown(t.Context())
	w := &tcpWorker{server: s.tcp, epoll: -1}
	defer w.close()
	if err := w.openDescriptors(); err != nil {
		t.Fatal(err)
	}
	if err := unix.EpollCtl(w.epoll, unix.EPOLL_CTL_DEL, w.listeners[1], nil); err != nil {
		t.Fatal(err)
	}
	if err := w.resumeAccept(); err != nil {
		t.Error(err)
	}
	if err := unix.EpollCtl(w.epoll, unix.EPOLL_CTL_DEL, w.listeners[1], nil); err != nil {
		t.Error("the second listener is not registered:", err)
	}
}

// A server with TLS only starts no TCP workers, since nothing would wake them on shutdown.
func TestNoTCPWorkerWithoutTCP(t *testing.T) {
	s, _ := serve(t, Options{TLSAddrs: []string{"127.0.0.1:0"}, Certificate: selfSignedCertificate(t)})
	_ = exchange(t, dialTLS(t, s.TLSAddrs()[0], new(tls.Config)), addressQuery("www.example.org.")) // Serve is running after this
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if strings.Contains(string(stacks), "tcpWorker") {
		t.Error("found a TCP worker")
	}
}

// A connection is not evicted while its query is being answered.
func TestActiveTCPConnectionIsNotEvicted(t *testing.T) {
	zones := exampleZones(t)
	started := make(chan struct{})
	finish := make(chan struct{})
	var first sync.Once
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: 2, MaxTCPPerPrefix: 1, View: func() View {
		first.Do(func() { close(started); <-finish })
		return zones
	}})
	active := dial(t, addrs[0])
	next := dial(t, addrs[0])
	question := frame(t, addressQuery("www.example.org."))
	if _, err := active.Write(question); err != nil {
		t.Fatal(err)
	}
	<-started
	if _, err := next.Write(question); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "one connection is evicted or rejected", func() bool { st := s.Stats().TCP; return st.Evicted+st.Refused > 0 })
	close(finish)
	if r, err := readReply(active); err != nil || len(r.Answer) != 1 {
		t.Errorf("got %v, %v; want a reply with one record", r, err)
	}
}

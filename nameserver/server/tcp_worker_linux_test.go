package server

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/store/util/testenv"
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
			requireAnswer(t, c)
		}
	}

	newGoroutines := runtime.NumGoroutine() - before
	assert.Equal(t, connections, s.Stats().TCP.Open)
	assert.LessOrEqual(t, newGoroutines, connections/2)
}

// A client that closes its sending side still gets all answers.
func TestTCPHalfClosed(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	q := frame(t, addressQuery("www.example.org."))

	for _, questions := range []int{1, 3} {
		c := dial(t, addrs[0])
		for range questions {
			mustWrite(t, c, q)
		}
		require.NoError(t, c.CloseWrite())

		for i := range questions {
			require.Len(t, mustReadReply(t, c).Answer, 1, "reply %d of %d", i, questions)
		}

		_, err := c.Read(make([]byte, 1))
		assert.ErrorIs(t, err, io.EOF, "after the answers")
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
	require.NoError(t, zones.Add("a", text))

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
		mustWrite(t, c, frame(t, m))
	}

	for id := range questions {
		r := mustReadReply(t, c)
		require.Equal(t, uint16(id), r.Id)
		require.Len(t, r.Answer, 240, "reply %d", id)
	}
}

// Without free descriptors, existing connections are still answered, and new ones as soon as
// possible.
func TestTCPWithoutDescriptors(t *testing.T) {
	log := new(logBuffer)
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Log: slog.New(slog.NewTextHandler(log, nil))})
	refused := func() bool { return strings.Contains(log.String(), "failed to accept connection") }
	old := dial(t, addrs[0])
	requireAnswer(t, old)

	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	allow := func(files uint64) {
		require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: limit.Max}))
	}
	defer allow(limit.Cur)

	for !refused() { // repeated, since a slow host may accept the connection before the limit is set
		allow(limit.Cur)
		accepted := s.Stats().TCP.Accepted
		late := dial(t, addrs[0])
		allow(0)
		mustWrite(t, late, frame(t, addressQuery("www.example.org.")))

		testenv.Until(t, "the connection is accepted or fails", func() bool { return refused() || s.Stats().TCP.Accepted > accepted })
		requireAnswer(t, old)
		allow(limit.Cur)
		require.Len(t, mustReadReply(t, late).Answer, 1)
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

	mustWrite(t, c, all)
	testenv.Until(t, "the replies wait for the client", func() bool { return s.tcp.limiter.detached() == 1 })

	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(t.Context()) }()

	testenv.Until(t, "the shutdown waits for the connection", func() bool {
		s.tcp.limiter.mu.Lock()
		defer s.tcp.limiter.mu.Unlock()
		return s.tcp.limiter.draining
	})

	for id := range questions {
		require.Equal(t, uint16(id), mustReadReply(t, c).Id)
	}
	assert.NoError(t, <-ended)
}

// Sending part of a query does not reset the idle time: the connection is evicted before one with a
// later query.
func TestPartialTCPQueryDoesNotResetIdleTime(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, MaxTCPPerPrefix: 2})
	question := frame(t, addressQuery("www.example.org."))
	first := dial(t, addrs[0])
	second := dial(t, addrs[0])
	makeIdleInOrder(t, s, first, second)

	mustWrite(t, first, question[:1])
	testenv.Until(t, "a goroutine waits for the rest of the query", func() bool { return s.tcp.limiter.detached() == 1 })

	requireAnswer(t, dial(t, addrs[0]))
	requireAnswer(t, second)
	assertClosed(t, first)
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
	require.NoError(t, err)
	require.NoError(t, s.Listen(t.Context()))
	defer s.Shutdown(t.Context())

	w := &tcpWorker{server: s.tcp, epoll: -1}
	defer w.close()
	require.NoError(t, w.openDescriptors())
	require.NoError(t, unix.EpollCtl(w.epoll, unix.EPOLL_CTL_DEL, w.listeners[1], nil))

	assert.NoError(t, w.resumeAccept())

	assert.NoError(t, unix.EpollCtl(w.epoll, unix.EPOLL_CTL_DEL, w.listeners[1], nil), "the second listener is not registered")
}

// A server with TLS only starts no TCP workers, since nothing would wake them on shutdown.
func TestNoTCPWorkerWithoutTCP(t *testing.T) {
	s, _ := serve(t, Options{TLSAddrs: []string{"127.0.0.1:0"}, Certificate: selfSignedCertificate(t)})
	_ = exchange(t, dialTLS(t, s.TLSAddrs()[0], new(tls.Config)), addressQuery("www.example.org.")) // Serve is running after this

	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	assert.NotContains(t, string(stacks), "tcpWorker", "found a TCP worker")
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
	mustWrite(t, active, question)
	<-started
	mustWrite(t, next, question)

	testenv.Until(t, "one connection is evicted or rejected", func() bool { st := s.Stats().TCP; return st.Evicted+st.Refused > 0 })
	close(finish)

	assert.Len(t, mustReadReply(t, active).Answer, 1)
}

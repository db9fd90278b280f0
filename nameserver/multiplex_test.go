package nameserver

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/message"
)

// The memory of complete queries is counted until they get an answer slot.
func TestPendingQueriesAreCounted(t *testing.T) {
	t.Parallel()
	const waiting = 3
	notify := new(dns.Msg)
	short := addressQuery("www.example.org.")
	long := addressQuery("www.example.org.")
	notify.SetNotify("example.org.")
	notify.Id, short.Id, long.Id = 0, 0, 0 // RFC 9250 section 4.2.1
	long.SetEdns0(1232, false)
	long.IsEdns0().Option = append(long.IsEdns0().Option, &dns.EDNS0_PADDING{Padding: make([]byte, 20000)})
	for _, transport := range []Transport{QUIC, HTTPS} {
		t.Run(transport.String(), func(t *testing.T) {
			started := make(chan struct{}, maxAnswersPerConn)
			answer := make(chan struct{})
			finish := sync.OnceFunc(func() { close(answer) })
			defer finish()
			o := Options{Notify: func(p []byte, _ netip.AddrPort, _ Transport) []byte {
				started <- struct{}{}
				<-answer
				return emptyReply(p)
			}}
			var l *connLimiter
			var ask func(m *dns.Msg) (reply []byte, err error)
			least := waiting * len(packed(t, long))
			if transport == QUIC {
				s, at := serveOverQUIC(t, o)
				c := dialQUIC(t, at)
				l, ask = &s.quic.limiter, func(m *dns.Msg) ([]byte, error) { return overStream(t, c, frame(t, m)) }
			} else {
				s, url, client := serveOverHTTPS(t, o, true)
				l, ask = &s.https.limiter, func(m *dns.Msg) ([]byte, error) {
					res, err := client.Post(url+httpsPath, mediaDNS, bytes.NewReader(packed(t, m)))
					if err != nil {
						return nil, err
					}
					defer res.Body.Close()
					if res.StatusCode != http.StatusOK {
						t.Errorf("got %s", res.Status)
					}
					return io.ReadAll(res.Body)
				}
			}
			if _, err := ask(short); err != nil { // so that HTTPS uses a single connection
				t.Fatal(err)
			}
			var queries sync.WaitGroup
			send := func(m *dns.Msg) {
				m = m.Copy() // packing modifies the message
				queries.Go(func() {
					if b, err := ask(m); err != nil || len(b) < message.HeaderSize {
						t.Errorf("got %x, %v", b, err)
					}
				})
			}
			pending := func() int {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.pending
			}
			for range maxAnswersPerConn {
				send(notify)
			}
			for range maxAnswersPerConn {
				<-started
			}
			if n := pending(); n != 0 {
				t.Errorf("%d bytes are reserved for queries with an answer slot", n)
			}
			for range waiting {
				send(long)
			}
			waitUntil(t, "waiting queries are counted", func() bool { return pending() >= least })
			finish()
			queries.Wait()
			if n := pending(); n != 0 {
				t.Errorf("%d bytes are reserved after all answers", n)
			}
		})
	}
}

// A connection can be evicted if one write is stuck, even if others succeed.
func TestStuckWriteOfMultiplexedConnection(t *testing.T) {
	l := newConnLimiter(1, 8)
	open := func() *clientConn {
		near, far := net.Pipe()
		t.Cleanup(func() { near.Close(); far.Close() })
		return &clientConn{Conn: near}
	}
	q := &multiplexedConn{conn: open()}
	if !l.admit(q.conn) || !q.beginAnswer() {
		t.Fatal("connection rejected")
	}
	long := time.Now().Add(-2 * stuckAfter)
	// The third write starts in the future, so that it is recent however long the test takes.
	first := q.trackWrite(long.Add(-time.Second))
	second := q.trackWrite(long)
	third := q.trackWrite(time.Now().Add(testTimeout))
	first()
	if at := q.conn.writingSince.Load(); at != long.UnixNano() {
		t.Errorf("writing since %d, want %d", at, long.UnixNano())
	}
	second()
	if l.admit(open()) {
		t.Error("a connection with a recent write was evicted")
	}
	third()
	if at := q.conn.writingSince.Load(); at != 0 {
		t.Errorf("writing since %d, but all writes have ended", at)
	}
	first, _ = q.trackWrite(long), q.trackWrite(long)
	first()
	if !l.admit(open()) {
		t.Error("a connection with a stuck write was not evicted")
	}
}

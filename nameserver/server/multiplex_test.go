package server

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/testenv"
)

// askFunc sends a query on a stream of its own, and returns the reply.
type askFunc func(query []byte) (reply []byte, err error)

// serveMultiplexed starts a server for QUIC or HTTPS. It returns the limiter of that transport, and a client.
func serveMultiplexed(t *testing.T, transport Transport, o Options) (*connLimiter, askFunc) {
	t.Helper()
	if transport == QUIC {
		s, at := serveOverQUIC(t, o)
		c := dialQUIC(t, at)
		return &s.quic.limiter, func(query []byte) ([]byte, error) {
			return overStream(t, c, append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...))
		}
	}

	s, url, client := serveOverHTTPS(t, o, true)
	return &s.https.limiter, func(query []byte) ([]byte, error) {
		res, err := client.Post(url+httpsPath, mediaDNS, bytes.NewReader(query))
		if err != nil {
			return nil, err
		}
		defer res.Body.Close()

		assert.Equal(t, http.StatusOK, res.StatusCode)
		return io.ReadAll(res.Body)
	}
}

// The memory of complete queries is counted until they get an answer slot.
func TestPendingQueriesAreCounted(t *testing.T) {
	t.Parallel()
	const waiting = 3
	notify := new(dns.Msg).SetNotify("example.org.")
	short := addressQuery("www.example.org.")
	long := ednsQuery("www.example.org.", dns.TypeA, &dns.EDNS0_PADDING{Padding: make([]byte, 20000)})
	for _, m := range []*dns.Msg{notify, short, long} {
		m.Id = 0 // RFC 9250 section 4.2.1
	}
	waitingBytes := waiting * len(packed(t, long))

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

			limiter, ask := serveMultiplexed(t, transport, o)
			_, err := ask(packed(t, short)) // so that HTTPS uses a single connection
			require.NoError(t, err)

			var queries sync.WaitGroup
			send := func(m *dns.Msg) {
				query := packed(t, m)
				queries.Go(func() {
					b, err := ask(query)
					assert.NoError(t, err)
					assert.GreaterOrEqual(t, len(b), message.HeaderSize)
				})
			}

			pending := func() int {
				limiter.mu.Lock()
				defer limiter.mu.Unlock()
				return limiter.pending
			}

			for range maxAnswersPerConn {
				send(notify)
			}
			for range maxAnswersPerConn {
				<-started
			}
			assert.Zero(t, pending(), "for queries with an answer slot")

			for range waiting {
				send(long)
			}
			testenv.Until(t, "waiting queries are counted", func() bool { return pending() >= waitingBytes })

			finish()
			queries.Wait()
			assert.Zero(t, pending(), "after all answers")
		})
	}
}

// A connection can be evicted if one write is stuck, even if others succeed.
func TestStuckWriteOfMultiplexedConnection(t *testing.T) {
	limiter := newConnLimiter(1, 8)
	c := &multiplexedConn{conn: pipeConn(t)}
	require.True(t, limiter.admit(c.conn), "connection rejected")
	require.True(t, c.beginAnswer())

	longAgo := time.Now().Add(-2 * stuckAfter)
	// The third write starts in the future, so that it is recent however long the test takes.
	endFirst := c.trackWrite(longAgo.Add(-time.Second))
	endSecond := c.trackWrite(longAgo)
	endThird := c.trackWrite(time.Now().Add(testTimeout))

	endFirst()
	assert.Equal(t, longAgo.UnixNano(), c.conn.writingSince.Load())

	endSecond()
	assert.False(t, limiter.admit(pipeConn(t)), "a connection with a recent write was evicted")

	endThird()
	assert.Zero(t, c.conn.writingSince.Load())

	endFirst = c.trackWrite(longAgo)
	_ = c.trackWrite(longAgo)
	endFirst()
	assert.True(t, limiter.admit(pipeConn(t)), "a connection with a stuck write was not evicted")
}

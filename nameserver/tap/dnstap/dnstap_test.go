package dnstap

import (
	"bytes"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	dnstap "github.com/dnstap/golang-dnstap"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is the time limit for everything in these tests, even on a busy host.
const testTimeout = 2 * time.Minute

// Messages are encoded as specified in dnstap.proto.
func TestEncode(t *testing.T) {
	at := time.Unix(1_800_000_000, 5)
	query := make([]byte, 40)
	reply := bytes.Repeat([]byte{1}, 90)
	update := append([]byte{0, 0, 5 << 3}, query...)
	f := newEncoder("ns1", "eider 1")

	tests := []struct {
		rule     string
		m        tap.Message
		kind     dnstap.Message_Type
		protocol dnstap.SocketProtocol
		family   dnstap.SocketFamily // 0: omitted because it is unknown
		address  string
		port     uint32
	}{
		{
			rule:     "a query",
			m:        tap.Message{Time: at, By: access.UDP, From: netip.MustParseAddrPort("192.0.2.1:5353"), Query: query, Reply: reply},
			kind:     dnstap.Message_AUTH_RESPONSE,
			protocol: dnstap.SocketProtocol_UDP,
			family:   dnstap.SocketFamily_INET,
			address:  "192.0.2.1",
			port:     5353,
		},
		{
			rule: "an UPDATE with a duration",
			m: tap.Message{
				Time: at, Took: time.Second, By: access.TLS, From: netip.MustParseAddrPort("[2001:db8::1]:1"), Query: update, Reply: reply,
			},
			kind:     dnstap.Message_UPDATE_RESPONSE,
			protocol: dnstap.SocketProtocol_DOT,
			family:   dnstap.SocketFamily_INET6,
			address:  "2001:db8::1",
			port:     1,
		},
		{
			rule:     "a query without a reply",
			m:        tap.Message{Time: at, By: access.TCP, From: netip.MustParseAddrPort("192.0.2.1:1"), Query: query},
			kind:     dnstap.Message_AUTH_QUERY,
			protocol: dnstap.SocketProtocol_TCP,
			family:   dnstap.SocketFamily_INET,
			address:  "192.0.2.1",
			port:     1,
		},
		{
			rule:     "over QUIC, from a proxy without a port",
			m:        tap.Message{Time: at, By: access.QUIC, From: netip.MustParseAddrPort("192.0.2.1:0"), Query: query, Reply: reply},
			kind:     dnstap.Message_AUTH_RESPONSE,
			protocol: protocolDoQ,
			family:   dnstap.SocketFamily_INET,
			address:  "192.0.2.1",
			port:     0,
		},
		{
			rule:     "over HTTPS, from an unknown client",
			m:        tap.Message{Time: at, By: access.HTTPS, Query: query, Reply: reply},
			kind:     dnstap.Message_AUTH_RESPONSE,
			protocol: dnstap.SocketProtocol_DOH,
			family:   0,
			port:     0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			b, err := f.encode(&tt.m)
			require.NoError(t, err)

			var got dnstap.Dnstap
			require.NoError(t, proto.Unmarshal(b, &got))
			assert.Equal(t, "ns1", string(got.GetIdentity()))
			assert.Equal(t, "eider 1", string(got.GetVersion()))
			assert.Equal(t, dnstap.Dnstap_MESSAGE, got.GetType())

			m := got.GetMessage()
			assert.Equal(t, tt.kind, m.GetType())
			assert.Equal(t, tt.protocol, m.GetSocketProtocol())
			if tt.family == 0 {
				assert.Nil(t, m.SocketFamily)
				assert.Empty(t, m.GetQueryAddress())
			} else {
				assert.Equal(t, tt.family, m.GetSocketFamily())
				assert.Equal(t, netip.MustParseAddr(tt.address).AsSlice(), m.GetQueryAddress())
			}
			assert.Equal(t, tt.port, m.GetQueryPort())

			assert.Equal(t, tt.m.Query, m.GetQueryMessage())
			assert.Equal(t, tt.m.Reply, m.GetResponseMessage())
			assert.Equal(t, uint64(at.Add(-tt.m.Took).Unix()), m.GetQueryTimeSec())
			assert.EqualValues(t, 5, m.GetQueryTimeNsec())
			assert.Equal(t, len(tt.m.Reply) > 0, m.ResponseTimeSec != nil, "only a reply has a response time")
		})
	}
}

// A receiver that does not read blocks nothing: lost messages are counted, and Close returns soon.
func TestStuckReceiver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path) // accepts connections but sends nothing
	require.NoError(t, err)
	defer l.Close()

	var set tap.Set
	s := Start(Options{Network: "unix", Address: path, Open: set.Open, Log: slog.New(slog.DiscardHandler)})
	m := tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}
	for set.Lost()["dnstap"] == 0 {
		set.Put(&m, 0)
	}

	st := s.Stats()
	assert.False(t, st.Connected, "for a receiver that sent nothing")
	assert.Zero(t, st.Sent)

	begin := time.Now()
	s.Close()
	assert.Less(t, time.Since(begin), testTimeout)
	assert.False(t, set.HasSubscribers(), "the subscription is still open")
}

// receiveFrames serves one connection after the other, and passes them on with their frames.
func receiveFrames(l net.Listener, conns chan<- net.Conn, frames chan<- []byte) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		conns <- conn
		in, err := dnstap.NewReader(conn, &dnstap.ReaderOptions{Bidirectional: true})

		for buf := make([]byte, 4096); err == nil; {
			var n int
			if n, err = in.ReadFrame(buf); err == nil {
				frames <- bytes.Clone(buf[:n])
			}
		}

		_ = conn.Close()
	}
}

// The end of a connection is detected immediately, even without messages to send, and only messages
// written to it are lost.
func TestReconnect(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	require.NoError(t, err)
	defer l.Close()

	conns := make(chan net.Conn, 10)
	frames := make(chan []byte, 10)
	go receiveFrames(l, conns, frames)

	var set tap.Set
	s := Start(Options{
		Network: "unix", Address: path, Identity: "ns1", Open: set.Open, Log: slog.New(slog.DiscardHandler), closeTimeout: testTimeout,
	})

	for range 2 {
		testenv.Until(t, "the receiver is connected", func() bool { return s.Stats().Connected })
		conn := <-conns
		set.Put(&tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}, 0)
		<-frames
		_ = conn.Close()
		testenv.Until(t, "the receiver is disconnected", func() bool { return !s.Stats().Connected })
	}

	testenv.Until(t, "the receiver is connected", func() bool { return s.Stats().Connected })
	set.Put(&tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}, 0)
	s.Close() // sends the remaining messages
	<-frames

	assert.EqualValues(t, 3, s.Stats().Sent)
	assert.Zero(t, set.Lost()["dnstap"])
}

func BenchmarkEncode(b *testing.B) {
	f := newEncoder("ns1", "eider 1")
	m := tap.Message{Time: time.Now(), From: netip.MustParseAddrPort("192.0.2.1:5353"), Query: make([]byte, 50), Reply: make([]byte, 120)}
	b.ReportAllocs()

	for b.Loop() {
		if _, err := f.encode(&m); err != nil {
			b.Fatal(err)
		}
	}
}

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
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	_ "github.com/eider-dns/eider/cluster/clustertest/testenv" // for short socket paths
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tap"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is the time limit for everything in these tests, even on a busy host.
const testTimeout = 2 * time.Minute

func waitUntil(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timeout:", what)
		}
	}
}

// Messages are encoded as specified in dnstap.proto.
func TestEncode(t *testing.T) {
	at := time.Unix(1_800_000_000, 5)
	query := make([]byte, 40)
	reply := bytes.Repeat([]byte{1}, 90)
	update := append([]byte{0, 0, 5 << 3}, query...)
	f := newEncoder("ns1", "eider 1")
	for _, tt := range []struct {
		rule     string
		m        tap.Message
		kind     dnstap.Message_Type
		protocol dnstap.SocketProtocol
		family   dnstap.SocketFamily // 0: omitted because it is unknown
		address  string
		port     uint32
	}{
		{
			"a query",
			tap.Message{Time: at, By: access.UDP, From: netip.MustParseAddrPort("192.0.2.1:5353"), Query: query, Reply: reply},
			dnstap.Message_AUTH_RESPONSE, dnstap.SocketProtocol_UDP, dnstap.SocketFamily_INET, "192.0.2.1", 5353,
		},
		{
			"an UPDATE with a duration",
			tap.Message{
				Time: at, Took: time.Second, By: access.TLS, From: netip.MustParseAddrPort("[2001:db8::1]:1"), Query: update, Reply: reply,
			},
			dnstap.Message_UPDATE_RESPONSE, dnstap.SocketProtocol_DOT, dnstap.SocketFamily_INET6, "2001:db8::1", 1,
		},
		{
			"a query without a reply",
			tap.Message{Time: at, By: access.TCP, From: netip.MustParseAddrPort("192.0.2.1:1"), Query: query},
			dnstap.Message_AUTH_QUERY, dnstap.SocketProtocol_TCP, dnstap.SocketFamily_INET, "192.0.2.1", 1,
		},
		{
			"over QUIC, from a proxy without a port",
			tap.Message{Time: at, By: access.QUIC, From: netip.MustParseAddrPort("192.0.2.1:0"), Query: query, Reply: reply},
			dnstap.Message_AUTH_RESPONSE, protocolDoQ, dnstap.SocketFamily_INET, "192.0.2.1", 0,
		},
		{
			"over HTTPS, from an unknown client",
			tap.Message{Time: at, By: access.HTTPS, Query: query, Reply: reply},
			dnstap.Message_AUTH_RESPONSE, dnstap.SocketProtocol_DOH, 0, "", 0,
		},
	} {
		b, err := f.encode(&tt.m)
		if err != nil {
			t.Fatal(err)
		}
		var got dnstap.Dnstap
		if err := proto.Unmarshal(b, &got); err != nil {
			t.Fatal(err)
		}
		m := got.GetMessage()
		address, _ := netip.AddrFromSlice(m.GetQueryAddress())
		if string(got.GetIdentity()) != "ns1" || string(got.GetVersion()) != "eider 1" || got.GetType() != dnstap.Dnstap_MESSAGE ||
			m.GetType() != tt.kind || m.GetSocketProtocol() != tt.protocol ||
			(m.SocketFamily != nil) != (tt.family != 0) || (tt.family != 0 && m.GetSocketFamily() != tt.family) ||
			address.IsValid() != (tt.address != "") || tt.address != "" && address.String() != tt.address || m.GetQueryPort() != tt.port ||
			!bytes.Equal(m.GetQueryMessage(), tt.m.Query) || !bytes.Equal(m.GetResponseMessage(), tt.m.Reply) ||
			m.GetQueryTimeSec() != uint64(at.Add(-tt.m.Took).Unix()) || m.GetQueryTimeNsec() != 5 ||
			(m.ResponseTimeSec != nil) != (len(tt.m.Reply) > 0) {
			t.Errorf("%s: got %v", tt.rule, &got)
		}
	}
}

// A receiver that does not read blocks nothing: lost messages are counted, and Close returns soon.
func TestStuckReceiver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path) // accepts connections but sends nothing
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var set tap.Set
	s := Start(Options{Network: "unix", Address: path, Open: set.Open, Log: slog.New(slog.DiscardHandler)})
	m := tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}
	for set.Lost()["dnstap"] == 0 {
		set.Put(&m, 0)
	}
	if st := s.Stats(); st.Connected || st.Sent != 0 {
		t.Errorf("got %+v for a receiver that sent nothing", st)
	}
	begin := time.Now()
	s.Close()
	if took := time.Since(begin); took >= testTimeout {
		t.Errorf("Close took %v", took)
	}
	if set.HasSubscribers() {
		t.Error("the subscription is still open")
	}
}

// The end of a connection is detected immediately, even without messages to send, and only messages
// written to it are lost.
func TestReconnect(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conns := make(chan net.Conn, 10)
	frames := make(chan []byte, 10)
	go func() {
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
	}()
	var set tap.Set
	// Enough for a busy host.
	s := Start(Options{
		Network: "unix", Address: path, Identity: "ns1", Open: set.Open, Log: slog.New(slog.DiscardHandler), closeTimeout: testTimeout,
	})
	for range 2 {
		waitUntil(t, "the receiver is connected", func() bool { return s.Stats().Connected })
		conn := <-conns
		set.Put(&tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}, 0)
		<-frames
		_ = conn.Close()
		waitUntil(t, "the receiver is disconnected", func() bool { return !s.Stats().Connected })
	}
	waitUntil(t, "the receiver is connected", func() bool { return s.Stats().Connected })
	set.Put(&tap.Message{Query: make([]byte, 40), Reply: make([]byte, 100)}, 0)
	s.Close() // sends the remaining messages
	<-frames
	if st := s.Stats(); st.Sent != 3 || set.Lost()["dnstap"] != 0 {
		t.Errorf("%+v, lost %v", st, set.Lost())
	}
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

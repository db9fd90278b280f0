package nameserver

import (
	"bytes"
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/tap"
)

// A subscriber sees every query with its reply, on every path.
func TestTap(t *testing.T) {
	same := func(p []byte, _ netip.AddrPort, _ Transport) []byte { return emptyReply(p) }
	s, plain, secure := serveOverTLS(t, Options{
		Access: withKeys(t), Notify: same,
		Transfer: func(p []byte, _ netip.AddrPort, _ Transport, send func([]byte) error) error {
			_ = send(emptyReply(p))
			return send(emptyReply(p))
		},
		Update: func(packets [][]byte, from netip.AddrPort, transport Transport) [][]byte {
			return [][]byte{same(packets[0], from, transport)}
		},
	})
	pack := func(m *dns.Msg) []byte {
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	transfer := new(dns.Msg).SetAxfr("example.org.")
	notify := new(dns.Msg).SetNotify("example.org.")
	signed, _ := signedQuery(t, addressQuery("www.example.org."), "good.", keySecret, time.Now())
	listener := s.Tap(tap.Options{})
	defer listener.Close()
	for _, tt := range []struct {
		way, network string
		packet       []byte
		by           Transport
		messages     int // number of messages in the response
		timed        bool
	}{
		{"a query", "udp", pack(addressQuery("www.example.org.")), UDP, 1, false},
		{"a query", "tcp", pack(addressQuery("www.example.org.")), TCP, 1, false},
		{"a query", "tls", pack(addressQuery("www.example.org.")), TLS, 1, false},
		{"a malformed query", "udp", pack(addressQuery("www.example.org."))[:20], UDP, 1, false},
		{"a signed query", "udp", signed, UDP, 1, true},
		{"a signed query", "tcp", signed, TCP, 1, true},
		{"a transfer", "tcp", pack(transfer), TCP, 2, true},
		{"a NOTIFY", "udp", pack(notify), UDP, 1, true},
		{"an UPDATE", "udp", pack(updateMessage(7)), UDP, 1, true},
		{"an UPDATE", "tls", pack(updateMessage(7)), TLS, 1, true},
	} {
		var c *dns.Conn
		if tt.by == TLS {
			c = dialTLS(t, secure, &tls.Config{})
		} else {
			var err error
			if c, err = dns.DialTimeout(tt.network, plain.String(), testTimeout); err != nil {
				t.Fatal(err)
			}
			_ = c.SetDeadline(time.Now().Add(testTimeout))
		}
		if _, err := c.Write(tt.packet); err != nil {
			t.Fatal(err)
		}
		c.UDPSize = 4096
		reply, err := c.ReadMsgHeader(nil)
		if err != nil {
			t.Fatal(err)
		}
		var m tap.Message
		waitUntil(t, tt.way+" over "+tt.network+" is seen", func() bool { return listener.Next(&m) })
		if m.From.String() != c.LocalAddr().String() || m.By != tt.by || !bytes.Equal(m.Query, tt.packet) ||
			!bytes.Equal(m.Reply, reply) || m.Size != tt.messages*len(reply) || (m.Took > 0) != tt.timed {
			t.Errorf("%s over %s from %v: got %+v", tt.way, tt.network, c.LocalAddr(), m)
		}
		_ = c.Close()
		if listener.Next(&m) {
			t.Errorf("%s over %s is seen twice: %+v", tt.way, tt.network, m)
		}
	}
}

// Behind a proxy, the tap shows the address of the client.
func TestTapBehindAProxy(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, ProxyFrom: cidrs("127.0.0.1/32")})
	listener := s.Tap(tap.Options{From: netip.MustParsePrefix("203.0.113.0/24")})
	defer listener.Close()
	question, err := addressQuery("www.example.org.").Pack()
	if err != nil {
		t.Fatal(err)
	}
	for _, over := range []string{"udp", "tcp"} {
		conn, err := net.Dial(over, addrs[0].String())
		if err != nil {
			t.Fatal(err)
		}
		packet := question
		if over == "tcp" {
			packet = append([]byte{0, byte(len(question))}, question...)
		}
		if _, err := conn.Write(append(proxyHeader(1, 0x11, "203.0.113.7:4711", 0), packet...)); err != nil {
			t.Fatal(err)
		}
		var m tap.Message
		waitUntil(t, "the query is seen", func() bool { return listener.Next(&m) })
		if m.From.String() != "203.0.113.7:4711" || !bytes.Equal(m.Query, question) {
			t.Errorf("%s: got %v and %x", over, m.From, m.Query)
		}
		_ = conn.Close()
	}
}

func TestTapOverQUIC(t *testing.T) {
	s, at := serveOverQUIC(t, Options{})
	listener := s.Tap(tap.Options{})
	defer listener.Close()
	conn := dialQUIC(t, at)
	askQUIC(t, conn, addressQuery("www.example.org."))
	var m tap.Message
	waitUntil(t, "the query is seen", func() bool { return listener.Next(&m) })
	name, _, _, _ := m.Question()
	if m.By != QUIC || m.From.Port() != conn.LocalAddr().(*net.UDPAddr).AddrPort().Port() ||
		name.String() != "www.example.org." || len(m.Reply) == 0 {
		t.Errorf("got %+v from %v", m, conn.LocalAddr())
	}
}

// The tap includes queries that the rate limit left unanswered.
func TestTapIncludesDroppedQueries(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1})
	listener := s.Tap(tap.Options{})
	defer listener.Close()
	replies := 0
	for range 10 {
		if askFrom(t, s, addressQuery("www.example.org."), "192.0.2.1", UDP) != nil {
			replies++
		}
	}
	seen := 0
	answered := 0
	for m := (tap.Message{}); listener.Next(&m); seen++ {
		if len(m.Reply) > 0 {
			answered++
		}
	}
	if seen != 10 || answered != replies || replies == 10 {
		t.Errorf("%d of 10 queries seen, %d with a reply; %d got one", seen, answered, replies)
	}
}

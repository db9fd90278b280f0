package server

import (
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A subscriber sees every query with its reply, on every path.
func TestTap(t *testing.T) {
	acknowledge := func(p []byte, _ netip.AddrPort, _ Transport) []byte { return emptyReply(p) }
	s, plain, secure := serveOverTLS(t, Options{
		Access: withKeys(t), Notify: acknowledge,
		Transfer: func(p []byte, _ netip.AddrPort, _ Transport, send func([]byte) error) error {
			_ = send(emptyReply(p))
			return send(emptyReply(p))
		},
		Update: func(packets [][]byte, from netip.AddrPort, transport Transport) [][]byte {
			return [][]byte{acknowledge(packets[0], from, transport)}
		},
	})

	query := packed(t, addressQuery("www.example.org."))
	transfer := new(dns.Msg).SetAxfr("example.org.")
	notify := new(dns.Msg).SetNotify("example.org.")
	signed, _ := signedQuery(t, addressQuery("www.example.org."), "good.", keySecret, time.Now())
	subscriber := s.Tap(tap.Options{})
	defer subscriber.Close()

	tests := []struct {
		name, network string
		packet        []byte
		by            Transport
		messages      int // number of messages in the response
		timed         bool
	}{
		{name: "a query", network: "udp", packet: query, by: UDP, messages: 1},
		{name: "a query", network: "tcp", packet: query, by: TCP, messages: 1},
		{name: "a query", network: "tls", packet: query, by: TLS, messages: 1},
		{name: "a malformed query", network: "udp", packet: query[:20], by: UDP, messages: 1},
		{name: "a signed query", network: "udp", packet: signed, by: UDP, messages: 1, timed: true},
		{name: "a signed query", network: "tcp", packet: signed, by: TCP, messages: 1, timed: true},
		{name: "a transfer", network: "tcp", packet: packed(t, transfer), by: TCP, messages: 2, timed: true},
		{name: "a NOTIFY", network: "udp", packet: packed(t, notify), by: UDP, messages: 1, timed: true},
		{name: "an UPDATE", network: "udp", packet: packed(t, updateMessage(7)), by: UDP, messages: 1, timed: true},
		{name: "an UPDATE", network: "tls", packet: packed(t, updateMessage(7)), by: TLS, messages: 1, timed: true},
	}

	for _, tt := range tests {
		t.Run(tt.name+" over "+tt.network, func(t *testing.T) {
			var c *dns.Conn
			if tt.by == TLS {
				c = dialTLS(t, secure, &tls.Config{})
			} else {
				var err error
				c, err = dns.DialTimeout(tt.network, plain.String(), testTimeout)
				require.NoError(t, err)
				_ = c.SetDeadline(time.Now().Add(testTimeout))
			}

			_, err := c.Write(tt.packet)
			require.NoError(t, err)
			c.UDPSize = 4096
			reply, err := c.ReadMsgHeader(nil)
			require.NoError(t, err)

			var m tap.Message
			testenv.Until(t, "the message is seen", func() bool { return subscriber.Next(&m) })
			assert.Equal(t, c.LocalAddr().String(), m.From.String())
			assert.Equal(t, tt.by, m.By)
			assert.Equal(t, tt.packet, m.Query)
			assert.Equal(t, reply, m.Reply)
			assert.Equal(t, tt.messages*len(reply), m.Size)
			assert.Equal(t, tt.timed, m.Took > 0)

			_ = c.Close()
			assert.False(t, subscriber.Next(&m), "the message is seen twice")
		})
	}
}

// Behind a proxy, the tap shows the address of the client.
func TestTapBehindAProxy(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, ProxyFrom: cidrs("127.0.0.1/32")})
	subscriber := s.Tap(tap.Options{From: netip.MustParsePrefix("203.0.113.0/24")})
	defer subscriber.Close()

	question := packed(t, addressQuery("www.example.org."))
	for _, over := range []string{"udp", "tcp"} {
		conn, err := net.Dial(over, addrs[0].String())
		require.NoError(t, err)
		packet := question
		if over == "tcp" {
			packet = append([]byte{0, byte(len(question))}, question...)
		}
		mustWrite(t, conn, append(proxyHeader(1, 0x11, "203.0.113.7:4711", 0), packet...))

		var m tap.Message
		testenv.Until(t, "the query is seen", func() bool { return subscriber.Next(&m) })
		assert.Equal(t, "203.0.113.7:4711", m.From.String(), over)
		assert.Equal(t, question, m.Query, over)

		_ = conn.Close()
	}
}

func TestTapOverQUIC(t *testing.T) {
	s, at := serveOverQUIC(t, Options{})
	subscriber := s.Tap(tap.Options{})
	defer subscriber.Close()

	conn := dialQUIC(t, at)
	askQUIC(t, conn, addressQuery("www.example.org."))

	var m tap.Message
	testenv.Until(t, "the query is seen", func() bool { return subscriber.Next(&m) })
	name, _, _, _ := m.Question()
	assert.Equal(t, QUIC, m.By)
	assert.Equal(t, conn.LocalAddr().(*net.UDPAddr).AddrPort().Port(), m.From.Port())
	assert.Equal(t, "www.example.org.", name.String())
	assert.NotEmpty(t, m.Reply)
}

// The tap includes queries that the rate limit left unanswered.
func TestTapIncludesDroppedQueries(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1})
	subscriber := s.Tap(tap.Options{})
	defer subscriber.Close()

	replies := 0
	for range 10 {
		if askFrom(t, s, addressQuery("www.example.org."), "192.0.2.1", UDP) != nil {
			replies++
		}
	}

	seen := 0
	answered := 0
	for m := (tap.Message{}); subscriber.Next(&m); seen++ {
		if len(m.Reply) > 0 {
			answered++
		}
	}

	assert.Equal(t, 10, seen)
	assert.Equal(t, replies, answered)
	assert.Less(t, replies, 10, "no query was dropped")
}

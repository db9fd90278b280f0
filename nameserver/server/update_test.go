package server

import (
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/testenv"
)

func updateMessage(id uint16) *dns.Msg {
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	m.Id = id
	return m
}

// emptyReply returns the shortest possible reply to packet.
func emptyReply(packet []byte) []byte {
	return []byte{packet[0], packet[1], packet[2] | 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0}
}

// Waiting updates do not delay queries, even if all slots are in use. A further update is dropped
// over UDP, and closes the connection over TCP.
func TestWaitingUpdatesDoNotBlockQueries(t *testing.T) {
	release := make(chan struct{})
	finish := sync.OnceFunc(func() { close(release) })
	defer finish()

	var started atomic.Int64
	s, addrs := serve(t, Options{
		Addrs:      []string{"127.0.0.1:0"},
		UDPWorkers: 1,
		Update: func(p [][]byte, _ netip.AddrPort, _ Transport) [][]byte {
			started.Add(1)
			<-release
			return [][]byte{emptyReply(p[0])}
		},
	})

	wire := packed(t, updateMessage(1))
	conn, err := net.Dial("udp", addrs[0].String())
	require.NoError(t, err)
	defer conn.Close()

	for i := range uint64(maxUpdates + 1) { // one by one, since a full socket buffer would drop queries
		mustWrite(t, conn, wire)
		testenv.Until(t, "the update is processed or dropped", func() bool { return uint64(started.Load())+s.Stats().UpdatesDropped > i })
	}

	t.Run("queries are answered", func(t *testing.T) {
		for _, network := range []string{"udp", "tcp"} {
			c := dns.Client{Net: network, Timeout: testTimeout}
			r, _, err := c.Exchange(addressQuery("www.example.org."), addrs[0].String())
			require.NoError(t, err, network)
			assert.Len(t, r.Answer, 1, network)
		}
	})

	t.Run("a further update closes its TCP connection", func(t *testing.T) {
		c := dial(t, addrs[0])
		mustWrite(t, c, frame(t, updateMessage(2)))
		assertClosed(t, c)
	})

	t.Run("the waiting updates are answered in the end", func(t *testing.T) {
		finish()
		_ = conn.SetReadDeadline(time.Now().Add(testTimeout))
		n, err := conn.Read(make([]byte, 512))
		require.NoError(t, err)
		assert.Equal(t, message.HeaderSize, n, "the answer over UDP")

		st := s.Stats()
		assert.GreaterOrEqual(t, st.Updates, uint64(maxUpdates))
		assert.NotZero(t, st.UpdatesDropped)
	})
}

// Messages on one connection are answered in order, updates that arrive together are processed
// together, and an unanswered one does not close the connection.
func TestPipelinedUpdates(t *testing.T) {
	const unansweredID = 3
	var largestBatch atomic.Int64
	_, addrs := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"},
		Update: func(p [][]byte, from netip.AddrPort, transport Transport) [][]byte {
			largestBatch.Store(max(largestBatch.Load(), int64(len(p))))
			replies := make([][]byte, len(p))
			for i := range p {
				if p[i][1] != unansweredID && transport == TCP && from.Port() != 0 {
					replies[i] = emptyReply(p[i])
				}
			}
			return replies
		},
	})

	c := dial(t, addrs[0])
	var all []byte
	for id := range uint16(9) {
		m := updateMessage(id)
		if id%2 == 0 && id < 6 {
			m = addressQuery("www.example.org.")
			m.Id = id
		}
		all = append(all, frame(t, m)...)
	}

	mustWrite(t, c, all)

	for _, want := range []uint16{0, 1, 2, 4, 5, 6, 7, 8} {
		require.Equal(t, want, mustReadReply(t, c).Id)
	}
	assert.EqualValues(t, 4, largestBatch.Load())
}

// The reply to an update comes from the address that received it.
func TestUpdateOverAWildcardSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux accepts all addresses in 127.0.0.0/8")
	}
	skipWithoutAddress(t, "127.0.0.7")

	_, addrs := serve(t, Options{Addrs: []string{"0.0.0.0:0"}, Update: func(p [][]byte, from netip.AddrPort, _ Transport) [][]byte {
		if !from.Addr().IsLoopback() {
			return [][]byte{nil}
		}
		return [][]byte{emptyReply(p[0])}
	}})

	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.7"), addrs[0].Port())
	c := dns.Client{Timeout: testTimeout} // a connected socket, which ignores replies from other addresses

	r, _, err := c.Exchange(updateMessage(7), at.String())

	require.NoError(t, err)
	assert.EqualValues(t, 7, r.Id)
}

// Without a handler, UPDATE is not implemented.
func TestUpdateWithoutHandler(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	c := dns.Client{Timeout: testTimeout}

	r, _, err := c.Exchange(updateMessage(7), addrs[0].String())

	require.NoError(t, err)
	assert.Equal(t, dns.RcodeNotImplemented, r.Rcode)
}

func TestLargeUpdateOverUDPIsComplete(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems do not send such large datagrams by default")
	}

	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Update: func(p [][]byte, _ netip.AddrPort, _ Transport) [][]byte {
		reply := emptyReply(p[0])
		if new(dns.Msg).Unpack(p[0]) != nil {
			reply[3] = dns.RcodeFormatError
		}
		return [][]byte{reply}
	}})

	m := updateMessage(7)
	for range 70 {
		m.Insert([]dns.RR{&dns.TXT{Hdr: dns.RR_Header{Name: "example.org.", Rrtype: dns.TypeTXT}, Txt: []string{strings.Repeat("a", 200)}}})
	}
	c := dns.Client{Timeout: testTimeout}

	r, _, err := c.Exchange(m, addrs[0].String())

	require.NoError(t, err)
	assert.Equal(t, dns.RcodeSuccess, r.Rcode)
}

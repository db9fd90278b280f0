package nameserver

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

	"github.com/eider-dns/eider/nameserver/message"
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
	wire, err := updateMessage(1).Pack()
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("udp", addrs[0].String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for i := range uint64(maxUpdates + 1) { // one by one, since a full socket buffer would drop queries
		if _, err := conn.Write(wire); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, "the update is processed or dropped", func() bool { return uint64(started.Load())+s.Stats().UpdatesDropped > i })
	}
	for _, network := range []string{"udp", "tcp"} {
		c := dns.Client{Net: network, Timeout: testTimeout}
		if r, _, err := c.Exchange(addressQuery("www.example.org."), addrs[0].String()); err != nil || len(r.Answer) != 1 {
			t.Errorf("a query over %s during waiting updates: %v, %v", network, r, err)
		}
	}
	c := dial(t, addrs[0])
	if _, err := c.Write(frame(t, updateMessage(2))); err != nil {
		t.Fatal(err)
	}
	if r, err := readReply(c); err == nil {
		t.Errorf("an update over the limit was answered over TCP:\n%v", r)
	}
	finish()
	_ = conn.SetReadDeadline(time.Now().Add(testTimeout))
	if n, err := conn.Read(make([]byte, 512)); err != nil || n != message.HeaderSize {
		t.Errorf("the answer over UDP: %d, %v", n, err)
	}
	if st := s.Stats(); st.Updates < maxUpdates || st.UpdatesDropped == 0 {
		t.Errorf("counted %d, dropped %d", st.Updates, st.UpdatesDropped)
	}
}

// Messages on one connection are answered in order, updates that arrive together are processed
// together, and an unanswered one does not close the connection.
func TestPipelinedUpdates(t *testing.T) {
	var most atomic.Int64
	_, addrs := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"},
		Update: func(p [][]byte, from netip.AddrPort, transport Transport) [][]byte {
			most.Store(max(most.Load(), int64(len(p))))
			replies := make([][]byte, len(p))
			for i := range p {
				if p[i][1] != 3 && transport == TCP && from.Port() != 0 {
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
	if _, err := c.Write(all); err != nil {
		t.Fatal(err)
	}
	for _, want := range []uint16{0, 1, 2, 4, 5, 6, 7, 8} {
		r, err := readReply(c)
		if err != nil || r.Id != want {
			t.Fatalf("got %v, %v, want %d", r, err, want)
		}
	}
	if most.Load() != 4 {
		t.Errorf("at most %d updates together, want the last four", most.Load())
	}
}

// The reply to an update comes from the address that received it.
func TestUpdateOverAWildcardSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux accepts all addresses in 127.0.0.0/8")
	}
	skipWithoutAddress(t, "127.0.0.7")
	_, addrs := serve(t, Options{Addrs: []string{"0.0.0.0:0"}, Update: func(p [][]byte, from netip.AddrPort, _ Transport) [][]byte {
		if from.Addr() != netip.MustParseAddr("127.0.0.1") && !from.Addr().IsLoopback() {
			return [][]byte{nil}
		}
		return [][]byte{emptyReply(p[0])}
	}})
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.7"), addrs[0].Port())
	c := dns.Client{Timeout: testTimeout} // a connected socket, which ignores replies from other addresses
	if r, _, err := c.Exchange(updateMessage(7), at.String()); err != nil || r.Id != 7 {
		t.Errorf("got %v, %v; want a reply with the ID 7", r, err)
	}
}

// Without a handler, UPDATE is not implemented.
func TestUpdateWithoutHandler(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	c := dns.Client{Timeout: testTimeout}
	if r, _, err := c.Exchange(updateMessage(7), addrs[0].String()); err != nil || r.Rcode != dns.RcodeNotImplemented {
		t.Errorf("got %v, %v; want NOTIMP", r, err)
	}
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
	if r, _, err := c.Exchange(m, addrs[0].String()); err != nil || r.Rcode != dns.RcodeSuccess {
		t.Errorf("an update of %d bytes: %v, %v", m.Len(), r, err)
	}
}

package server

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// requireReplies reads the replies to a request: three for a transfer, otherwise one.
func requireReplies(t *testing.T, c net.Conn, request *dns.Msg) {
	t.Helper()
	replies := 1
	if request.Question[0].Qtype == dns.TypeAXFR {
		replies = 3
	}

	for range replies {
		require.Equal(t, request.Id, mustReadReply(t, c).Id)
	}
}

// One connection may mix plain queries with slow ones, and gets all answers in order.
func TestTCPAllKindsOnOneConnection(t *testing.T) {
	reply := func(packet []byte) []byte {
		r := append([]byte(nil), packet...)
		r[2] |= 0x80
		return r
	}

	_, addrs := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"},
		Transfer: func(packet []byte, _ netip.AddrPort, _ Transport, send func([]byte) error) error {
			for range 3 {
				if err := send(reply(packet)); err != nil {
					return err
				}
			}
			return nil
		},
		Update: func(packets [][]byte, _ netip.AddrPort, _ Transport) (replies [][]byte) {
			for _, p := range packets {
				replies = append(replies, reply(p))
			}
			return replies
		},
	})

	transfer := new(dns.Msg).SetAxfr("example.org.")
	update := new(dns.Msg).SetUpdate("example.org.")

	tests := []struct {
		name     string
		requests []*dns.Msg
	}{
		{name: "a transfer first", requests: []*dns.Msg{transfer, addressQuery("www.example.org.")}},
		{name: "a transfer between", requests: []*dns.Msg{addressQuery("www.example.org."), transfer, addressQuery("www.example.org.")}},
		{name: "an UPDATE between", requests: []*dns.Msg{addressQuery("www.example.org."), update, addressQuery("www.example.org.")}},
	}

	for _, tt := range tests {
		var all []byte
		for i, m := range tt.requests {
			m.Id = uint16(i)
			all = append(all, frame(t, m)...)
		}

		t.Run(tt.name+", together", func(t *testing.T) {
			c := dial(t, addrs[0])
			mustWrite(t, c, all)
			for _, m := range tt.requests {
				requireReplies(t, c, m)
			}
		})

		t.Run(tt.name+", one by one", func(t *testing.T) {
			c := dial(t, addrs[0])
			for _, m := range tt.requests {
				mustWrite(t, c, frame(t, m))
				requireReplies(t, c, m)
			}
		})
	}
}

func TestTCPQueryMayArriveByteByByte(t *testing.T) {
	t.Parallel()
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: testTimeout})
	c := dial(t, addrs[0])
	q := frame(t, addressQuery("www.example.org."))

	for i := range q {
		mustWrite(t, c, q[i:i+1])
	}

	assert.Equal(t, "192.0.2.80", answerData(mustReadReply(t, c)))
}

// TCPIdle is the limit for the whole query and not for each byte.
func TestTCPQueryMustArriveWithinIdleTime(t *testing.T) {
	t.Parallel()
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: 500 * time.Millisecond})
	c := dial(t, addrs[0])

	ended := make(chan struct{})
	go func() { // announces 257 bytes, which take 2.5 s and would get FORMERR
		defer close(ended)
		tick := time.NewTicker(10 * time.Millisecond)
		defer tick.Stop()

		for range tick.C {
			if _, err := c.Write([]byte{1}); err != nil {
				return
			}
		}
	}()

	assertClosed(t, c)

	_ = c.Close()
	<-ended
}

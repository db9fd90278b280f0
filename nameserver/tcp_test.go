package nameserver

import (
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
)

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
	transfer := new(dns.Msg)
	update := new(dns.Msg)
	transfer.SetAxfr("example.org.")
	update.SetUpdate("example.org.")
	for _, tt := range []struct {
		name  string
		parts []*dns.Msg
	}{
		{"a transfer first", []*dns.Msg{transfer, addressQuery("www.example.org.")}},
		{"a transfer between", []*dns.Msg{addressQuery("www.example.org."), transfer, addressQuery("www.example.org.")}},
		{"an UPDATE between", []*dns.Msg{addressQuery("www.example.org."), update, addressQuery("www.example.org.")}},
	} {
		for _, together := range []bool{true, false} {
			c := dial(t, addrs[0])
			var all []byte
			var want []uint16
			for i, m := range tt.parts {
				m = m.Copy()
				m.Id = uint16(i)
				all = append(all, frame(t, m)...)
				if !together {
					if _, err := c.Write(all); err != nil {
						t.Fatal(err)
					}
					all = nil
				}
				want = append(want, m.Id)
				if m.Question[0].Qtype == dns.TypeAXFR {
					want = append(want, m.Id, m.Id)
				}
				if !together {
					for _, id := range want {
						if r, err := readReply(c); err != nil || r.Id != id {
							t.Fatalf("%s, one by one: got %v, %v, want id %d", tt.name, r, err, id)
						}
					}
					want = nil
				}
			}
			if _, err := c.Write(all); err != nil {
				t.Fatal(err)
			}
			for _, id := range want {
				if r, err := readReply(c); err != nil || r.Id != id {
					t.Fatalf("%s, together: got %v, %v, want id %d", tt.name, r, err, id)
				}
			}
		}
	}
}

// A query may arrive byte by byte, with TCPIdle as the limit for the whole query and not for each
// byte.
func TestTCPQuestionInPieces(t *testing.T) {
	t.Parallel()
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: testTimeout})
	c := dial(t, addrs[0])
	q := frame(t, addressQuery("www.example.org."))
	for i := range q {
		if _, err := c.Write(q[i : i+1]); err != nil {
			t.Fatal(err)
		}
	}
	if r, err := readReply(c); err != nil || len(r.Answer) != 1 {
		t.Fatalf("got %v, %v; want a reply with one record", r, err)
	}
	_, addrs = serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: 500 * time.Millisecond})
	c = dial(t, addrs[0])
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
	if n, _ := c.Read(make([]byte, 1)); n > 0 {
		t.Error("a query took longer than TCPIdle")
	}
	_ = c.Close()
	<-ended
}

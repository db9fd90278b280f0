package tap

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func sample(from string, query, reply int) *Message {
	return &Message{
		From:  netip.MustParseAddrPort(from),
		By:    access.TCP,
		Query: bytes.Repeat([]byte{'q'}, query),
		Reply: bytes.Repeat([]byte{'r'}, reply),
		Size:  reply,
	}
}

// Messages are returned unchanged, whatever their size and position in the ring.
func TestMessagesAreUnchanged(t *testing.T) {
	var s Set
	begin := time.Now()
	tap := s.Open(Options{})
	defer tap.Close()
	for i := range 3 * slots / 100 {
		put := sample([]string{"192.0.2.1:53", "[2001:db8::1]:1024", "[::ffff:192.0.2.1]:53"}[i%3], 12+i%300,
			[]int{0, 100, 1232, 65535}[i%4])
		put.Took = time.Duration(i)
		s.Put(put, 0)
		var m Message
		if !tap.Next(&m) {
			t.Fatalf("message %d is missing", i)
		}
		if m.From != netip.AddrPortFrom(put.From.Addr().Unmap(), put.From.Port()) || m.By != put.By || m.Took != put.Took ||
			m.Size != put.Size || !bytes.Equal(m.Query, put.Query) || !bytes.Equal(m.Reply, put.Reply) {
			t.Fatalf("message %d: got %v %d %d, want %v %d %d",
				i, m.From, len(m.Query), len(m.Reply), put.From, len(put.Query), len(put.Reply))
		}
		if m.Time.Before(begin.Add(-time.Second)) || m.Time.After(time.Now().Add(time.Second)) {
			t.Fatalf("message %d has the time %v, the current time is %v", i, m.Time, time.Now())
		}
		if tap.Next(&m) {
			t.Fatal("a message was returned twice")
		}
	}
}

// A full ring keeps its content and counts further queries as lost.
func TestFullRingDropsMessages(t *testing.T) {
	var s Set
	tap := s.Open(Options{Reader: "a"})
	const more = 10
	for i := range slots + more {
		m := sample("192.0.2.1:53", 12, 100)
		binary.BigEndian.PutUint32(m.Query, uint32(i))
		s.Put(m, 0)
	}
	if tap.Lost() != more {
		t.Errorf("%d lost, want %d", tap.Lost(), more)
	}
	var m Message
	for i := range slots {
		if !tap.Next(&m) || binary.BigEndian.Uint32(m.Query) != uint32(i) {
			t.Fatalf("slot %d contains %x", i, m.Query)
		}
	}
	if tap.Next(&m) {
		t.Error("a message too many")
	}
	s.Put(sample("192.0.2.1:53", 12, 100), 0)
	if !tap.Next(&m) {
		t.Error("the ring is still full after everything was read")
	}
	tap.Close()
	tap.Close()
	if lost := s.Lost(); lost["a"] != more {
		t.Errorf("%v lost in total, want %d", lost, more)
	}
	if s.HasSubscribers() {
		t.Error("there are still subscribers")
	}
}

// With concurrent writers, each message is complete and in the order of its writer, or counted as
// lost.
func TestConcurrentWriters(t *testing.T) {
	var s Set
	tap := s.Open(Options{Reader: "a"})
	defer tap.Close()
	const putters, each = 4, 5000
	var wg sync.WaitGroup
	for p := range putters {
		wg.Go(func() {
			for i := range each {
				m := sample(fmt.Sprintf("192.0.2.%d:53", p), 12, 100+i%1000)
				binary.BigEndian.PutUint32(m.Query, uint32(i))
				for j := range m.Reply {
					m.Reply[j] = byte(i)
				}
				s.Put(m, 0)
			}
		})
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	next := map[netip.Addr]uint32{}
	got := 0
	for ended := false; ; {
		var m Message
		if !tap.Next(&m) {
			if ended {
				break
			}
			select {
			case <-done:
				ended = true // the last messages may have arrived by now
			case <-time.After(PollInterval):
			}
			continue
		}
		got++
		i := binary.BigEndian.Uint32(m.Query)
		if i < next[m.From.Addr()] {
			t.Fatalf("%v: %d after %d", m.From, i, next[m.From.Addr()])
		}
		next[m.From.Addr()] = i + 1
		if want := bytes.Repeat([]byte{byte(i)}, 100+int(i)%1000); !bytes.Equal(m.Reply, want) {
			t.Fatalf("the reply to %d of %v belongs to another query", i, m.From)
		}
	}
	if got+int(tap.Lost()) != putters*each {
		t.Errorf("%d received and %d lost of %d", got, tap.Lost(), putters*each)
	}
}

func TestOptions(t *testing.T) {
	for _, tt := range []struct {
		rule string
		o    Options
		want int // out of 1000 queries, half of them from each of two addresses
	}{
		{"all", Options{}, 1000},
		{"one in ten", Options{Sample: 10}, 100},
		{"of one prefix", Options{From: netip.MustParsePrefix("192.0.2.0/24")}, 500},
		{"of one prefix, one in ten", Options{Sample: 10, From: netip.MustParsePrefix("2001:db8::/32")}, 50},
	} {
		var s Set
		tap := s.Open(tt.o)
		for i := range 1000 {
			s.Put(sample([]string{"[::ffff:192.0.2.1]:53", "[2001:db8::1]:53"}[i%2], 12, 0), uint32(i/2))
		}
		got := 0
		for m := (Message{}); tap.Next(&m); {
			got++
		}
		tap.Close()
		if got != tt.want {
			t.Errorf("%s: %d, want %d", tt.rule, got, tt.want)
		}
	}
}

// BenchmarkPut measures the cost per query with one subscriber that reads, or does not.
func BenchmarkPut(b *testing.B) {
	m := sample("192.0.2.1:53", 50, 120)
	for _, reads := range []bool{true, false} {
		b.Run(fmt.Sprintf("reads=%v", reads), func(b *testing.B) {
			var s Set
			tap := s.Open(Options{})
			defer tap.Close()
			var seen Message
			b.ReportAllocs()
			for b.Loop() {
				s.Put(m, 0)
				if reads {
					tap.Next(&seen)
				}
			}
		})
	}
}

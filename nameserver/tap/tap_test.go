package tap

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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

	addresses := []string{"192.0.2.1:53", "[2001:db8::1]:1024", "[::ffff:192.0.2.1]:53"}
	replySizes := []int{0, 100, 1232, 65535}
	for i := range 3 * slots / 100 {
		put := sample(addresses[i%3], 12+i%300, replySizes[i%4])
		put.Took = time.Duration(i)

		s.Put(put, 0)

		var m Message
		require.True(t, tap.Next(&m), "message %d is missing", i)
		require.Equal(t, netip.AddrPortFrom(put.From.Addr().Unmap(), put.From.Port()), m.From)
		require.Equal(t, put.By, m.By)
		require.Equal(t, put.Took, m.Took)
		require.Equal(t, put.Size, m.Size)
		require.Equal(t, put.Query, m.Query)
		require.Equal(t, put.Reply, m.Reply)
		require.WithinRange(t, m.Time, begin.Add(-time.Second), time.Now().Add(time.Second))
		require.False(t, tap.Next(&m), "a message was returned twice")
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
	assert.EqualValues(t, more, tap.Lost())

	var m Message
	for i := range slots {
		require.True(t, tap.Next(&m), "slot %d", i)
		require.Equal(t, uint32(i), binary.BigEndian.Uint32(m.Query), "slot %d", i)
	}
	assert.False(t, tap.Next(&m), "a message too many")

	s.Put(sample("192.0.2.1:53", 12, 100), 0)
	assert.True(t, tap.Next(&m), "the ring is still full after everything was read")

	tap.Close()
	tap.Close()
	assert.EqualValues(t, more, s.Lost()["a"])
	assert.False(t, s.HasSubscribers(), "there are still subscribers")
}

// With concurrent writers, each message is complete and in the order of its writer, or counted as
// lost.
func TestConcurrentWriters(t *testing.T) {
	var s Set
	tap := s.Open(Options{Reader: "a"})
	defer tap.Close()

	const writers, each = 4, 5000
	var wg sync.WaitGroup
	for p := range writers {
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
		require.GreaterOrEqual(t, i, next[m.From.Addr()], "order of the messages from %v", m.From)
		next[m.From.Addr()] = i + 1
		require.Equal(t, bytes.Repeat([]byte{byte(i)}, 100+int(i)%1000), m.Reply)
	}

	assert.Equal(t, writers*each, got+int(tap.Lost()))
}

func TestOptions(t *testing.T) {
	tests := []struct {
		rule string
		o    Options
		want int // out of 1000 queries, half of them from each of two addresses
	}{
		{rule: "all", o: Options{}, want: 1000},
		{rule: "one in ten", o: Options{Sample: 10}, want: 100},
		{rule: "of one prefix", o: Options{From: netip.MustParsePrefix("192.0.2.0/24")}, want: 500},
		{rule: "of one prefix, one in ten", o: Options{Sample: 10, From: netip.MustParsePrefix("2001:db8::/32")}, want: 50},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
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
			assert.Equal(t, tt.want, got)
		})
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

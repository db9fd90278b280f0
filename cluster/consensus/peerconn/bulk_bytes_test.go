package peerconn

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

type endlessConn struct{ net.Conn }

func (endlessConn) Read(b []byte) (int, error) { return len(b), nil }

func (endlessConn) Write(b []byte) (int, error) { return len(b), nil }

func TestOnlyLargeMessagesCountAsBulk(t *testing.T) {
	t.Parallel()
	for _, isAnswered := range []bool{true, false} {
		c := &countingConn{Conn: endlessConn{}, stream: new(Stream)}
		packet := make([]byte, 1400)
		for range 100 {
			c.Read(packet)
			if isAnswered {
				c.Write(packet)
			}
		}
		if bulk := c.stream.BulkBytes(); (bulk == 0) != isAnswered {
			t.Errorf("each packet is answered: %v; %d bytes counted", isAnswered, bulk)
		}
	}
}

func TestRepeatedBytesAreNoProgress(t *testing.T) {
	s := new(Stream)
	for _, attempt := range []struct{ bytes, want uint64 }{{50_000, 50_000}, {50_000, 50_000}, {20_000, 50_000}, {60_000, 60_000}} {
		(&countingConn{Conn: endlessConn{}, stream: s}).Read(make([]byte, attempt.bytes))
		if got := s.Furthest.Offset(); got != attempt.want {
			t.Errorf("%+v: got %d", attempt, got)
		}
	}
}

func TestDeadlinesAreExtendedForOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for to, want := range map[raft.ServerAddress]time.Duration{"slow": time.Minute, "other": time.Second} {
			s := NewStream(nil)
			start := time.Now()
			conn, _ := net.Pipe()
			s.track(&trackedConn{Conn: conn, dialed: to})
			conn.SetDeadline(start.Add(time.Second))
			s.ExtendDeadlines("slow", start.Add(time.Minute))
			conn.Write([]byte("entries"))
			if got := time.Since(start); got != want {
				t.Errorf("%s: timeout after %v, want %v", to, got, want)
			}
		}
	})
}

func TestLargeFramePassesASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds, perSecond = 30, 32 << 10
		sender, receiver := net.Pipe()
		defer receiver.Close()
		out := make(chan frame, 1)
		out <- frame{payload: make([]byte, seconds*perSecond)}
		go func() {
			writeFrames(sender, out, t.Context().Done())
			sender.Close()
		}()
		for range seconds {
			time.Sleep(time.Second)
			if _, err := io.CopyN(io.Discard, receiver, perSecond); err != nil {
				t.Fatal(err)
			}
		}
	})
}

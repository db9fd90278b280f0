package port

import (
	"net"
	"sync/atomic"
	"testing"
)

type endlessConn struct{ net.Conn }

func (endlessConn) Read(b []byte) (int, error) { return len(b), nil }

func (endlessConn) Write(b []byte) (int, error) { return len(b), nil }

func TestOnlyLargeMessagesCountAsBulk(t *testing.T) {
	t.Parallel()
	for _, isAnswered := range []bool{true, false} {
		c, packet := &countingConn{Conn: endlessConn{}, bulk: new(atomic.Uint64)}, make([]byte, 1400)
		for range 100 {
			c.Read(packet)
			if isAnswered {
				c.Write(packet)
			}
		}
		if bulk := c.bulk.Load(); (bulk == 0) != isAnswered {
			t.Errorf("each packet is answered: %v; %d bytes counted", isAnswered, bulk)
		}
	}
}

package mesh

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

const (
	// chunkSize is the maximum number of bytes that are forwarded as one chunk.
	chunkSize = 4 << 10
	// maxChunks limits the chunks in flight per connection to 4 MiB, the default limit of Linux's
	// TCP autotuning.
	maxChunks = 1024
	// packetSize is the payload size of a packet in bytes, used to simulate loss.
	packetSize = 1400
	// minRetransmit is the time that TCP waits, in addition to the round trip, before it
	// retransmits.
	minRetransmit = 200 * time.Millisecond
)

// Conditions describes the network conditions from one node to another.
type Conditions struct {
	Delay  time.Duration // one-way delay
	Jitter time.Duration // maximum additional random delay
	Loss   float64       // fraction of packets lost; each loss adds a retransmission delay
	Rate   int64         // bytes per second, shared by all connections; 0 means unlimited
}

func (c Conditions) String() string {
	text := fmt.Sprintf("%v", c.Delay)
	if c.Jitter > 0 {
		text += fmt.Sprintf(" to %v", c.Delay+c.Jitter)
	}
	if c.Loss > 0 {
		text += fmt.Sprintf(", %g %% lost", 100*c.Loss)
	}
	if c.Rate > 0 {
		text += fmt.Sprintf(", %d Mbit/s", 8*c.Rate/1e6)
	}
	return text
}

// traffic is a set of the types of traffic that a link can hold back.
type traffic int

const (
	smallPackets traffic = 1 << iota
	largePackets
	dials
)

// link carries all bytes from one node to another, regardless of which node dialed.
type link struct {
	mu         sync.Mutex
	conditions Conditions
	extraDelay time.Duration         // additional delay set by Slow
	blocked    traffic               // what the link holds back
	reopened   chan struct{}         // nil while nothing is blocked; closed when the link reopens
	conns      map[net.Conn]struct{} // both ends of each connection; closed by Cut
	cutAfter   int64                 // bytes until a connection is cut; 0 means unlimited
	passed     int64                 // bytes forwarded
	busyUntil  time.Time             // when the link finishes sending its queued bytes
}

// chunk is a chunk of data in flight.
type chunk struct {
	data []byte
	due  time.Time
	err  error // read error that ended the connection
}

// pump copies from src to dst over l; back is the link that acknowledgments would use. Delays of
// consecutive chunks overlap. As with TCP, data and EOF that a shut link holds back arrive when it
// reopens.
func pump(dst, src net.Conn, l, back *link) {
	inFlight := make(chan chunk, maxChunks)
	go func() {
		defer close(inFlight)
		var last time.Time // chunks of one connection arrive in order
		for {
			buf := make([]byte, chunkSize)
			n, err := src.Read(buf)
			due := l.arrivalTime(n, back.minDelay())
			if due.Before(last) {
				due = last
			}
			last = due
			inFlight <- chunk{buf[:n], due, err}
			if err != nil {
				return
			}
		}
	}()

	closed := false
	for c := range inFlight {
		if closed {
			continue // drain until the reader exits
		}

		time.Sleep(time.Until(c.due))
		if len(c.data) > packetSize {
			l.waitOpen(largePackets)
		} else {
			l.waitOpen(smallPackets)
		}

		if l.count(len(c.data)) {
			src.Close()
			dst.Close()
			closed = true
			continue
		}

		if len(c.data) > 0 {
			if _, err := dst.Write(c.data); err != nil {
				src.Close()
				closed = true
				continue
			}
		}
		if c.err != nil {
			dst.Close() // nodes do not use half-closed connections
		}
	}
}

// arrivalTime returns the arrival time of n bytes that are sent now. If the rate is limited, they queue
// behind earlier bytes.
func (l *link) arrivalTime(n int, back time.Duration) time.Time {
	l.mu.Lock()
	now := time.Now()
	c := l.conditions
	extraDelay := l.extraDelay
	if c.Rate > 0 {
		if l.busyUntil.Before(now) {
			l.busyUntil = now
		}
		l.busyUntil = l.busyUntil.Add(time.Duration(int64(n) * int64(time.Second) / c.Rate))
		now = l.busyUntil
	}
	l.mu.Unlock()
	now = now.Add(c.Delay + extraDelay)
	if c.Jitter > 0 {
		now = now.Add(rand.N(c.Jitter))
	}
	if c.Loss > 0 {
		for timeout := minRetransmit + c.Delay + back; anyPacketLost(n, c.Loss); timeout *= 2 {
			now = now.Add(timeout)
		}
	}
	return now
}

// anyPacketLost randomly decides whether any packet of size bytes is lost.
func anyPacketLost(size int, probability float64) bool {
	for ; size > 0; size -= packetSize {
		if rand.Float64() < probability {
			return true
		}
	}
	return false
}

// minDelay returns the minimum one-way delay.
func (l *link) minDelay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conditions.Delay + l.extraDelay
}

// block holds back t until the link reopens.
func (l *link) block(t traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blocked |= t
	if l.reopened == nil {
		l.reopened = make(chan struct{})
	}
}

// waitOpen blocks while the link holds back t.
func (l *link) waitOpen(t traffic) {
	for {
		l.mu.Lock()
		blocked := l.blocked
		reopened := l.reopened
		l.mu.Unlock()
		if blocked&t == 0 {
			return
		}
		<-reopened
	}
}

func (l *link) addConn(c net.Conn)    { l.mu.Lock(); l.conns[c] = struct{}{}; l.mu.Unlock() }
func (l *link) removeConn(c net.Conn) { l.mu.Lock(); delete(l.conns, c); l.mu.Unlock() }

// count counts n bytes and reports whether they reach the limit set by CutAfter.
func (l *link) count(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.passed += int64(n)
	if l.cutAfter == 0 {
		return false
	}
	l.cutAfter = max(l.cutAfter-int64(n), 0)
	return l.cutAfter == 0
}

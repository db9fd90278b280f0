package compare

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/util/sleep"
)

// MaxExamples is the maximum number of stored examples per group.
const MaxExamples = 3

// Group contains the differences with the same cause and detail.
type Group struct {
	Meaning
	Detail   string
	Count    uint64
	Examples []Difference
}

// Server contains the statistics of one server.
type Server struct {
	Repeated uint64 // questions repeated over UDP
	TCP      uint64 // questions sent over TCP
	Silent   uint64 // unanswered questions
}

// Summary is the result of a comparison.
type Summary struct {
	Questions   uint64 // number of questions sent to both servers
	Again       uint64 // skipped duplicates
	Differences uint64 // differences that count
	Moved       uint64 // questions whose replies differed only in the first attempt
	Groups      []Group
	Old, New    Server
}

// differenceCounter counts differences by cause. It is safe for concurrent use.
type differenceCounter struct {
	each    func(Difference) error
	counted atomic.Uint64

	mu     sync.Mutex
	groups map[result]*Group
}

// add counts a difference and stores it if its group needs examples. It returns the error of the
// callback.
func (c *differenceCounter) add(d Difference) error {
	if d.Cause == "" {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	key := result{d.Cause, d.Detail}
	g := c.groups[key]
	if g == nil {
		if c.groups == nil {
			c.groups = make(map[result]*Group)
		}
		g = &Group{Meaning: d.Cause.Meaning(), Detail: d.Detail}
		c.groups[key] = g
	}

	g.Count++
	if len(g.Examples) < MaxExamples {
		g.Examples = append(g.Examples, d.clone())
	}

	if !g.Counts {
		return nil
	}
	c.counted.Add(1)
	if c.each == nil {
		return nil
	}
	return c.each(d)
}

// clone returns a difference with its own copy of the packets.
func (d Difference) clone() Difference {
	for _, r := range []**reply.Reply{&d.Old, &d.New} {
		if *r != nil {
			own := **r
			own.Packet = bytes.Clone(own.Packet)
			*r = &own
		}
	}
	return d
}

// summary returns the current results.
func (c *Comparison) summary() Summary {
	s := Summary{
		Questions:   c.questions.Load(),
		Again:       c.duplicates,
		Differences: c.differences.counted.Load(),
		Moved:       c.resolved.Load(),
		Old:         c.old.snapshot(),
		New:         c.new.snapshot(),
	}
	c.differences.mu.Lock()
	defer c.differences.mu.Unlock()
	for _, m := range Meanings {
		at := len(s.Groups)
		for key, g := range c.differences.groups {
			if key.cause == m.Cause {
				s.Groups = append(s.Groups, *g)
			}
		}
		slices.SortFunc(s.Groups[at:], func(a, b Group) int {
			return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Detail, b.Detail))
		})
	}
	return s
}

func (s *ServerStats) snapshot() Server {
	return Server{Repeated: s.repeated.Load(), TCP: s.tcp.Load(), Silent: s.silent.Load()}
}

// rateLimiter spreads questions evenly over time. It is safe for concurrent use.
type rateLimiter struct {
	rate int // per second; 0: unlimited
	mu   sync.Mutex
	next time.Time
}

// wait waits until n more questions may be sent, or ctx ends.
func (l *rateLimiter) wait(ctx context.Context, n int) error {
	if l.rate == 0 {
		return ctx.Err()
	}
	l.mu.Lock()
	now := time.Now()
	if l.next.Before(now) {
		l.next = now
	}
	at := l.next
	l.next = at.Add(time.Duration(n) * time.Second / time.Duration(l.rate))
	l.mu.Unlock()
	if at.Equal(now) {
		return ctx.Err()
	}
	if !sleep.For(ctx, at.Sub(now)) {
		return ctx.Err()
	}
	return nil
}

package gss

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

// The maximum numbers of negotiations per second at one node: from all clients, and from one IPv4
// address or IPv6 /64.
const (
	maxRate       = 500
	maxClientRate = 100
)

// limiter counts the negotiations of the current second. The limits of connections bound the number
// of those that wait.
type limiter struct {
	mu       sync.Mutex
	end      time.Time // of the current second
	total    int
	byClient map[netip.Prefix]int
}

// wait waits until a client may negotiate. It reports false if ctx ends first.
func (l *limiter) wait(ctx context.Context, from netip.Addr) bool {
	for {
		delay := l.admit(from, time.Now())
		if delay == 0 {
			return true
		}
		if !sleep.For(ctx, delay) {
			return false
		}
	}
}

// admit counts a negotiation and returns 0, or returns the time until the next attempt.
func (l *limiter) admit(from netip.Addr, now time.Time) time.Duration {
	client, _ := from.Prefix(min(from.BitLen(), 64))
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.end) {
		l.end = now.Add(time.Second)
		l.total = 0
		l.byClient = map[netip.Prefix]int{}
	}
	if l.total == maxRate || l.byClient[client] == maxClientRate {
		return l.end.Sub(now)
	}
	l.total++
	l.byClient[client]++
	return 0
}

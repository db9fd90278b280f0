package api

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
)

// A caller can submit 1,000 changes at once, then 100 per second. Further changes wait, or are
// rejected if they would wait too long. Other callers are not affected.
func TestRateLimit(t *testing.T) {
	p := &rateLimiter{}
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	for i := range changeBurst {
		if wait, ok := p.reserve("acme", now); !ok || wait != 0 {
			t.Fatalf("change %d waits %v, %v", i+1, wait, ok)
		}
	}
	n := 0
	for ; ; n++ {
		wait, ok := p.reserve("acme", now)
		if !ok {
			break
		}
		if want := time.Duration(n+1) * changeInterval; wait != want {
			t.Fatalf("change %d after the burst waits %v, want %v", n+1, wait, want)
		}
	}
	if want := int(endpoint.WriteLeaderWait / changeInterval); n != want {
		t.Errorf("%d changes wait, want %d", n, want)
	}
	if wait, ok := p.reserve("other", now); !ok || wait != 0 {
		t.Errorf("a change of another caller waits %v, %v", wait, ok)
	}
	if wait, ok := p.reserve("acme", now.Add(time.Minute)); !ok || wait != 0 {
		t.Errorf("after a minute: %v, %v", wait, ok)
	}
}

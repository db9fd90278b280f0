package ratelimit

import (
	"hash/maphash"
	"net/netip"
	"testing"
	"time"
)

// second is a second in units of the limiter's clock.
const second = uint64(time.Second / time.Microsecond)

func TestRateLimiter(t *testing.T) {
	l := New(10)
	now := 5 * second
	count := func(key uint64, tries int) (allowed int) {
		for range tries {
			if l.allow(key, now) {
				allowed++
			}
		}
		return allowed
	}
	const a, b = 1 << 50, 2 << 50
	if n := count(a, 100); n != 10 {
		t.Errorf("burst of one second: %d", n)
	}
	if n := count(b, 3); n != 3 {
		t.Errorf("another key: %d", n)
	}
	now += second / 2
	if n := count(a, 100); n != 5 {
		t.Errorf("after half a second: %d", n)
	}
	now += 100 * second
	if n := count(a, 100); n != 10 {
		t.Errorf("burst after a long pause: %d", n)
	}
	now += timeMask + 1 - second/2 // the time in the bucket wraps around and appears to be in the future
	if n := count(a, 100); n != 10 {
		t.Errorf("after the time wrapped: %d", n)
	}
	now += 3 * second
	for range 100 { // 1 query in 50 ms, at a rate of 1 in 100 ms
		now += second / 20
		count(a, 1)
	}
	now += second / 20
	if n := count(a, 10); n > 1 {
		t.Errorf("continuous queries exceed the rate: %d", n)
	}
}

// A flood of keys that occur once neither displaces a limit nor limits other keys.
func TestRateLimiterUnderAFlood(t *testing.T) {
	l := New(10)
	now := second
	victim := maphash.Bytes(l.seed, []byte("victim"))
	allowed := 0
	refused := 0
	for i := range 2_000_000 { // ten seconds, 15 keys per bucket
		if i%20 == 0 {
			now += 100
			if l.allow(victim, now) {
				allowed++
			}
		}
		if !l.allow(maphash.Comparable(l.seed, i), now) {
			refused++
		}
	}
	if allowed > 10+10*10+5 {
		t.Errorf("%d answers to the victim in ten seconds, at a rate of 10", allowed)
	}
	if refused > 0 {
		t.Errorf("%d keys that came once were refused", refused)
	}
}

func TestPrefixOf(t *testing.T) {
	for addr, want := range map[string]string{
		"192.0.2.1":          "192.0.2.0/24",
		"255.255.255.255":    "255.255.255.0/24",
		"2001:db8:1:2345::1": "2001:db8:1:2300::/56",
		"::1":                "::/56",
	} {
		if got := PrefixOf(ClientPrefix(netip.MustParseAddr(addr))); got.String() != want {
			t.Errorf("%s: got %v, want %s", addr, got, want)
		}
	}
}

package ratelimit

import (
	"hash/maphash"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// second is a second in units of the limiter's clock.
const second = uint64(time.Second / time.Microsecond)

// countAllowed returns how many of several simultaneous queries with one key are allowed.
func countAllowed(l *Limiter, key, now uint64, tries int) (allowed int) {
	for range tries {
		if l.allow(key, now) {
			allowed++
		}
	}
	return allowed
}

const keyA, keyB = 1 << 50, 2 << 50

func TestRateLimiterAfterABurst(t *testing.T) {
	tests := []struct {
		name       string
		key, pause uint64
		want       int
	}{
		{name: "another key is not affected", key: keyB, pause: 0, want: 10},
		{name: "half a second allows half the rate", key: keyA, pause: second / 2, want: 5},
		{name: "a long pause allows only one burst", key: keyA, pause: 100 * second, want: 10},
		{name: "the time in the bucket wraps around", key: keyA, pause: timeMask + 1 - second/2, want: 10},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			l := New(10)
			now := 5 * second
			require.Equal(t, 10, countAllowed(l, keyA, now, 100), "burst of one second")

			assert.Equal(t, tt.want, countAllowed(l, tt.key, now+tt.pause, 100))
		})
	}
}

func TestContinuousQueriesLeaveNoBurst(t *testing.T) {
	l := New(10)
	now := 5 * second

	for range 100 { // 1 query in 50 ms, at a rate of 1 in 100 ms
		now += second / 20
		l.allow(keyA, now)
	}

	assert.LessOrEqual(t, countAllowed(l, keyA, now+second/20, 10), 1)
}

// A flood of keys that occur once neither displaces a limit nor limits other keys.
func TestRateLimiterUnderAFlood(t *testing.T) {
	l := New(10)
	now := second
	victim := maphash.Bytes(l.seed, []byte("victim"))
	victimAllowed := 0
	othersRefused := 0

	for i := range 2_000_000 { // ten seconds, 15 keys per bucket
		if i%20 == 0 {
			now += 100
			if l.allow(victim, now) {
				victimAllowed++
			}
		}
		if !l.allow(maphash.Comparable(l.seed, i), now) {
			othersRefused++
		}
	}

	assert.LessOrEqual(t, victimAllowed, 10+10*10+5)
	assert.Zero(t, othersRefused)
}

func TestPrefixOf(t *testing.T) {
	for addr, want := range map[string]string{
		"192.0.2.1":          "192.0.2.0/24",
		"255.255.255.255":    "255.255.255.0/24",
		"2001:db8:1:2345::1": "2001:db8:1:2300::/56",
		"::1":                "::/56",
	} {
		assert.Equal(t, want, PrefixOf(ClientPrefix(netip.MustParseAddr(addr))).String(), addr)
	}
}

package tokens

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
)

func originAt(format string, a ...any) fairshare.Origin {
	return fairshare.Origin{Addr: netip.MustParseAddr(fmt.Sprintf(format, a...))}
}

func TestGuessesKeepOutOnlyTheirSource(t *testing.T) {
	office := originAt("192.0.2.9")
	known := originAt("192.0.2.9")
	known.Browser = "laptop"
	proxy := fairshare.Origin{Addr: office.Addr, IsProxy: true}

	tests := map[string]struct {
		guesser           func(i int) fairshare.Origin
		guesses           int
		admitted, refused fairshare.Origin
	}{
		"one address": {
			guesser:  func(int) fairshare.Origin { return originAt("192.0.2.66") },
			guesses:  5,
			admitted: office,
			refused:  originAt("192.0.2.66"),
		},
		"the same NAT": {guesser: func(int) fairshare.Origin { return office }, guesses: 5, admitted: known, refused: office},
		"one /56": {
			guesser:  func(i int) fairshare.Origin { return originAt("2001:db8:1:%x::1", i) },
			guesses:  5,
			admitted: office,
			refused:  originAt("2001:db8:1:ff::"),
		},
		"many networks": {
			guesser:  func(i int) fairshare.Origin { return originAt("10.0.%d.1", i) },
			guesses:  20,
			admitted: known,
			refused:  office,
		},
		"a proxy": {guesser: func(int) fairshare.Origin { return proxy }, guesses: 20, admitted: known, refused: proxy},
		"a browser": {
			guesser:  func(int) fairshare.Origin { return known },
			guesses:  5,
			admitted: fairshare.Origin{Browser: "phone"},
			refused:  known,
		},
	}

	for rule, tt := range tests {
		t.Run(rule, func(t *testing.T) {
			limiter := newAttemptLimiter()
			now := time.Now()
			limiter.rounds = 1
			hash, _ := limiter.hashPassword(t.Context(), "alice", longEnough)
			try := func(o fairshare.Origin, name string, p *passwordHash, text string) error {
				return limiter.verify(fairshare.WithOrigin(t.Context(), o), name, p, text, now)
			}

			for name, p := range map[string]*passwordHash{"alice": hash, "nobody": nil} {
				for i := range 50 {
					require.Equal(t, i < tt.guesses, errors.Is(try(tt.guesser(i), name, p, "wrong"), ErrWrongCredentials),
						"guess %d for %s", i+1, name)
				}
			}

			assert.NoError(t, try(tt.admitted, "alice", hash, longEnough))
			assert.ErrorIs(t, try(tt.refused, "alice", hash, longEnough), ErrTooManyAttempts)

			now = now.Add(failureWindow)
			assert.NoError(t, try(tt.refused, "alice", hash, longEnough), "after the failures have expired")
			assert.Empty(t, limiter.failures)
		})
	}
}

func TestMadeUpNamesDoNotDelayKnownBrowsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter := newAttemptLimiter()
		limiter.rounds = 1
		hash, _ := limiter.hashPassword(t.Context(), "alice", longEnough)
		for range strangerSlots {
			limiter.strangers.Acquire(t.Context(), fairshare.Client{})
		}
		for i := range 2000 {
			go limiter.verify(fairshare.WithOrigin(t.Context(), originAt("10.0.%d.%d", i/256, i%256)), fmt.Sprint(i), nil, "x", time.Now())
		}
		synctest.Wait()

		err := limiter.verify(fairshare.WithOrigin(t.Context(), fairshare.Origin{Browser: "laptop"}), "alice", hash, longEnough, time.Now())
		_, errInvited := limiter.hashPassword(t.Context(), "bob", longEnough)

		assert.NoError(t, err, "a known browser")
		assert.NoError(t, errInvited, "an invited user")
		assert.Len(t, limiter.failures, 2*maxWaitingHashes)
	})
}

package tokens

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/cluster/internal/fairshare"
)

func originAt(format string, a ...any) fairshare.Origin {
	return fairshare.Origin{Addr: netip.MustParseAddr(fmt.Sprintf(format, a...))}
}

func TestGuessesKeepOutOnlyTheirSource(t *testing.T) {
	office := originAt("192.0.2.9")
	known := originAt("192.0.2.9")
	known.Browser = "laptop"
	proxy := fairshare.Origin{Addr: office.Addr, IsProxy: true}
	for rule, tt := range map[string]struct {
		guesser           func(i int) fairshare.Origin
		guesses           int
		admitted, refused fairshare.Origin
	}{
		"one address":   {func(int) fairshare.Origin { return originAt("192.0.2.66") }, 5, office, originAt("192.0.2.66")},
		"the same NAT":  {func(int) fairshare.Origin { return office }, 5, known, office},
		"one /56":       {func(i int) fairshare.Origin { return originAt("2001:db8:1:%x::1", i) }, 5, office, originAt("2001:db8:1:ff::")},
		"many networks": {func(i int) fairshare.Origin { return originAt("10.0.%d.1", i) }, 20, known, office},
		"a proxy":       {func(int) fairshare.Origin { return proxy }, 20, known, proxy},
		"a browser":     {func(int) fairshare.Origin { return known }, 5, fairshare.Origin{Browser: "phone"}, known},
	} {
		limiter := newAttemptLimiter()
		now := time.Now()
		limiter.rounds = 1
		hash, _ := limiter.hashPassword(t.Context(), "alice", longEnough)
		try := func(o fairshare.Origin, name string, p *passwordHash, text string) error {
			return limiter.verify(fairshare.WithOrigin(t.Context(), o), name, p, text, now)
		}
		for name, p := range map[string]*passwordHash{"alice": hash, "nobody": nil} {
			for i := range 50 {
				if err := try(tt.guesser(i), name, p, "wrong"); errors.Is(err, ErrWrongCredentials) != (i < tt.guesses) {
					t.Fatalf("%s: guess %d for %s: %v", rule, i+1, name, err)
				}
			}
		}
		admitted := try(tt.admitted, "alice", hash, longEnough)
		refused := try(tt.refused, "alice", hash, longEnough)
		now = now.Add(failureWindow)
		if later := try(tt.refused, "alice", hash, longEnough); admitted != nil || !errors.Is(refused, ErrTooManyAttempts) || later != nil {
			t.Errorf("%s: admitted: %v; refused: %v; a minute later: %v", rule, admitted, refused, later)
		}
		if len(limiter.failures) > 0 {
			t.Errorf("%s: %d counters remain", rule, len(limiter.failures))
		}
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
		if err != nil || errInvited != nil || len(limiter.failures) != 2*maxWaitingHashes {
			t.Errorf("known browser: %v; invitation: %v; %d counters", err, errInvited, len(limiter.failures))
		}
	})
}

package fairshare

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

func TestNoClientTakesAllSlots(t *testing.T) {
	for rule, tt := range map[string]struct {
		client func(i int) Client
		want   int
	}{
		"a credential in many networks":   {func(i int) Client { return Client{"a", fmt.Sprint(i)} }, 8},
		"a network with many credentials": {func(i int) Client { return Client{fmt.Sprint(i), "a"} }, 8},
		"two credentials":                 {func(i int) Client { return Client{Credential: fmt.Sprint(i / 16)} }, 12},
		"a proxy with many credentials":   {func(i int) Client { return Client{Credential: fmt.Sprint(i)} }, 16},
	} {
		p := NewPool(16, 0)
		held := []func(){}
		for i := range 32 {
			if release, err := p.Acquire(t.Context(), tt.client(i)); err == nil {
				held = append(held, release, release)
			}
		}
		for _, release := range held {
			release()
		}
		if len(held)/2 != tt.want || p.free != 16 || len(p.byCredential)+len(p.byNetwork) > 0 {
			t.Errorf("%s: %d slots, want %d; afterwards %d are free", rule, len(held)/2, tt.want, p.free)
		}
	}
}

func TestWaitingNetworksTakeTurns(t *testing.T) {
	for arrivals, want := range map[string]string{"aaabc": "abcaa", "aaaaaabbc": "abcab", "abcdefg": "abcde"} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPool(1, 5)
			release, _ := p.Acquire(t.Context(), Client{})
			var served strings.Builder // guarded by the slot
			var clients sync.WaitGroup
			for _, network := range arrivals {
				clients.Go(func() {
					if release, err := p.Acquire(t.Context(), Client{Network: string(network)}); err == nil {
						served.WriteRune(network)
						release()
					}
				})
				synctest.Wait()
			}
			release()
			clients.Wait()
			if served.String() != want {
				t.Errorf("%s: served %s, want %s", arrivals, &served, want)
			}
		})
	}
}

func TestCanceledRequestLeavesTheQueue(t *testing.T) {
	p := NewPool(1, 1)
	release, _ := p.Acquire(t.Context(), Client{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := p.Acquire(ctx, Client{})
	release()
	if !errors.Is(err, context.Canceled) || p.free != 1 || len(p.waiting) > 0 {
		t.Errorf("%v; %d free, %d waiting", err, p.free, len(p.waiting))
	}
}

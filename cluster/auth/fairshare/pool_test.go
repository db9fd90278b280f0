package fairshare

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
)

func TestNoClientTakesAllSlots(t *testing.T) {
	tests := map[string]struct {
		client func(i int) Client
		want   int
	}{
		"a credential in many networks":   {client: func(i int) Client { return Client{Credential: "a", Network: fmt.Sprint(i)} }, want: 8},
		"a network with many credentials": {client: func(i int) Client { return Client{Credential: fmt.Sprint(i), Network: "a"} }, want: 8},
		"two credentials":                 {client: func(i int) Client { return Client{Credential: fmt.Sprint(i / 16)} }, want: 12},
		"a proxy with many credentials":   {client: func(i int) Client { return Client{Credential: fmt.Sprint(i)} }, want: 16},
	}

	for rule, tt := range tests {
		t.Run(rule, func(t *testing.T) {
			p := NewPool(16, 0)
			held := []func(){}
			for i := range 32 {
				if release, err := p.Acquire(t.Context(), tt.client(i)); err == nil {
					held = append(held, release)
				}
			}
			assert.Len(t, held, tt.want)

			for _, release := range held {
				release()
				release() // has no further effect
			}
			assert.Equal(t, 16, p.free)
			assert.Empty(t, p.byCredential)
			assert.Empty(t, p.byNetwork)
		})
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
			assert.Equal(t, want, served.String(), "%s: served %s", arrivals, &served)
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

	assert.ErrorIs(t, err, context.Canceled)
	assert.Equal(t, 1, p.free)
	assert.Empty(t, p.waiting)
}

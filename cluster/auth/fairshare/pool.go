// Package fairshare divides the capacity of a node among its HTTP clients, so that no credential or
// network keeps out the others.
package fairshare

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// ErrFull means that a client got no slot, and may not wait for one.
var ErrFull = errors.New("too many requests are waiting")

// Client identifies the shares that a request counts against. An empty field has no limit.
type Client struct{ Credential, Network string }

// Pool has a fixed number of slots. A credential or network gets another one only while it holds
// fewer than are free: one takes at most half, the next a quarter. Waiting clients take turns. It is
// safe for concurrent use.
type Pool struct {
	maxWaiting int

	mu                      sync.Mutex
	free                    int
	byCredential, byNetwork map[string]int // numbers of held slots
	waiting                 []*waiter      // by turn, then by arrival
	turn                    int            // the highest one that got a slot
}

type waiter struct {
	Client
	turn   int
	result chan error // nil: it has a slot
}

// NewPool returns a Pool for which up to maxWaiting requests can wait.
func NewPool(slots, maxWaiting int) *Pool {
	return &Pool{free: slots, maxWaiting: maxWaiting, byCredential: map[string]int{}, byNetwork: map[string]int{}}
}

// Acquire waits for a slot. If too many wait, the request whose turn is last fails with ErrFull.
// release may be called several times.
func (p *Pool) Acquire(ctx context.Context, c Client) (release func(), err error) {
	if w := p.enter(c); w != nil {
		select {
		case err = <-w.result:
		case <-ctx.Done():
			p.cancel(w, ctx.Err())
			err = <-w.result
		}
	}
	if err != nil {
		return nil, err
	}
	return sync.OnceFunc(func() { p.release(c) }), nil
}

// enter takes a slot and returns nil, or else queues the client behind its other requests.
func (p *Pool) enter(c Client) *waiter {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.mayTake(c) { // then no waiting client may
		p.count(c, 1)
		return nil
	}

	w := &waiter{Client: c, turn: p.turn + 1, result: make(chan error, 1)}
	at := 0
	for i, other := range p.waiting {
		sharesCredential := c.Credential != "" && c.Credential == other.Credential
		sharesNetwork := c.Network != "" && c.Network == other.Network
		if sharesCredential || sharesNetwork {
			w.turn = max(w.turn, other.turn+1)
		}
		if other.turn <= w.turn {
			at = i + 1
		}
	}

	p.waiting = slices.Insert(p.waiting, at, w)
	if len(p.waiting) > p.maxWaiting {
		p.finish(p.maxWaiting, ErrFull)
	}
	return w
}

func (p *Pool) mayTake(c Client) bool {
	return p.byCredential[c.Credential] < p.free && p.byNetwork[c.Network] < p.free
}

// count adds n to the slots that a client holds.
func (p *Pool) count(c Client, n int) {
	add := func(held map[string]int, key string) {
		held[key] += n
		if key == "" || held[key] == 0 {
			delete(held, key)
		}
	}
	p.free -= n
	add(p.byCredential, c.Credential)
	add(p.byNetwork, c.Network)
}

// finish ends the wait of the request at an index.
func (p *Pool) finish(i int, err error) {
	p.waiting[i].result <- err
	p.waiting = slices.Delete(p.waiting, i, i+1)
}

func (p *Pool) cancel(w *waiter, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.waiting, w); i >= 0 {
		p.finish(i, err)
	}
}

func (p *Pool) release(c Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count(c, -1)
	for i := 0; i < len(p.waiting); {
		if w := p.waiting[i]; p.mayTake(w.Client) {
			p.count(w.Client, 1)
			p.turn = max(p.turn, w.turn)
			p.finish(i, nil)
		} else {
			i++
		}
	}
}

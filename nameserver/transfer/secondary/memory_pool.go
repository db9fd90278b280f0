package secondary

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

const (
	// DefaultMemory limits the memory of all concurrent transfers in bytes. It is enough for one
	// zone of the maximum size, so that any zone can be transferred.
	DefaultMemory = 2560 << 20
	// recordOverhead is the memory for a record in addition to its name and data, in bytes.
	recordOverhead = 160
	// memoryStep is the number of bytes that a transfer reserves at once.
	memoryStep = 256 << 10
)

// errMemory is wrapped by the error about a transfer that was canceled to free memory.
var errMemory = errors.New("the transfer was canceled because it used most of the memory for transfers")

// memoryPool is shared by all transfers. If it is exhausted, the largest transfer is canceled, so
// that a large zone or an endless response does not block small zones.
type memoryPool struct {
	mu           sync.Mutex // guards the fields below
	limit        int
	used         int
	reservations map[*reservation]struct{}
	freed        chan struct{} // closed and replaced when memory is released
	evicted      uint64        // number of transfers canceled to free memory
}

func newMemoryPool(total int) *memoryPool {
	m := &memoryPool{reservations: make(map[*reservation]struct{}), freed: make(chan struct{})}
	m.setLimit(total)
	return m
}

// setLimit sets the limit in bytes; 0 means DefaultMemory. Transfers that already exceed it
// continue until they need more.
func (m *memoryPool) setLimit(total int) {
	if total <= 0 {
		total = DefaultMemory
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limit = total
}

// reservation is the memory of one transfer. A nil reservation has no limit. It is used by one
// goroutine.
type reservation struct {
	pool       *memoryPool
	cancel     context.CancelCauseFunc // cancels the transfer
	size       int                     // guarded by pool.mu
	spare      int                     // unused part of size
	isComplete bool                    // guarded by pool.mu: everything was received, so the transfer is not canceled
	canceled   bool                    // guarded by pool.mu
}

// newReservation adds a reservation. cancel is called from any goroutine if the transfer has to
// free its memory. The caller calls close at the end.
func (m *memoryPool) newReservation(end context.CancelCauseFunc) *reservation {
	r := &reservation{pool: m, cancel: end}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reservations[r] = struct{}{}
	return r
}

// acquire reserves n bytes. If another transfer has to be canceled, it waits for that.
func (r *reservation) acquire(ctx context.Context, n int) error {
	if r == nil {
		return nil
	}
	for r.spare < n {
		wait, err := r.grow(max(n, memoryStep))
		switch {
		case err != nil:
			return err
		case wait == nil:
			continue
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	r.spare -= n
	return nil
}

// grow reserves n bytes, or cancels the largest transfer and returns a channel that is closed when
// memory was released.
func (r *reservation) grow(n int) (wait <-chan struct{}, err error) {
	m := r.pool
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used+n <= m.limit {
		m.used = m.used + n
		r.size = r.size + n
		r.spare = r.spare + n
		return nil, nil
	}
	// A canceled transfer keeps its memory until its goroutine releases it. Callers that find it again
	// wait for that release, and it is counted once.
	largest := r
	for other := range m.reservations {
		if !other.isComplete && other.size > largest.size {
			largest = other
		}
	}
	if !largest.canceled {
		largest.canceled = true
		m.evicted++
	}
	err = fmt.Errorf("%w: the limit is %d bytes; to raise it: eider config set limits.pull_memory=BYTES", errMemory, m.limit)
	if largest == r {
		return nil, err
	}
	largest.cancel(err)
	return m.freed, nil
}

// markComplete prevents that the transfer is canceled, since everything was received.
func (r *reservation) markComplete() error {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	if r.canceled {
		return errMemory
	}
	r.isComplete = true
	return nil
}

// isSmall reports whether the transfer has needed the least amount, and the pool has plenty left.
func (r *reservation) isSmall() bool {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	return r.size <= memoryStep && r.pool.used <= r.pool.limit/4
}

// release releases all memory. The reservation can be used again.
func (r *reservation) release() {
	m := r.pool
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used -= r.size
	r.size = 0
	r.spare = 0
	r.isComplete = false
	close(m.freed)
	m.freed = make(chan struct{})
}

// close releases all memory and removes the reservation.
func (r *reservation) close() {
	r.release()
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	delete(r.pool.reservations, r)
}

// stats returns the reserved bytes and the number of canceled transfers.
func (m *memoryPool) stats() (used int, crowded uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used, m.evicted
}

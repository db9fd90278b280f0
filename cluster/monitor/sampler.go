package monitor

import (
	"sync"
	"time"
)

const (
	// sampleWait is the time for which callers wait for a new value.
	sampleWait = 200 * time.Millisecond
	// A value is reused for sampleCostFactor times the duration of its computation.
	sampleCostFactor = 100
)

// Sampler provides a value whose computation may be slow or hang. It computes only on demand, and is
// safe for concurrent use.
type Sampler[T any] struct {
	Compute func() T
	MaxAge  time.Duration // limits the reuse of a value

	mu      sync.Mutex
	value   T
	expires time.Time
	started time.Time     // of the running computation
	done    chan struct{} // closed at its end; nil if none is running
}

// Get returns a recent value. If the computation takes longer than sampleWait, it returns the
// previous value, at first the zero value.
func (s *Sampler[T]) Get() T {
	s.mu.Lock()
	if s.done == nil && !time.Now().Before(s.expires) {
		s.started, s.done = time.Now(), make(chan struct{})
		go s.refresh()
	}
	done, remaining := s.done, sampleWait-time.Since(s.started)
	s.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-time.After(remaining):
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.value
}

func (s *Sampler[T]) refresh() {
	value := s.Compute()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value, s.expires = value, time.Now().Add(min(s.MaxAge, sampleCostFactor*time.Since(s.started)))
	close(s.done)
	s.done = nil
}

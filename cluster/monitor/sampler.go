package monitor

import (
	"cmp"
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
	MaxWait time.Duration // replaces sampleWait while there is no recent value; 0: sampleWait

	mu      sync.Mutex
	value   T
	sampled time.Time // start of the computation of value
	expires time.Time
	started time.Time     // of the running computation
	done    chan struct{} // closed at its end; nil if none is running
}

// Get returns a recent value. If the computation takes longer than sampleWait, it returns the
// previous value, unless that is older than twice MaxAge. It then waits up to MaxWait, and returns
// the zero value if the computation is still running.
func (s *Sampler[T]) Get() T {
	value, _ := s.Sample()
	return value
}

// Sample is like Get. If there is no value, it also returns for how long the computation has been running.
func (s *Sampler[T]) Sample() (value T, pending time.Duration) {
	s.mu.Lock()
	if s.done == nil && !time.Now().Before(s.expires) {
		s.started = time.Now()
		s.done = make(chan struct{})
		go s.refresh()
	}
	wait := sampleWait
	if !s.isRecentAt(time.Now().Add(sampleWait)) {
		wait = cmp.Or(s.MaxWait, sampleWait)
	}
	done := s.done
	remaining := wait - time.Since(s.started)
	s.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-time.After(remaining):
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isRecentAt(time.Now()) {
		return value, time.Since(s.started)
	}
	return s.value, 0
}

func (s *Sampler[T]) isRecentAt(t time.Time) bool { return t.Sub(s.sampled) <= 2*s.MaxAge }

func (s *Sampler[T]) refresh() {
	value := s.Compute()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value = value
	s.sampled = s.started
	s.expires = s.started.Add(min(s.MaxAge, sampleCostFactor*time.Since(s.started)))
	close(s.done)
	s.done = nil
}

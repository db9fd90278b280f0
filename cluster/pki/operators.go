package pki

import (
	"maps"
	"sync"
	"time"
)

// maxOperators is the maximum number of operators that a Keeper remembers.
const maxOperators = 256

// seenOperators remembers when the certificates of operators expire. Nodes learn of a certificate
// only when it is used, since the CA is not on a node.
type seenOperators struct {
	mu      sync.Mutex
	expires map[string]time.Time // the latest, by name
}

func (s *seenOperators) add(name string, expires, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous, isKnown := s.expires[name]
	if !expires.After(previous) {
		return
	}
	if s.expires == nil {
		s.expires = map[string]time.Time{}
	}
	maps.DeleteFunc(s.expires, func(_ string, t time.Time) bool { return t.Before(now) })
	if isKnown || len(s.expires) < maxOperators {
		s.expires[name] = expires
	}
}

// Operators returns the operators who have connected since the start, each with the latest
// expiration of their certificates.
func (k *Keeper) Operators() map[string]time.Time {
	k.operators.mu.Lock()
	defer k.operators.mu.Unlock()
	return maps.Clone(k.operators.expires)
}

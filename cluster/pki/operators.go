package pki

import (
	"crypto/x509"
	"maps"
	"sync"
	"time"
)

// maxOperators is the maximum number of operators that a Keeper remembers.
const maxOperators = 256

// seenOperators remembers the certificates of operators. Nodes learn of a certificate
// only when it is used, since the CA is not on a node.
type seenOperators struct {
	mu     sync.Mutex
	byName map[string]*x509.Certificate // the one that expires last
}

func (s *seenOperators) add(name string, cert *x509.Certificate, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous, isKnown := s.byName[name]
	if isKnown && !cert.NotAfter.After(previous.NotAfter) {
		return
	}
	if s.byName == nil {
		s.byName = map[string]*x509.Certificate{}
	}
	maps.DeleteFunc(s.byName, func(_ string, c *x509.Certificate) bool { return c.NotAfter.Before(now) })
	if isKnown || len(s.byName) < maxOperators {
		s.byName[name] = cert
	}
}

// Operators returns the operators who have connected since the start, each with the certificate that
// expires last.
func (k *Keeper) Operators() map[string]*x509.Certificate {
	k.operators.mu.Lock()
	defer k.operators.mu.Unlock()
	return maps.Clone(k.operators.byName)
}

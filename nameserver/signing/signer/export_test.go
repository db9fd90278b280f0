package signer

// With this limit, a zone of 1,100 names needs several entries.
func init() { maxSignatures = MaxSignatures / 4 }

// Idle reports whether no load is being signed.
func (s *Signer) Idle() bool {
	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()
	return len(s.loads.loads) == 0
}

package signer

import (
	"context"
	"maps"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// InSandbox returns a Signer for the requests of users, such as Roll, that reads and changes a private
// copy of the state. It does no background work and must not be closed.
func (s *Signer) InSandbox(view func() *store.View, propose func(context.Context, []record.Change) ([]record.Result, error)) *Signer {
	out := &Signer{
		options: s.options, keyring: keyring{sealer: s.keyring.sealer}, ctx: s.ctx,
		clocksCompared: s.clocksCompared, markClocksCompared: s.markClocksCompared,
	}
	out.options.View, out.options.Propose = view, propose
	out.clock.Store(s.clock.Load())
	s.mu.Lock()
	defer s.mu.Unlock()
	out.zoneScans = maps.Clone(s.zoneScans)
	return out
}

package signer

import (
	"context"
	"errors"
	"maps"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Preview returns the refusal that the only change of an entry would receive, or nil if there is
// none. It proposes nothing. Problems of this node alone, such as a missing secret, are not
// refusals, since another node may be the leader.
func (s *entrySigner) Preview(entry *store.PreviewedEntry) *record.Refusal {
	_, _, err := s.signZones(entry, true, nil)
	if keys, ok := errors.AsType[unusableKeysError](err); ok && errors.Is(keys.cause, errUndecryptable) {
		return &record.Refusal{Cause: record.CauseKey, Reason: keys.cause.Error()}
	}
	refusal, _ := errors.AsType[*record.Refusal](toRefusal(err))
	return refusal
}

// InSandbox returns a Signer for the requests of users, such as Roll, that reads and changes a private
// copy of the state. It does no background work and must not be closed.
func (s *Signer) InSandbox(view func() *store.View, propose func(context.Context, []record.Change) ([]record.Result, error)) *Signer {
	o := s.environment.options
	o.View, o.Propose = view, propose
	out := connect(s.environment.ctx, o)
	out.clocksCompared, out.markClocksCompared = s.clocksCompared, s.markClocksCompared
	out.reading.Store(s.reading.Load())
	s.zoneScanner.mu.Lock()
	defer s.zoneScanner.mu.Unlock()
	out.zoneScans = maps.Clone(s.zoneScans)
	return out
}

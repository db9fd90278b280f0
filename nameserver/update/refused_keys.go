package update

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Most clients only log a refusal, where nobody looks. So each node remembers the last outcomes of the
// messages of each key, and health combines those of all nodes.

const (
	// outcomeRetention is the time for which the last message of a key is remembered. It exceeds the
	// interval at which ACME clients try again.
	outcomeRetention = 24 * time.Hour
	// maxRefusedKeys and maxAcceptedKeys limit the result of KeyOutcomes, which is part of each status.
	maxRefusedKeys, maxAcceptedKeys = 20, 50
)

// keyOutcomes has an entry for each existing key that has sent a message.
type keyOutcomes struct {
	mu    sync.Mutex
	byKey map[record.Name]access.KeyOutcome
}

// accept ends the refusals of a key.
func (k *keyOutcomes) accept(key record.Name, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.byKey[key] = access.KeyOutcome{Last: now}
}

// refuse starts or continues the refusals of a key.
func (k *keyOutcomes) refuse(key record.Name, now time.Time, why string) {
	k.mu.Lock()
	defer k.mu.Unlock()

	outcome := k.byKey[key]
	if !outcome.IsRefused() || now.Sub(outcome.Last) > outcomeRetention {
		outcome.RefusedSince = now
	}
	outcome.Last = now
	outcome.Why = why
	k.byKey[key] = outcome
}

// recent forgets the old outcomes, and returns a copy of the others.
func (k *keyOutcomes) recent(now time.Time) map[record.Name]access.KeyOutcome {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.byKey, func(_ record.Name, o access.KeyOutcome) bool { return now.Sub(o.Last) > outcomeRetention })
	return maps.Clone(k.byKey)
}

// KeyOutcomes returns the outcomes of those keys that one of the rules names: first the keys that have
// been refused for the longest time, then those that were accepted last.
func (s *Server) KeyOutcomes(rules []*access.Rule) []access.KeyOutcome {
	recent := s.outcomes.recent(s.options.Now())
	var refusedKeys, acceptedKeys []access.KeyOutcome
	for _, r := range rules {
		outcome, ok := recent[r.Key]
		if !ok {
			continue
		}
		delete(recent, r.Key) // a key may have several rules

		outcome.Key = r.Key.String()
		if outcome.IsRefused() {
			refusedKeys = append(refusedKeys, outcome)
		} else {
			acceptedKeys = append(acceptedKeys, outcome)
		}
	}

	duration := func(o access.KeyOutcome) time.Duration { return o.Last.Sub(o.RefusedSince) }
	slices.SortStableFunc(refusedKeys, func(a, b access.KeyOutcome) int { return cmp.Compare(duration(b), duration(a)) })
	slices.SortStableFunc(acceptedKeys, func(a, b access.KeyOutcome) int { return b.Last.Compare(a.Last) })
	return slices.Concat(refusedKeys[:min(len(refusedKeys), maxRefusedKeys)], acceptedKeys[:min(len(acceptedKeys), maxAcceptedKeys)])
}

// recordAcceptance records that the message was not refused. A failed prerequisite does not count as a refusal.
func (req *request) recordAcceptance() {
	if req.client.Key != "" {
		req.server.outcomes.accept(req.client.Key, req.server.options.Now())
	}
}

// recordRefusal records a refusal if the message names an existing key. Its signature may be invalid,
// since a client with an outdated secret is locked out, too.
func (req *request) recordRefusal(why string) {
	if req.sig == nil {
		return
	}

	name := req.sig.KeyName().Lower()
	if key, _ := req.snapshot.Key(name); key != nil {
		req.server.outcomes.refuse(name, req.server.options.Now(), "from "+req.client.From.String()+": "+why)
	}
}

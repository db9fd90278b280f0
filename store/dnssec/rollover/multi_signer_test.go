package rollover

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// servedKeySet is a DNSKEY RRset as served, and the keys that signed it.
type servedKeySet struct{ keys, signers Set }

// migration extends world with a previous provider that does not export its keys. An operator
// follows the state with random delays, and the registry follows CDS.
type migration struct {
	*world
	theirs                    Set // the provider's keys
	providerKeySet            Set // the provider's DNSKEY RRset
	clusterInNS, providerInNS bool
	nsTTL, removedAt          int64 // removedAt: when the provider was removed from the NS RRset
	sets                      map[servedKeySet]int64
	hasty, hasRolledKey       bool
}

func startMigration(seed uint64, hasty bool) *migration {
	w := newWorld(seed)
	m := &migration{world: w, providerInNS: true, hasty: hasty, nsTTL: 1 + w.r.Int64N(40), sets: map[servedKeySet]int64{}}

	s := New(0)
	w.addKeys(&s, 13)
	ours := Set(1)<<len(s.Keys) - 1
	w.addKeys(&s, 13)
	m.theirs = (Set(1)<<len(s.Keys) - 1) &^ ours
	for i := range s.Keys {
		s.Keys[i].Other = m.theirs&(1<<s.Keys[i].ID) != 0
	}

	s.Want = ours
	m.providerKeySet = m.theirs
	s = s.Join(0, true)
	w.t = 1
	s, _ = s.Next(Facts{Now: w.t, KeyTTL: w.ttl.keys, ZoneTTL: w.ttl.zone})
	w.ds = s.KSKs(m.theirs)
	w.propose(s)
	return m
}

// recordResponses records the data that resolvers can currently get from either signer.
func (m *migration) recordResponses() {
	if m.clusterInNS {
		for i := range m.nodes {
			s := &m.log[m.nodes[i].applied]
			m.sets[servedKeySet{keys: s.Published(), signers: ^m.theirs}] = m.t
			for j := range s.Signing {
				if s.Signing[j].Stopped == 0 {
					m.signaturesSeen[s.Signing[j].Keys] = m.t
				}
			}
		}
	}

	if m.providerInNS || m.t <= m.removedAt+m.nsTTL {
		m.sets[servedKeySet{keys: m.providerKeySet, signers: m.theirs}] = m.t
		for _, k := range m.log[0].Keys {
			if k.Other && k.ZSK {
				m.signaturesSeen[1<<k.ID] = m.t
			}
		}
	}

	m.dsSeen[m.ds] = m.t
}

// bogus describes a bogus combination in caches, if there is one.
func (m *migration) bogus() string {
	all := m.log[len(m.log)-1].Keys
	for d, at := range m.dsSeen {
		for k, keysAt := range m.sets {
			for s, signed := range m.signaturesSeen {
				if d == 0 || !m.mayBeCached(at, keysAt, signed) {
					continue
				}
				if d&k.keys&k.signers == 0 || !validates(all, d, k.keys, s) {
					return fmt.Sprintf("second %d: DS %b, DNSKEY %b signed by %b, zone by %b of %+v", m.t, d, k.keys, k.signers, s, all)
				}
			}
		}
	}

	return ""
}

// operate performs the operator's steps: give our keys to the provider, add our name servers when
// that is safe, and remove the provider.
func (m *migration) operate(s State) State {
	oneIn := func(n int) bool { return m.r.IntN(n) == 0 }
	mayProceed := func() bool { return m.hasty || s.Trusted(m.facts()) }

	if ours := s.Published() &^ m.theirs; m.providerKeySet&ours != ours && oneIn(30) {
		m.providerKeySet |= ours
	}
	if !m.clusterInNS && oneIn(10) && mayProceed() {
		m.clusterInNS = true
	}
	if m.clusterInNS && m.providerInNS && oneIn(40) {
		m.providerInNS = false
		m.removedAt = m.t
	}

	isProviderUnused := !m.providerInNS && m.t > m.removedAt+m.nsTTL
	canLeave := isProviderUnused && s.IsMultiSigner() && mayProceed()
	if canLeave && oneIn(10) {
		s = s.Leave(m.t)
	}
	if m.clusterInNS && !m.hasRolledKey && oneIn(40) { // a concurrent rollover
		m.hasRolledKey = true
		s = m.rollOneKey(s)
	}
	return s
}

// rollOneKey replaces one of our keys with a new one of the same kind.
func (m *migration) rollOneKey(s State) State {
	for _, k := range s.Keys {
		if !k.Other && s.Want&(1<<k.ID) != 0 {
			if id, err := s.Add(Key{Algorithm: k.Algorithm, KSK: k.KSK, ZSK: k.ZSK}); err == nil {
				s.Want = s.Want&^(1<<k.ID) | 1<<id
			}
			return s
		}
	}

	return s
}

// run simulates the whole migration.
func (m *migration) run() (bogus string, done bool) {
	for m.t < 6000 {
		m.t++
		for i := range m.nodes {
			if n := &m.nodes[i]; m.t < n.off || m.t >= n.on {
				n.applied = len(m.log) - 1
			}
		}

		m.recordResponses()
		bogus = m.bogus()
		if bogus != "" {
			return bogus, false
		}

		now := m.log[len(m.log)-1]
		s := m.operate(now)
		if m.r.IntN(5) == 0 {
			m.seen = &observation{at: m.t, ds: m.ds}
		}
		if m.seen != nil {
			s = s.ObserveDS(m.facts(), m.seen.at, m.seen.ds, false, m.ttl.ds)
		}
		if s.IsMultiSigner() && m.r.IntN(5) == 0 {
			s = s.ObserveOthers(m.t, m.providerKeySet, false, m.ttl.keys)
		}

		next, move := s.Next(m.facts())
		if move == Resign {
			m.resignedAt = m.t + m.r.Int64N(15)
		}

		m.propose(next)
		if m.r.IntN(20) == 0 {
			m.ds = m.log[m.nodes[m.r.IntN(3)].applied].Ask
		}
		if !m.providerInNS && len(next.Others) == 0 && next.Done() {
			return "", true
		}
	}

	return "", false
}

// A signed zone can be migrated without its private keys and without ever being bogus (RFC 8901).
func TestMigrationWithoutPrivateKeys(t *testing.T) {
	for seed := range *rolls {
		m := startMigration(seed, false)

		bogus, done := m.run()

		require.Empty(t, bogus, "seed %d", seed)
		require.True(t, done, "seed %d, cluster in NS: %v, provider in NS: %v: %s", seed, m.clusterInNS, m.providerInNS, m.describeWait())
	}
}

// An operator who does not wait for Trusted breaks zones. This shows that the model can fail.
func TestHastyMigrationIsBogus(t *testing.T) {
	bogusRuns := 0
	for seed := range uint64(100) {
		if bogus, _ := startMigration(seed, true).run(); bogus != "" {
			bogusRuns++
		}
	}

	t.Logf("%d of 100 went bogus", bogusRuns)
	assert.GreaterOrEqual(t, bogusRuns, 50)
}

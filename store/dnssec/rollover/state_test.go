package rollover

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const day = 86400

// advance calls Next hourly for 90 days and returns the moves.
func advance(s *State, f *Facts) (moves []Move) {
	for range 24 * 90 {
		next, move := s.Next(*f)
		if move != None {
			moves = append(moves, move)
		}
		*s = next
		f.Now += 3600
	}

	return moves
}

func facts() Facts {
	return Facts{Now: 1_800_000_000, Applied: true, Swept: true, KeyTTL: 3600, ZoneTTL: day, Propagation: 3600}
}

func TestRolloverSequences(t *testing.T) {
	csk := []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}
	both := []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}}
	tests := []struct {
		rule    string
		from    []Key
		replace uint8 // index of the key to replace
		to      uint8 // algorithm of the new key
		before  []Move
		after   []Move // once the parent zone has the requested DS
	}{
		{
			rule:    "RFC 6781 4.1.1.1: a ZSK is published before it signs, without involving the parent zone",
			from:    both,
			replace: 1,
			to:      13,
			before:  []Move{Publish, Resign, Retire},
			after:   nil,
		},
		{
			rule:    "RFC 6781 4.1.2: two KSKs sign until the parent has the new DS",
			from:    both,
			replace: 0,
			to:      13,
			before:  []Move{Publish, Ask},
			after:   []Move{Retire},
		},
		{
			rule:    "RFC 6781 4.1.3: a CSK also waits for the parent zone",
			from:    csk,
			replace: 0,
			to:      13,
			before:  []Move{Publish, Resign, Ask},
			after:   []Move{Retire},
		},
		{
			rule:    "RFC 6781 4.1.4: signatures of a new algorithm come before its key",
			from:    csk,
			replace: 0,
			to:      15,
			before:  []Move{Resign, Publish, Ask},
			after:   []Move{Retire, Resign},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := facts()
			s := Adopt(f.Now, tt.from, 1)
			k := tt.from[tt.replace]
			k.Algorithm = tt.to
			id, err := s.Add(k)
			require.NoError(t, err)

			s.Want = s.Want&^(1<<tt.replace) | 1<<id
			require.Equal(t, tt.before, advance(&s, &f))

			if tt.after != nil {
				_, reason, _ := s.WaitsFor(f)
				assert.Equal(t, Parent, reason)

				s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
				_, reason, until := s.WaitsFor(f)
				assert.Equal(t, Caches, reason)
				assert.Greater(t, until, f.Now)
			}
			assert.Equal(t, tt.after, advance(&s, &f))

			s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
			_, reason, _ := s.WaitsFor(f)
			assert.True(t, s.Done())
			assert.Equal(t, Nothing, reason)
		})
	}
}

// RFC 4035 section 2.2: a new algorithm signs before its key is published, even if the parent zone
// cannot have a DS yet.
func TestAlgorithmRolloverBeforeFirstDS(t *testing.T) {
	f := facts()
	s := New(f.Now)
	old, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
	s.Want = 1 << old
	s, _ = s.Next(f)
	s, _ = s.Next(f)

	id, _ := s.Add(Key{Algorithm: 15, KSK: true, ZSK: true})
	s.Want = 1 << id

	assert.Equal(t, []Move{Resign, Publish, Retire, Resign, Ask}, advance(&s, &f))
}

// Signing starts and stops without a DS ever pointing to a missing key.
func TestEnableAndDisableSigning(t *testing.T) {
	f := facts()
	s := New(f.Now)
	id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
	s.Want = 1 << id

	s, first := s.Next(f)
	_, second := s.Next(f)
	require.Equal(t, Publish, first)
	require.Equal(t, Resign, second)
	require.Equal(t, []Move{Resign, Ask}, advance(&s, &f))

	s = s.ObserveDS(f, f.Now, s.Ask, false, day)
	secure, _ := s.SecurityStatus()
	require.True(t, secure)
	require.True(t, s.Done())

	s.Want = 0
	require.Equal(t, []Move{Ask}, advance(&s, &f), "off, with a DS at the parent")

	s = s.ObserveDS(f, f.Now, 0, false, day)
	require.Equal(t, []Move{Resign, Retire}, advance(&s, &f))
	assert.True(t, s.Done())
	assert.Zero(t, s.Published())
	assert.Zero(t, s.Signers())
	assert.NotZero(t, s.Keys[0].Unused, "the key is not marked as unused")
}

// A DS for an unknown key does not block a rollover, but a DS for a published key still protects
// that key.
func TestBrokenZoneCanBeRepaired(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 0)
	s = s.ObserveDS(f, f.Now, 0, true, 3600)
	id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
	s.Want = 1 << id

	_, move := s.Next(f)

	assert.Equal(t, Publish, move)
}

func TestUnknownDSDoesNotEndTheProtectionOfAKey(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 1)
	s = s.ObserveDS(f, f.Now, 1, true, 3600)

	s.Want = 0
	for range 100 {
		f.Now += 3600
		s, _ = s.Next(f)
		require.EqualValues(t, 1, s.Published(), "the key was removed while it has a DS")
	}
}

// A zone may have been served after its backup, so versions that had ended then may be cached
// again.
func TestRestored(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}}, 1)
	id, err := s.Add(Key{Algorithm: 13, ZSK: true})
	require.NoError(t, err)
	s.Want = 1 | 1<<id

	for move := None; move == None; f.Now++ { // until the new key is published
		s, move = s.Next(f)
	}
	s, _ = s.Next(f) // all nodes have applied it

	f.Now += 30 * day
	_, move := s.Next(f)
	require.Equal(t, Resign, move, "move after a month")

	s = s.Restored(f.Now)
	_, move = s.Next(f)
	assert.Equal(t, None, move, "move immediately after the restore")
	assert.Equal(t, []Move{Resign, Retire}, advance(&s, &f))
}

// A blocked rollover reports what it waits for and since when: an idle parent zone or a lagging
// node.
func TestBlockedRolloverReportsReason(t *testing.T) {
	const timeout = 120
	tests := []struct {
		name       string
		isApplied  bool
		wantReason Reason
		wantStuck  bool
	}{
		{name: "an idle parent zone", isApplied: true, wantReason: Parent, wantStuck: false},
		{name: "a lagging node", isApplied: false, wantReason: Nodes, wantStuck: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := facts()
			f.Applied = tt.isApplied
			s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 1)
			assert.False(t, s.Pending(), "pending without a goal")

			id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
			s.Want = 1 << id
			advance(&s, &f)

			_, reason, _ := s.WaitsFor(f)
			assert.Equal(t, tt.wantReason, reason)
			assert.True(t, s.Pending())
			assert.Equal(t, tt.wantStuck, s.Stuck(f.Now, timeout))

			days := (f.Now - s.Since(f)) / day
			assert.GreaterOrEqual(t, days, int64(85))
			assert.LessOrEqual(t, days, int64(90))
		})
	}
}

// A state with the maximum number of keys fits into a setting and survives encoding.
func TestStateAsJSON(t *testing.T) {
	f := facts()
	s := New(f.Now)
	for range MaxKeys {
		_, err := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true, Made: f.Now, Unused: f.Now})
		require.NoError(t, err)
	}

	_, err := s.Add(Key{})
	assert.Error(t, err, "Add accepted more than MaxKeys keys")

	s.Want = 0xffff
	data, err := json.Marshal(s)
	require.NoError(t, err)
	var decoded State
	require.NoError(t, json.Unmarshal(data, &decoded))
	assert.Equal(t, s, decoded)
	assert.LessOrEqual(t, len(data), 2000)
}

// RFC 4035 section 2.2: each algorithm in the DNSKEY RRset always has a KSK.
func TestKeysOfAnAlgorithmRetireTogether(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}}, 1)
	s.Want = 0
	for _, k := range []Key{{Algorithm: 15, KSK: true}, {Algorithm: 15, ZSK: true}} {
		id, err := s.Add(k)
		require.NoError(t, err)
		s.Want |= 1 << id
	}

	for range 24 * 30 {
		f.Now += 3600
		s, _ = s.Next(f)
		s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
		published := s.Published()
		require.Equal(t, s.algorithms(s.KSKs(published)), s.algorithms(published))
	}

	assert.True(t, s.Done())
}

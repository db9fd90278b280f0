package rollover

import (
	"encoding/json"
	"reflect"
	"testing"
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
	for _, tt := range []struct {
		rule    string
		from    []Key
		replace uint8 // index of the key to replace
		to      uint8 // algorithm of the new key
		before  []Move
		after   []Move // once the parent zone has the requested DS
	}{
		{
			"RFC 6781 4.1.1.1: a ZSK is published before it signs, without involving the parent zone", both, 1, 13,
			[]Move{Publish, Resign, Retire},
			nil,
		},
		{"RFC 6781 4.1.2: two KSKs sign until the parent has the new DS", both, 0, 13, []Move{Publish, Ask}, []Move{Retire}},
		{"RFC 6781 4.1.3: a CSK also waits for the parent zone", csk, 0, 13, []Move{Publish, Resign, Ask}, []Move{Retire}},
		{
			"RFC 6781 4.1.4: signatures of a new algorithm come before its key", csk, 0, 15,
			[]Move{Resign, Publish, Ask},
			[]Move{Retire, Resign},
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := facts()
			s := Adopt(f.Now, tt.from, 1)
			k := tt.from[tt.replace]
			k.Algorithm = tt.to
			id, err := s.Add(k)
			if err != nil {
				t.Fatal(err)
			}
			s.Want = s.Want&^(1<<tt.replace) | 1<<id
			if got := advance(&s, &f); !reflect.DeepEqual(got, tt.before) {
				t.Fatalf("moves %v, want %v: %+v", got, tt.before, s)
			}
			if tt.after != nil {
				if _, reason, _ := s.WaitsFor(f); reason != Parent {
					t.Errorf("waits for %v: %+v", reason, s)
				}
				s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
				if next, reason, until := s.WaitsFor(f); reason != Caches || until <= f.Now {
					t.Errorf("waits for %v with %v until %d", reason, next, until)
				}
			}
			if got := advance(&s, &f); !reflect.DeepEqual(got, tt.after) {
				t.Errorf("moves %v, want %v: %+v", got, tt.after, s)
			}
			s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
			if next, reason, _ := s.WaitsFor(f); !s.Done() || reason != Nothing {
				t.Errorf("not done, %v waits for %v: %+v", next, reason, s)
			}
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
	if got, want := advance(&s, &f), []Move{Resign, Publish, Retire, Resign, Ask}; !reflect.DeepEqual(got, want) {
		t.Errorf("moves %v, want %v: %+v", got, want, s)
	}
}

// Signing starts and stops without a DS ever pointing to a missing key.
func TestEnableAndDisableSigning(t *testing.T) {
	f := facts()
	s := New(f.Now)
	id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
	s.Want = 1 << id
	s, move := s.Next(f)
	if _, more := s.Next(f); move != Publish || more != Resign {
		t.Fatalf("first %v, then %v", move, more)
	}
	if got := advance(&s, &f); !reflect.DeepEqual(got, []Move{Resign, Ask}) {
		t.Fatalf("on: %v", got)
	}
	s = s.ObserveDS(f, f.Now, s.Ask, false, day)
	if secure, _ := s.SecurityStatus(); !secure || !s.Done() {
		t.Fatalf("not secure: %+v", s)
	}
	s.Want = 0
	if got := advance(&s, &f); !reflect.DeepEqual(got, []Move{Ask}) {
		t.Fatalf("off, with a DS at the parent: %v", got)
	}
	s = s.ObserveDS(f, f.Now, 0, false, day)
	if got := advance(&s, &f); !reflect.DeepEqual(got, []Move{Resign, Retire}) {
		t.Fatalf("off: %v", got)
	}
	if !s.Done() || s.Published() != 0 || s.Signers() != 0 {
		t.Errorf("left: %+v", s)
	}
	if s.Keys[0].Unused == 0 {
		t.Error("the key is not marked as unused")
	}
}

// A DS for an unknown key does not block a rollover, but a DS for a published key still protects
// that key.
func TestBrokenZoneCanBeRepaired(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 0)
	s = s.ObserveDS(f, f.Now, 0, true, 3600)
	id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
	s.Want = 1 << id
	if _, move := s.Next(f); move != Publish {
		t.Errorf("first move: %v", move)
	}
	s = Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 1)
	s = s.ObserveDS(f, f.Now, 1, true, 3600)
	s.Want = 0
	for range 100 {
		f.Now += 3600
		s, _ = s.Next(f)
		if s.Published() != 1 {
			t.Fatalf("the key was removed while it has a DS: %+v", s)
		}
	}
}

// A zone may have been served after its backup, so versions that had ended then may be cached
// again.
func TestRestored(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}}, 1)
	id, err := s.Add(Key{Algorithm: 13, ZSK: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Want = 1 | 1<<id
	moves := []Move{}
	for len(moves) == 0 { // the new key is published
		next, move := s.Next(f)
		s = next
		if move != None {
			moves = append(moves, move)
		}
		f.Now++
	}
	s, _ = s.Next(f) // all nodes have applied it
	f.Now += 30 * day
	if _, move := s.Next(f); move != Resign {
		t.Fatalf("move after a month: %v: %+v", move, s)
	}
	s = s.Restored(f.Now)
	if _, move := s.Next(f); move != None {
		t.Errorf("move immediately after the restore: %v: %+v", move, s)
	}
	if got := advance(&s, &f); !reflect.DeepEqual(got, []Move{Resign, Retire}) {
		t.Errorf("moves %v: %+v", got, s)
	}
}

// A blocked rollover reports what it waits for and since when: an idle parent zone or a lagging
// node.
func TestBlockedRolloverReportsReason(t *testing.T) {
	const timeout = 120
	start := facts()
	begin := func() (State, Facts) {
		s := Adopt(start.Now, []Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}}, 1)
		if s.Pending() {
			t.Errorf("pending without a goal: %+v", s)
		}
		id, _ := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true})
		s.Want = 1 << id
		return s, start
	}
	s, f := begin()
	advance(&s, &f)
	if _, reason, _ := s.WaitsFor(f); reason != Parent || !s.Pending() || s.Stuck(f.Now, timeout) {
		t.Errorf("pending %t, stuck %t, waits for %v", s.Pending(), s.Stuck(f.Now, timeout), reason)
	}
	if days := (f.Now - s.Since(f)) / day; days < 85 || days > 90 {
		t.Errorf("waited %d days for the parent zone, want about 90", days)
	}

	s, f = begin()
	f.Applied = false
	advance(&s, &f)
	if _, reason, _ := s.WaitsFor(f); reason != Nodes || !s.Pending() || !s.Stuck(f.Now, timeout) {
		t.Errorf("pending %t, stuck %t, waits for %v", s.Pending(), s.Stuck(f.Now, timeout), reason)
	}
	if days := (f.Now - s.Since(f)) / day; days < 85 || days > 90 {
		t.Errorf("waited %d days for a node, want about 90", days)
	}
}

// A state with the maximum number of keys fits into a setting and survives encoding.
func TestStateAsJSON(t *testing.T) {
	f := facts()
	s := New(f.Now)
	for range MaxKeys {
		if _, err := s.Add(Key{Algorithm: 13, KSK: true, ZSK: true, Made: f.Now, Unused: f.Now}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Add(Key{}); err == nil {
		t.Error("Add accepted more than MaxKeys keys")
	}
	s.Want = 0xffff
	data, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	var again State
	if err := json.Unmarshal(data, &again); err != nil || !reflect.DeepEqual(again, s) {
		t.Errorf("error %v, read back %+v; want %+v", err, again, s)
	}
	if len(data) > 2000 {
		t.Errorf("%d bytes with %d keys and one version of each", len(data), MaxKeys)
	}
}

// RFC 4035 section 2.2: each algorithm in the DNSKEY RRset always has a KSK.
func TestKeysOfAnAlgorithmRetireTogether(t *testing.T) {
	f := facts()
	s := Adopt(f.Now, []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}}, 1)
	s.Want = 0
	for _, k := range []Key{{Algorithm: 15, KSK: true}, {Algorithm: 15, ZSK: true}} {
		id, err := s.Add(k)
		if err != nil {
			t.Fatal(err)
		}
		s.Want |= 1 << id
	}
	for range 24 * 30 {
		f.Now += 3600
		s, _ = s.Next(f)
		s = s.ObserveDS(f, f.Now, s.Ask, false, 3600)
		if p := s.Published(); s.algorithms(p) != s.algorithms(s.KSKs(p)) {
			t.Fatalf("published keys %b, KSKs %b", p, s.KSKs(p))
		}
	}
	if !s.Done() {
		t.Errorf("not done: %+v", s)
	}
}

package rollover

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// world simulates three nodes that serve the state they have applied, a parent zone that polls CDS
// from any node at random times, and resolvers that cache every response until its TTL expires.
type world struct {
	r          *rand.Rand
	t          int64
	log        []State
	nodes      [3]node
	resignedAt int64        // when re-signing finishes
	ds         Set          // in the parent zone
	seen       *observation // latest observation of the parent zone

	ttl                  struct{ ds, keys, zone uint32 }
	dsSeen, keysSeen     map[Set]int64 // when each was last served
	signaturesSeen       map[Set]int64
	ignoreLag, ignoreTTL bool // simulated bugs: the leader ignores lagging nodes, or caches
}

// observation is the DS RRset that the leader saw in the parent zone.
type observation struct {
	at int64
	ds Set
}

type node struct {
	applied int   // log index
	off, on int64 // during this interval, it serves without applying entries
}

func newWorld(seed uint64) *world {
	w := &world{r: rand.New(rand.NewPCG(seed, 1)), dsSeen: map[Set]int64{}, keysSeen: map[Set]int64{}, signaturesSeen: map[Set]int64{}}
	w.ttl.ds = uint32(1 + w.r.IntN(40))
	w.ttl.keys = uint32(1 + w.r.IntN(20))
	w.ttl.zone = uint32(1 + w.r.IntN(30))

	for i := range w.nodes {
		n := &w.nodes[i]
		if w.r.IntN(2) == 0 {
			n.off = w.r.Int64N(150)
			n.on = n.off + 10 + w.r.Int64N(190)
		}
	}

	return w
}

// addKeys adds a CSK, or a KSK and a ZSK, to s.
func (w *world) addKeys(s *State, algorithm uint8) (all Set) {
	if algorithm == 0 {
		algorithm = []uint8{8, 13, 15}[w.r.IntN(3)]
	}
	shape := []Key{{Algorithm: algorithm, KSK: true, ZSK: true}}
	if w.r.IntN(2) == 0 {
		shape = []Key{{Algorithm: algorithm, KSK: true}, {Algorithm: algorithm, ZSK: true}}
	}

	for _, k := range shape {
		id, err := s.Add(k)
		if err != nil {
			return s.Want // no free ID: keep the goal
		}
		all |= 1 << id
	}
	return all
}

// changeGoal gives s a random new goal.
func (w *world) changeGoal(s State) State {
	roll := func(zsk bool) {
		for _, k := range s.Keys {
			if s.Want&(1<<k.ID) != 0 && k.KSK != zsk {
				if id, err := s.Add(Key{Algorithm: k.Algorithm, KSK: k.KSK, ZSK: k.ZSK}); err == nil {
					s.Want = s.Want&^(1<<k.ID) | 1<<id
				}
				return
			}
		}
	}

	switch w.r.IntN(6) {
	case 0:
		roll(true)
	case 1:
		roll(false)
	case 2:
		s.Want = 0
	default:
		s.Want = w.addKeys(&s, 0)
	}

	return s
}

func (w *world) propose(s State) { w.log = append(w.log, s) }

func (w *world) facts() Facts {
	f := Facts{Now: w.t, Applied: true, Swept: w.t >= w.resignedAt, KeyTTL: w.ttl.keys, ZoneTTL: w.ttl.zone}
	for i := range w.nodes {
		f.Applied = f.Applied && w.nodes[i].applied == len(w.log)-1
	}
	f.Applied = f.Applied || w.ignoreLag
	if w.ignoreTTL {
		f.KeyTTL = 0
		f.ZoneTTL = 0
	}

	return f
}

// tick advances by one second. It describes a bogus combination in caches, if there is one.
func (w *world) tick() string {
	w.t++
	w.serve()
	if bogus := w.findBogus(); bogus != "" {
		return bogus
	}

	w.actAsLeaderAndParent()
	return ""
}

// serve lets the nodes catch up, and records what resolvers can get at this time.
func (w *world) serve() {
	for i := range w.nodes {
		n := &w.nodes[i]
		if w.t < n.off || w.t >= n.on {
			n.applied = len(w.log) - 1
		}
		s := &w.log[n.applied]
		w.keysSeen[s.Published()] = w.t

		for j := range s.Signing {
			if s.Signing[j].Stopped == 0 {
				w.signaturesSeen[s.Signing[j].Keys] = w.t
			}
		}
	}

	w.dsSeen[w.ds] = w.t
}

// mayBeCached reports whether a resolver may still have a DS RRset, a DNSKEY RRset and signatures
// that were last served at these times.
func (w *world) mayBeCached(dsAt, keysAt, signedAt int64) bool {
	return w.t-dsAt <= int64(w.ttl.ds) && w.t-keysAt <= int64(w.ttl.keys) && w.t-signedAt <= int64(w.ttl.zone)
}

func (w *world) findBogus() string {
	now := &w.log[len(w.log)-1]
	for _, v := range now.Signing { // the leader validates each step as if there were a DS
		published := now.Published()
		if v.Stopped == 0 && v.Keys != 0 && !validates(now.Keys, now.KSKs(published), published, v.Keys) {
			return fmt.Sprintf("second %d: serves DNSKEY %b, signed by %b of %+v", w.t, published, v.Keys, now.Keys)
		}
	}

	for d, at := range w.dsSeen {
		for k, keysAt := range w.keysSeen {
			for s, signed := range w.signaturesSeen {
				if w.mayBeCached(at, keysAt, signed) && !validates(now.Keys, d, k, s) {
					return fmt.Sprintf("second %d: DS %b, DNSKEY %b, signed by %b of %+v", w.t, d, k, s, now.Keys)
				}
			}
		}
	}
	return ""
}

// actAsLeaderAndParent lets the leader observe the parent zone and take a step, and the parent zone
// poll CDS, each at random times.
func (w *world) actAsLeaderAndParent() {
	if w.r.IntN(5) == 0 {
		w.seen = &observation{at: w.t, ds: w.ds}
	}

	if w.r.IntN(10) < 7 { // otherwise there is no leader
		s := w.log[len(w.log)-1]
		if w.seen != nil {
			ttl := w.ttl.ds
			if w.ignoreTTL {
				ttl = 0
			}
			s = s.ObserveDS(w.facts(), w.seen.at, w.seen.ds, false, ttl)
		}

		if next, move := s.Next(w.facts()); move != None || w.r.IntN(4) == 0 {
			if move == Resign {
				w.resignedAt = w.t + w.r.Int64N(15)
			}
			w.propose(next)
		}
	}

	if w.r.IntN(20) == 0 {
		w.ds = w.log[w.nodes[w.r.IntN(3)].applied].Ask
	}
}

// validates models a resolver according to RFC 4035 section 5 and RFC 6840 section 5.11.
func validates(all []Key, ds, published, signing Set) bool {
	if ds == 0 {
		return true
	}
	in := func(s Set, k Key) bool { return s&(1<<k.ID) != 0 }

	signed := func(algorithm uint8, by func(Key) bool) bool {
		for _, k := range all {
			if k.Algorithm == algorithm && by(k) {
				return true
			}
		}
		return false
	}

	for _, k := range all {
		if in(ds, k) && !signed(k.Algorithm, func(x Key) bool { return in(ds, x) && in(published, x) && x.KSK }) {
			return false
		}
		if in(published, k) && !signed(k.Algorithm, func(x Key) bool { return in(published, x) && in(signing, x) }) {
			return false
		}
	}

	return true
}

// run simulates a rollover. In half of the runs, the goal changes midway.
func run(seed uint64, change func(*world)) (bogus string, done bool, w *world) {
	w = newWorld(seed)
	change(w)
	s := New(0)
	if w.r.IntN(5) > 0 {
		w.addKeys(&s, 0)
		s = Adopt(0, s.Keys, 0)
		if seed%4 == 0 { // no DS was requested yet
			s.Ask = 0
		}
		w.ds = s.Ask
		s.DS[0].Keys = w.ds
	}

	w.propose(w.changeGoal(s))
	goalChangesAt := int64(-1)
	if w.r.IntN(2) == 0 {
		goalChangesAt = 1 + w.r.Int64N(200)
	}

	for w.t < 4000 {
		bogus = w.tick()
		if bogus != "" {
			return bogus, false, w
		}
		if w.t == goalChangesAt {
			w.propose(w.changeGoal(w.log[len(w.log)-1]))
		}
		if w.t > goalChangesAt && w.log[len(w.log)-1].Done() {
			return "", true, w
		}
	}

	return "", false, w
}

// describeWait says what an unfinished simulation waits for.
func (w *world) describeWait() string {
	s := w.log[len(w.log)-1]
	next, reason, until := s.WaitsFor(w.facts())
	return fmt.Sprintf("at second %d, it waits for %v to %v until %d: %+v", w.t, reason, next, until, s)
}

var rolls = flag.Uint64("rolls", 300, "number of simulated key rollovers")

func TestRolloverIsNeverBogus(t *testing.T) {
	for seed := range *rolls {
		bogus, done, w := run(seed, func(*world) {})

		require.Empty(t, bogus, "seed %d", seed)
		require.True(t, done, "seed %d: %s", seed, w.describeWait())
	}
}

// A leader that ignores lagging nodes or caches breaks zones. This shows that the model can fail.
func TestWaitsAreNeeded(t *testing.T) {
	tests := map[string]func(*world){
		"lagging nodes": func(w *world) { w.ignoreLag = true },
		"caches":        func(w *world) { w.ignoreTTL = true },
	}

	for name, addBug := range tests {
		t.Run(name, func(t *testing.T) {
			bogusRuns := 0
			for seed := range uint64(100) {
				if bogus, _, _ := run(seed, addBug); bogus != "" {
					bogusRuns++
				}
			}

			t.Logf("%d of 100 rollovers went bogus", bogusRuns)
			assert.GreaterOrEqual(t, bogusRuns, 5)
		})
	}
}

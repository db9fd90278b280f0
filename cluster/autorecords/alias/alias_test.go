package alias

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testStore is a store with targets of ALIAS records and replicated observations.
type testStore struct {
	*storetest.Store
	targets      []record.Name
	observations map[record.Subject]record.Observation
}

// newTestStore returns a store with a zone and the target of one ALIAS record.
func newTestStore(t *testing.T, target, zone string) *testStore {
	s := &testStore{
		Store:        storetest.New(t),
		targets:      []record.Name{record.MustName(target)},
		observations: map[record.Subject]record.Observation{},
	}
	s.LoadText(zone)
	return s
}

type testView struct {
	*store.View
	store *testStore
}

func (v testView) Targets() []record.Name { return v.store.targets }

func (v testView) Observation(s record.Subject) (record.Observation, bool) {
	o, ok := v.store.observations[s]
	return o, ok
}

func (v testView) Observations() iter.Seq2[record.Subject, record.Observation] {
	return maps.All(v.store.observations)
}

// addresses returns the addresses for names with this target.
func (s *testStore) addresses(target string) string {
	var out []string
	for _, a := range s.observations[record.SubjectOfTarget(record.MustName(target))].Addresses {
		out = append(out, a.String())
	}
	return strings.Join(out, " ")
}

func newTestFollower(t *testing.T, s *testStore, resolvers ...resolver.Servers) *Follower {
	f := &Follower{querySlots: make(chan struct{}, maxParallelQueries), targets: make(map[record.Subject]*target)}
	f.options = Options{
		View:    func() View { return testView{View: s.View(), store: s} },
		Leading: func() bool { return true },
		Log:     slog.New(slog.DiscardHandler),
	}

	f.options.Resolvers = func() resolver.Servers { return slices.Concat(resolvers...) }
	f.options.Propose = func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		for _, c := range changes {
			data := c.Ops[0].Data
			if len(data[2]) == 0 {
				delete(s.observations, record.Subject(data[0]))
				continue
			}
			o, err := record.DecodeObservation(data[2])
			assert.NoError(t, err)

			s.observations[record.Subject(data[0])] = o
		}

		return make([]record.Result, len(changes)), nil
	}

	return f
}

// step updates the targets, waits for all queries, and stores their results.
func (f *Follower) step(t *testing.T, now time.Time) {
	t.Helper()
	for _, now := range []time.Time{now, time.Now()} { // no further query is due at the present time
		require.NoError(t, f.propose(context.Background(), f.updateTargets(context.Background(), now)))
		f.running.Wait()
	}
}

func TestTargets(t *testing.T) {
	var mu sync.Mutex
	answers := map[string]string{} // by name and type: records or a response code
	servers := resolver.Servers{resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		mu.Lock()
		defer mu.Unlock()
		text := answers[q.Name+" "+dns.TypeToString[q.Qtype]]
		if text == "referral" {
			m.RecursionAvailable = false
			return
		}
		if code, bad := dns.StringToRcode[text]; bad {
			m.Rcode = code
			return
		}

		for a := range strings.FieldsSeq(text) {
			m.Answer = append(m.Answer, resolvertest.RR(fmt.Sprintf("%s 60 %s %s", q.Name, dns.TypeToString[q.Qtype], a)))
		}
	})}

	setAnswers := func(list string) {
		mu.Lock()
		defer mu.Unlock()
		clear(answers)
		for a := range strings.SplitSeq(list, ";") {
			name, text, _ := strings.Cut(a, "=")
			answers[name] = text
		}
	}

	const zone = "$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nlb 60 A 192.0.2.2\n" +
		"lb 60 AAAA 2001:db8::2\nout CNAME lb.provider.test.\nsub NS ns.elsewhere.test.\ntxt TXT x\none CNAME two\ntwo CNAME one\n"
	const missing = "a.test. A=NXDOMAIN;a.test. AAAA=NXDOMAIN"
	tests := []struct {
		rule, target string
		answers      []string // "name type=..." for each query
		want         []string // addresses after each query
		err          string   // after the last query
		isHarmless   bool
	}{
		{
			rule:    "target in a zone of this cluster",
			target:  "lb.example.org.",
			answers: []string{""},
			want:    []string{"192.0.2.2 2001:db8::2"},
		},
		{
			rule:    "CNAME from this cluster to another server",
			target:  "out.example.org.",
			answers: []string{"lb.provider.test. A=192.0.2.7"},
			want:    []string{"192.0.2.7"},
			err:     "",
		},
		{
			rule:    "target in a delegated zone",
			target:  "a.sub.example.org.",
			answers: []string{"a.sub.example.org. A=192.0.2.8"},
			want:    []string{"192.0.2.8"},
		},
		{rule: "name without addresses", target: "txt.example.org.", answers: []string{""}, want: []string{""}, err: "no address"},
		{rule: "missing name", target: "none.example.org.", answers: []string{""}, want: []string{""}, err: "no address"},
		{rule: "CNAME loop", target: "one.example.org.", answers: []string{""}, want: []string{""}, err: "no address"},
		{
			rule:    "the second NXDOMAIN withdraws the addresses",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9", missing, missing},
			want:    []string{"192.0.2.9", "192.0.2.9", ""},
			err:     "no address",
		},
		{
			rule:    "the second empty response withdraws the addresses, and a new address is served at once",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9", "", "", "a.test. A=192.0.2.10", ""},
			want:    []string{"192.0.2.9", "192.0.2.9", "", "192.0.2.10", "192.0.2.10"},
			err:     "no address",
		},
		{
			rule:    "a failure between two empty responses keeps the addresses",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9", missing, "a.test. A=REFUSED", "a.test. AAAA=SERVFAIL", missing},
			want:    []string{"192.0.2.9", "192.0.2.9", "192.0.2.9", "192.0.2.9", "192.0.2.9"},
			err:     "no address",
		},
		{
			rule:    "a server that does not recurse keeps the addresses",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9", "a.test. A=referral", "a.test. A=referral"},
			want:    []string{"192.0.2.9", "192.0.2.9", "192.0.2.9"},
			err:     "does not recurse",
		},
		{
			rule:    "SERVFAIL keeps the addresses",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9", "a.test. A=SERVFAIL;a.test. AAAA=SERVFAIL"},
			want:    []string{"192.0.2.9", "192.0.2.9"},
			err:     "SERVFAIL",
		},
		{
			rule:    "SERVFAIL only for AAAA",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9;a.test. AAAA=SERVFAIL"},
			want:    []string{"192.0.2.9"},
			err:     "SERVFAIL",

			isHarmless: true,
		},
		{
			rule:    "SERVFAIL for AAAA keeps the IPv6 addresses",
			target:  "a.test.",
			answers: []string{"a.test. A=192.0.2.9;a.test. AAAA=2001:db8::9", "a.test. A=192.0.2.10;a.test. AAAA=SERVFAIL"},
			want:    []string{"192.0.2.9 2001:db8::9", "192.0.2.10 2001:db8::9"},
			err:     "SERVFAIL",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestStore(t, tt.target, zone)
			f := newTestFollower(t, s, servers)

			now := time.Now()
			for i, list := range tt.answers {
				setAnswers(list)
				f.step(t, now)
				assert.Equal(t, tt.want[i], s.addresses(tt.target), "query %d", i+1)

				now = now.Add(maxQueryInterval)
			}

			got := f.Targets()
			require.Len(t, got, 1)
			assert.Equal(t, tt.isHarmless, got[0].IsHarmless)
			if tt.err == "" {
				assert.NoError(t, got[0].Err)
			} else {
				assert.ErrorContains(t, got[0].Err, tt.err)
			}
		})
	}
}

// Changes in zones of this cluster apply at the next update.
func TestLocalChangesAreFollowedImmediately(t *testing.T) {
	s := newTestStore(t, "lb.example.org.", "$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nlb 60 A 192.0.2.2\n")
	f := newTestFollower(t, s)
	now := time.Now()
	f.step(t, now)

	for i := range 5 {
		want := fmt.Sprintf("192.0.2.%d", 10+i)
		s.Must(storetest.Op(t, record.OpReplaceRRset, "lb.example.org. 60 A "+want))
		f.step(t, now)
		assert.Equal(t, want, s.addresses("lb.example.org."))
	}

	s.targets = nil
	f.step(t, now)
	assert.Empty(t, f.Targets(), "unused target is still updated")

	f.step(t, now.Add(2*sweepInterval))
	assert.Empty(t, s.addresses("lb.example.org."))
}

// comparingView is a testView whose targets and observations change only through the Follower.
type comparingView struct {
	testView
	lookups *int
}

func (v comparingView) SameLookups(before View, names map[record.Name]bool) bool {
	return v.SameAddresses(before.(comparingView).View, names)
}

func (v comparingView) Zone(key []byte) (record.ZoneRef, bool) {
	*v.lookups++
	return v.View.Zone(key)
}

func TestOnlyRelatedChangesRepeatLookups(t *testing.T) {
	s := newTestStore(t, "www.example.org.",
		"$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nwww CNAME LB\nlb 60 A 192.0.2.2\n")
	lookups := 0
	f := newTestFollower(t, s)
	f.options.View = func() View { return comparingView{testView: testView{View: s.View(), store: s}, lookups: &lookups} }
	now := time.Now()
	f.step(t, now)

	lookups = 0
	s.Must(storetest.Add(t, "other.example.org. 60 A 192.0.2.3")...)
	f.step(t, now)
	assert.Zero(t, lookups, "after an unrelated change")

	s.Must(storetest.Op(t, record.OpReplaceRRset, "lb.example.org. 60 A 192.0.2.4"))
	f.step(t, now)
	assert.Equal(t, "192.0.2.4", s.addresses("www.example.org."), "after a change behind the CNAME record")
}

func TestUnusedAddressesOfAViewRemainForAnUndoUntilTheyExpire(t *testing.T) {
	s := storetest.NewAt(t, record.Level13)
	observed := record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}
	s.Must(record.Observe("lb.test.", nil, &observed), record.Observe("lb.test. view=office", nil, &observed))
	start := time.Now()

	subjectsAfter := func(age time.Duration) []record.Subject {
		before := s.View()
		defer before.Close()
		view := testView{View: before, store: &testStore{observations: maps.Collect(before.Observations())}}
		for _, change := range deleteUnused(view, nil, start.Add(age)) {
			s.Must(change.Ops...)
		}

		after := s.View()
		defer after.Close()
		return slices.Collect(maps.Keys(maps.Collect(after.Observations())))
	}

	assert.Equal(t, []record.Subject{"lb.test. view=office former"}, subjectsAfter(0))
	assert.Len(t, subjectsAfter(formerLifetime-time.Second), 1)
	assert.Empty(t, subjectsAfter(formerLifetime))
}

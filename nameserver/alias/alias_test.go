package alias

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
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

type testView struct {
	*store.View
	w *testStore
}

func (v testView) Targets() []record.Name { return v.w.targets }

func (v testView) Observation(s record.Subject) (record.Observation, bool) {
	o, ok := v.w.observations[s]
	return o, ok
}

func (v testView) Observations() iter.Seq2[record.Subject, record.Observation] {
	return maps.All(v.w.observations)
}

// addresses returns the addresses for names with this target.
func (w *testStore) addresses(target string) string {
	var out []string
	for _, a := range w.observations[record.SubjectOfTarget(record.MustName(target))].Addresses {
		out = append(out, a.String())
	}
	return strings.Join(out, " ")
}

func newTestFollower(t *testing.T, w *testStore, resolvers ...resolver.Servers) *Follower {
	f := &Follower{querySlots: make(chan struct{}, maxParallelQueries), targets: make(map[record.Subject]*target)}
	f.options = Options{
		View:    func() View { return testView{w.View(), w} },
		Leading: func() bool { return true },
		Log:     slog.New(slog.DiscardHandler),
	}
	f.options.Resolvers = func() resolver.Servers { return slices.Concat(resolvers...) }
	f.options.Propose = func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		for _, c := range changes {
			data := c.Ops[0].Data
			if len(data[2]) == 0 {
				delete(w.observations, record.Subject(data[0]))
				continue
			}
			o, err := record.DecodeObservation(data[2])
			if err != nil {
				t.Error(err)
			}
			w.observations[record.Subject(data[0])] = o
		}
		return make([]record.Result, len(changes)), nil
	}
	return f
}

// step updates the targets, waits for all queries, and stores their results.
func (f *Follower) step(t *testing.T, now time.Time) {
	t.Helper()
	for range 2 {
		if err := f.propose(context.Background(), f.updateTargets(context.Background(), now)); err != nil {
			t.Fatal(err)
		}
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
		if code, bad := dns.StringToRcode[text]; bad {
			m.Rcode = code
			return
		}
		for a := range strings.FieldsSeq(text) {
			m.Answer = append(m.Answer, resolvertest.RR(fmt.Sprintf("%s 60 %s %s", q.Name, dns.TypeToString[q.Qtype], a)))
		}
	})}
	const zone = "$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nlb 60 A 192.0.2.2\n" +
		"lb 60 AAAA 2001:db8::2\nout CNAME lb.provider.test.\nsub NS ns.elsewhere.test.\ntxt TXT x\none CNAME two\ntwo CNAME one\n"
	for _, tt := range []struct {
		rule, target string
		answers      []string // "name type=..." for each query
		want         []string // addresses after each query
		err          string   // after the last query
	}{
		{"target in a zone of this cluster", "lb.example.org.", []string{""}, []string{"192.0.2.2 2001:db8::2"}, ""},
		{
			"CNAME from this cluster to another server", "out.example.org.",
			[]string{"lb.provider.test. A=192.0.2.7"},
			[]string{"192.0.2.7"},
			"",
		},
		{"target in a delegated zone", "a.sub.example.org.", []string{"a.sub.example.org. A=192.0.2.8"}, []string{"192.0.2.8"}, ""},
		{"name without addresses", "txt.example.org.", []string{""}, []string{""}, "no address"},
		{"missing name", "none.example.org.", []string{""}, []string{""}, "no address"},
		{"CNAME loop", "one.example.org.", []string{""}, []string{""}, "no address"},
		{
			"NXDOMAIN keeps the addresses", "a.test.",
			[]string{"a.test. A=192.0.2.9", "a.test. A=NXDOMAIN;a.test. AAAA=NXDOMAIN"},
			[]string{"192.0.2.9", "192.0.2.9"},
			"no address",
		},
		{
			"an empty response keeps the addresses", "a.test.",
			[]string{"a.test. A=192.0.2.9", ""},
			[]string{"192.0.2.9", "192.0.2.9"},
			"no address",
		},
		{
			"SERVFAIL keeps the addresses", "a.test.",
			[]string{"a.test. A=192.0.2.9", "a.test. A=SERVFAIL;a.test. AAAA=SERVFAIL"},
			[]string{"192.0.2.9", "192.0.2.9"},
			"SERVFAIL",
		},
		{"SERVFAIL only for AAAA", "a.test.", []string{"a.test. A=192.0.2.9;a.test. AAAA=SERVFAIL"}, []string{"192.0.2.9"}, "SERVFAIL"},
		{
			"SERVFAIL for AAAA keeps the IPv6 addresses", "a.test.",
			[]string{"a.test. A=192.0.2.9;a.test. AAAA=2001:db8::9", "a.test. A=192.0.2.10;a.test. AAAA=SERVFAIL"},
			[]string{"192.0.2.9 2001:db8::9", "192.0.2.10 2001:db8::9"},
			"SERVFAIL",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			w := &testStore{
				Store:        storetest.New(t),
				targets:      []record.Name{record.MustName(tt.target)},
				observations: map[record.Subject]record.Observation{},
			}
			w.LoadText(zone)
			f := newTestFollower(t, w, servers)
			now := time.Now()
			for i, look := range tt.answers {
				mu.Lock()
				clear(answers)
				for a := range strings.SplitSeq(look, ";") {
					name, text, _ := strings.Cut(a, "=")
					answers[name] = text
				}
				mu.Unlock()
				f.step(t, now)
				if got := w.addresses(tt.target); got != tt.want[i] {
					t.Errorf("query %d: got %q, want %q", i+1, got, tt.want[i])
				}
				now = now.Add(maxQueryInterval)
			}
			got := f.Targets()
			if len(got) != 1 || (got[0].Err == nil) != (tt.err == "") || tt.err != "" && !strings.Contains(got[0].Err.Error(), tt.err) {
				t.Errorf("got %+v, want an error with %q", got, tt.err)
			}
		})
	}
}

// Changes in zones of this cluster apply at the next update.
func TestLocalChangesAreFollowedImmediately(t *testing.T) {
	w := &testStore{
		Store:        storetest.New(t),
		targets:      []record.Name{record.MustName("lb.example.org.")},
		observations: map[record.Subject]record.Observation{},
	}
	w.LoadText("$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nlb 60 A 192.0.2.2\n")
	f := newTestFollower(t, w)
	now := time.Now()
	f.step(t, now)
	for i := range 5 {
		want := fmt.Sprintf("192.0.2.%d", 10+i)
		w.Must(storetest.Op(t, record.OpReplaceRRset, "lb.example.org. 60 A "+want))
		f.step(t, now)
		if got := w.addresses("lb.example.org."); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	w.targets = nil
	f.step(t, now)
	if got := f.Targets(); len(got) != 0 {
		t.Errorf("unused target is still updated: %+v", got)
	}
	f.step(t, now.Add(2*sweepInterval))
	if got := w.addresses("lb.example.org."); got != "" {
		t.Errorf("unused target still has the addresses %s", got)
	}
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
	w := &testStore{
		Store:        storetest.New(t),
		targets:      []record.Name{record.MustName("www.example.org.")},
		observations: map[record.Subject]record.Observation{},
	}
	w.LoadText("$ORIGIN example.org.\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nwww CNAME LB\nlb 60 A 192.0.2.2\n")
	lookups := 0
	f := newTestFollower(t, w)
	f.options.View = func() View { return comparingView{testView{w.View(), w}, &lookups} }
	now := time.Now()
	f.step(t, now)

	lookups = 0
	w.Must(storetest.Add(t, "other.example.org. 60 A 192.0.2.3")...)
	f.step(t, now)
	if lookups > 0 {
		t.Errorf("%d lookups after an unrelated change", lookups)
	}

	w.Must(storetest.Op(t, record.OpReplaceRRset, "lb.example.org. 60 A 192.0.2.4"))
	f.step(t, now)
	if got := w.addresses("www.example.org."); got != "192.0.2.4" {
		t.Errorf("got %s after a change behind the CNAME record", got)
	}
}

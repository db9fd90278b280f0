package reverse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const testZone = "2.0.192.in-addr.arpa."

// fixture is a store with a Maintainer whose rounds and clock the test controls.
type fixture struct {
	*storetest.Store
	t   *testing.T
	m   *Maintainer
	now time.Time
	log bytes.Buffer

	mu        sync.Mutex
	proposals int
	before    func() error // is called before each proposal; its error is that of the proposal
}

func newFixture(t *testing.T, zones ...string) *fixture {
	f := &fixture{Store: storetest.New(t), t: t, now: time.Unix(1e9, 0)}
	for _, apex := range zones {
		f.LoadText(zoneText(apex))
		if record.MustName(apex).IsReverse() {
			f.Must(settingOp(apex, record.ZoneReverse, Auto))
		}
	}

	f.elect()
	return f
}

// elect replaces the Maintainer with that of a new leader.
func (f *fixture) elect() {
	f.m = &Maintainer{failing: map[*zone]bool{}, options: Options{
		View: f.View, QueryRestrictions: func(*store.View) *access.QueryRestrictions { return nil }, Leading: func() bool { return true },
		Propose: f.propose, Log: slog.New(slog.NewTextHandler(&f.log, nil)),
	}}
}

func (f *fixture) propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.proposals++
	if f.before != nil {
		if err := f.before(); err != nil {
			return nil, err
		}
	}

	return f.Apply(changes...), nil
}

// settle runs rounds until one proposes nothing, and returns the number of proposals.
func (f *fixture) settle() int {
	f.t.Helper()
	start := f.proposals
	for range 1000 {
		if n := f.proposals; !f.m.round(context.Background(), f.now) && f.proposals == n {
			return n - start
		}
	}

	require.FailNow(f.t, "the maintainer does not stop proposing changes")
	return 0
}

// wait lets time pass in steps of the poll interval, and returns the number of proposals.
func (f *fixture) wait(d time.Duration) (proposals int) {
	for range d / pollInterval {
		f.now = f.now.Add(pollInterval)
		proposals += f.settle()
	}
	return proposals
}

func (f *fixture) add(lines ...string)    { f.Must(storetest.Add(f.t, lines...)...) }
func (f *fixture) remove(lines ...string) { f.Must(storetest.Remove(f.t, lines...)...) }

// wantPTR settles and compares the PTR records of a name.
func (f *fixture) wantPTR(name, want string) {
	f.t.Helper()
	f.settle()

	v := f.View()
	key := record.MustName(name).Key()
	ref, _ := v.Zone(key)
	var got []string
	if set := v.Get(ref.ID, key, record.TypePTR); set != nil {
		for it := set.Data(); it.Next(); {
			got = append(got, record.Name(it.RData()).String())
		}
	}
	require.Equal(f.t, want, strings.Join(got, " "), name)
}

func zoneText(apex string, lines ...string) string {
	return fmt.Sprintf("%s 60 SOA ns.other. mail.other. 1 7200 900 86400 60\n%[1]s 60 NS ns.other.\n%s\n", apex, strings.Join(lines, "\n"))
}

func settingOp(apex string, n record.ZoneSetting, value string) record.Op {
	op := record.Op{Kind: record.OpZoneSetting, Name: record.MustName(apex), Type: n}
	if value != "" {
		op.Data = [][]byte{[]byte(value)}
	}
	return op
}

func TestZoneNamesMapToAddresses(t *testing.T) {
	for apex, want := range map[string]string{
		"in-addr.arpa.": "0.0.0.0/0", "10.IN-ADDR.arpa.": "10.0.0.0/8", "1.2.0.192.in-addr.arpa.": "192.0.2.1/32",
		"8.B.d.0.1.0.0.2.ip6.arpa.": "2001:db8::/32", "d.f.ip6.arpa.": "fd00::/8", "f.ip6.arpa.": "f000::/4",
		"64/26." + testZone: "64-127", "64-26." + testZone: "64-127", "64-127." + testZone: "64-127", "0-25." + testZone: "0-127",
		"0-31." + testZone: "0-31", "24-27." + testZone: "24-27", "64-31." + testZone: "64-65", "10-20." + testZone: "10-20",
	} {
		t.Run(apex, func(t *testing.T) {
			r, ok := rangeOf(record.MustName(apex))
			require.True(t, ok)

			addr := r.prefix.Addr()
			got := r.prefix.String()
			if r.classless {
				got = fmt.Sprintf("%d-%d", r.first, r.last)
				addr = netip.AddrFrom4([4]byte{192, 0, 2, r.last})
			}
			assert.Equal(t, want, got)

			back, ok := r.addressOf(r.nameOf(addr))
			require.True(t, ok)
			assert.Equal(t, addr, back)
			assert.True(t, r.nameOf(addr).In(r.apex))
		})
	}
}

func TestZoneNamesWithoutAddresses(t *testing.T) {
	for _, apex := range []string{
		"65/26." + testZone, "0/24." + testZone, "20-10." + testZone, "x." + testZone, "0/25.10.in-addr.arpa.",
		"256.in-addr.arpa.", "010.in-addr.arpa.", "5.1.2.0.192.in-addr.arpa.", "db8.ip6.arpa.", "home.arpa.", ".",
	} {
		_, ok := rangeOf(record.MustName(apex))
		assert.False(t, ok, apex)
	}
}

func TestHigherRankDisplacesNameOfSameZone(t *testing.T) {
	const name = "1." + testZone
	f := newFixture(t, "test.", "other.", testZone)
	steps := []struct{ line, want string }{
		{line: "gc._msdcs.test. 60 A 192.0.2.1", want: "gc._msdcs.test."},
		{line: "a.other. 60 A 192.0.2.1", want: "gc._msdcs.test."},
		{line: "www.test. 60 A 192.0.2.1", want: "www.test."},
		{line: "mail.test. 60 A 192.0.2.1", want: "www.test."},
		{line: "other. 60 MX 5 a.other.", want: "www.test."},
		{line: "other. 60 MX 5 MAIL.test.", want: "mail.test."},
	}

	for _, step := range steps {
		f.add(step.line)
		f.wantPTR(name, step.want)
	}

	f.remove("mail.test. A 192.0.2.1")
	f.wantPTR(name, "a.other.")
}

func TestExcludedZoneGetsNoRecords(t *testing.T) {
	f := newFixture(t, "test.", testZone)
	f.add("a.test. 60 A 192.0.2.1")
	f.wantPTR("1."+testZone, "a.test.")

	f.Must(settingOp("test.", record.ZoneReverse, Exclude))
	f.wantPTR("1."+testZone, "")

	f.Must(settingOp("test.", record.ZoneReverse, ""))
	f.wantPTR("1."+testZone, "a.test.")
}

func TestExcludedZoneNamesNoMailServers(t *testing.T) {
	f := newFixture(t, "test.", "copy.", testZone)
	f.add("app.test. 60 A 192.0.2.1", "app.test. 60 A 192.0.2.2", "copy. 60 MX 5 early.test.")
	f.settle()

	f.Must(settingOp("copy.", record.ZoneReverse, Exclude))
	f.settle()
	f.add("early.test. 60 A 192.0.2.1", "late.test. 60 A 192.0.2.2", "late.copy. 60 MX 5 late.test.")
	f.wantPTR("1."+testZone, "app.test.")
	f.wantPTR("2."+testZone, "app.test.")

	f.Must(settingOp("copy.", record.ZoneReverse, ""))
	f.wantPTR("1."+testZone, "early.test.")
	f.wantPTR("2."+testZone, "late.test.")
}

func TestDisabledRecordWinsRace(t *testing.T) {
	name := record.MustName("1." + testZone)
	for race, prepare := range map[string]func(f *fixture){
		"addition":    func(f *fixture) { f.add("m.test. 60 A 192.0.2.1") },
		"replacement": func(f *fixture) { f.add("m.test. 60 A 192.0.2.1"); f.settle(); f.add("m.test. 90 A 192.0.2.1") },
	} {
		t.Run(race, func(t *testing.T) {
			f := newFixture(t, "test.", testZone)
			prepare(f)
			apex := record.MustName(testZone)
			disable, _ := record.AnnotateOp(apex, name, record.TypePTR, 60, nil, [][]byte{[]byte(record.MustName("m.test."))})

			f.before = func() error {
				f.before = nil
				f.Must(record.Op{Kind: record.OpRemoveRRset, Name: name, Type: record.TypePTR}, disable)
				return nil
			}

			f.wantPTR(name.String(), "")
			assert.Zero(t, f.wait(time.Minute), "further proposals")
			assert.Empty(t, f.log.String())
			assert.Len(t, f.View().AnnotationOf(apex, name, record.TypePTR).Disabled, 1, "the disabled record is gone")
		})
	}
}

func TestManualRecordWinsRace(t *testing.T) {
	const name = "1." + testZone
	for race, prepare := range map[string]func(f *fixture){
		"addition":    func(f *fixture) { f.add("a.test. 60 A 192.0.2.1") },
		"replacement": func(f *fixture) { f.add("m.test. 60 A 192.0.2.1"); f.settle(); f.add("m.test. 90 A 192.0.2.1") },
		"removal":     func(f *fixture) { f.add("m.test. 60 A 192.0.2.1"); f.settle(); f.remove("m.test. A 192.0.2.1") },
	} {
		t.Run(race, func(t *testing.T) {
			f := newFixture(t, "test.", testZone)
			prepare(f)
			f.add("other.test. 60 A 192.0.2.2")

			f.before = func() error { f.add(name + " 60 PTR m.test."); return nil }

			f.wantPTR(name, "m.test.")
			f.wantPTR("2."+testZone, "other.test.")
			assert.Zero(t, f.wait(time.Minute), "further proposals")
			assert.Empty(t, f.log.String())
		})
	}
}

func TestRecordReturnsIfRemovedBeforeNextRound(t *testing.T) {
	f := newFixture(t, "test.", testZone)
	f.add("a.test. 60 A 192.0.2.1")
	f.m.round(context.Background(), f.now)

	f.remove("1." + testZone + " PTR a.test.")

	f.wantPTR("1."+testZone, "a.test.")
}

func TestRefusedEditIsReportedAndBlocksNoOther(t *testing.T) {
	f := newFixture(t, "test.", testZone)
	var lines []string
	for i := range 200 {
		lines = append(lines, fmt.Sprintf("h%d.test. 60 A 192.0.2.%d", i, i))
	}
	f.add(lines...)
	f.settle()

	guard := record.Guard{Keeps: []record.RequiredRRset{{Text: "7 PTR", Name: record.MustName("7."), Types: []record.Type{record.TypePTR}}}}
	f.Must(settingOp(testZone, record.ZoneGuard, string(guard.Encode())))
	f.remove(lines...)
	f.wantPTR("7."+testZone, "h7.test.")
	f.wantPTR("8."+testZone, "")
	assert.LessOrEqual(t, f.wait(10*time.Minute), 20, "retries")

	s := f.m.Stats()
	require.Len(t, s.Failures, 1)
	assert.Equal(t, 1, s.Failures[0].Addresses)
	assert.Equal(t, 1, strings.Count(f.log.String(), "\n"), "lines in the log")

	f.add(lines[9])
	f.wantPTR("9."+testZone, "h9.test.")

	f.Must(settingOp(testZone, record.ZoneGuard, ""))
	f.wantPTR("7."+testZone, "")
	assert.Empty(t, f.m.Stats().Failures, "stats without the guard")
}

// addMany loads the zone test. with n addresses in 10.0.0.0/8.
func (f *fixture) addMany(n int) {
	var lines []string
	for i := range n {
		lines = append(lines, fmt.Sprintf("h%d.test. 60 A 10.0.%d.%d", i, i/256, i%256))
	}
	f.LoadText(zoneText("test.", lines...))
}

func TestEditsResumeAfterFailedProposals(t *testing.T) {
	const n = 3 * editsPerRound
	f := newFixture(t, "10.in-addr.arpa.")
	f.addMany(n)

	f.before = func() error { return errors.New("no quorum") }
	f.wait(5 * time.Second)
	s := f.m.Stats()
	require.Len(t, s.Failures, 1, "stats without a quorum")
	assert.Equal(t, n, s.Failures[0].Addresses)

	f.before = nil
	f.wait(maxRetryDelay)
	s = f.m.Stats()
	assert.EqualValues(t, n, s.Updates)
	assert.Empty(t, s.Failures)
}

func TestNewTermRepeatsCanceledProposal(t *testing.T) {
	f := newFixture(t, testZone, "test.")
	f.add("www.test. 60 A 192.0.2.1")
	var leading, hasQuorum atomic.Bool

	waitFor := func(condition func() bool) {
		for range scheduling.Ticks(t.Context(), time.Millisecond) {
			if condition() {
				return
			}
		}
	}

	o := f.m.options
	o.Leading = leading.Load
	o.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		if hasQuorum.Load() {
			return f.propose(ctx, changes)
		}
		leading.Store(false)
		<-ctx.Done()
		assert.ErrorIs(t, ctx.Err(), context.Canceled, "the proposal outlasts the term")

		hasQuorum.Store(true)
		return nil, ctx.Err()
	}

	leading.Store(true)
	m := Open(o)
	defer m.Close()

	waitFor(hasQuorum.Load)
	leading.Store(true)
	waitFor(func() bool { return m.Stats().Updates == 1 && m.Stats().Zones == 1 })

	leading.Store(false)
	waitFor(func() bool { return m.Stats().Zones == 0 })
	assert.Empty(t, f.log.String(), "the end of a term is logged")
}

func TestBacklogDoesNotDelayNewChange(t *testing.T) {
	f := newFixture(t, "10.in-addr.arpa.")
	f.addMany(4 * editsPerRound)
	f.m.round(context.Background(), f.now)

	f.add("new.test. 60 A 10.9.9.9")

	assert.True(t, f.m.round(context.Background(), f.now), "the backlog has ended")
	assert.Contains(t, storetest.Dump(f.View(), "10.in-addr.arpa."), "new.test.", "the new address waits for the backlog")
}

func TestWorkDependsOnChange(t *testing.T) {
	f := newFixture(t, "10.in-addr.arpa.")
	f.addMany(1000)
	f.settle()

	f.add("new.test. 60 A 10.9.9.9", "outside.test. 60 A 192.0.2.1", "test. 60 TXT x")
	f.m.tracker.advance(f.View(), nil)
	assert.Len(t, f.m.tracker.tasks, 1)
	assert.Len(t, f.m.tracker.index, 1001)

	f.Must(settingOp("10.in-addr.arpa.", record.ZoneReverse, ""))
	f.settle()
	assert.Nil(t, f.m.tracker.view, "the maintainer holds data although no zone has the setting")
	assert.Nil(t, f.m.tracker.index)
}

func TestMaximalNamesFitInChange(t *testing.T) {
	f := newFixture(t, "test.", "ip6.arpa.")
	long := strings.Repeat(strings.Repeat("x", 60)+".", 4)
	for i := range editsPerChange {
		f.add(fmt.Sprintf("%03d.%stest. 60 AAAA 2001:db8::%x", i, long, i))
	}

	assert.Equal(t, 1, f.settle(), "proposals")
	assert.EqualValues(t, editsPerChange, f.m.Stats().Updates)
}

func TestRecordStaysWhileItsForwardZoneIsSkipped(t *testing.T) {
	forward := record.MustName("example.org.")
	f := newFixture(t, testZone, forward.String())
	f.add("mail.example.org. 60 A 192.0.2.25")
	f.settle()

	f.Must(record.DeleteZoneOp(forward))
	f.Must(record.CreateZoneOp(forward, 0, [][]byte{[]byte(record.SkippedSOA), []byte(record.Root)}))
	f.wantPTR("25."+testZone, "mail.example.org.")

	f.Must(record.DeleteZoneOp(forward))
	f.wantPTR("25."+testZone, "")
}

package view_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func addTo(t *testing.T, n int) []record.Op {
	t.Helper()
	return storetest.Add(t, fmt.Sprintf("h%d.z.test. 60 A 192.0.2.1", n))
}

func history(s *storetest.Store, apex string) []store.Diff {
	v := s.View()
	defer v.Close()
	return slices.Collect(v.History(name(apex)))
}

// Each diff contains its author. The first one shows how the zone was created.
func TestHistoryNamesAuthors(t *testing.T) {
	s := storetest.New(t)
	load := record.LoadID{7}
	soa := storetest.Op(t, record.OpLoadAdd, "z.test. 60 SOA a. b. 90 1 1 1 1")
	ns := storetest.Op(t, record.OpLoadAdd, "z.test. 60 NS a.")
	soa.Load = load
	ns.Load = load
	loadOps := []record.Op{record.BeginLoadOp(load, name("z.test.")), soa, ns, {Kind: record.OpLoadCommit, Load: load}}

	create := newZone(t, record.OpZoneCreate, "z.test.", 5)
	remove := record.DeleteZoneOp(name("z.test."))
	const loaded = "!0>5 ann|5>6 key ddns.|6>7 |7>90 bob"
	const recreated = loaded + "|90>90 bob|90>91 eve"

	steps := []struct {
		rule string
		by   string
		ops  []record.Op
		want string // from>to and author of all diffs, and ! for a start
	}{
		{rule: "created", by: "ann", ops: []record.Op{create}, want: "!0>5 ann"},
		{rule: "a change", by: "key ddns.", ops: addTo(t, 1), want: "!0>5 ann|5>6 key ddns."},
		{rule: "a change without author", by: "", ops: addTo(t, 2), want: "!0>5 ann|5>6 key ddns.|6>7 "},
		{rule: "a change without effect", by: "bob", ops: addTo(t, 2), want: "!0>5 ann|5>6 key ddns.|6>7 "},
		{rule: "replaced by a load", by: "bob", ops: loadOps, want: loaded},
		{rule: "deleted", by: "bob", ops: []record.Op{remove}, want: ""},
		{rule: "created again", by: "eve", ops: []record.Op{create}, want: recreated},
		{
			rule: "the longest author",
			by:   strings.Repeat("x", record.MaxBy),
			ops:  addTo(t, 3),
			want: recreated + "|91>92 " + strings.Repeat("x", record.MaxBy),
		},
	}

	for _, step := range steps {
		require.NotEqual(t, record.Refused, s.Apply(record.Change{By: step.by, Ops: step.ops})[0].Status, step.rule)

		var got []string
		for _, d := range history(s, "z.test.") {
			start := ""
			if d.Start {
				start = "!"
			}

			got = append(got, fmt.Sprintf("%s%d>%d %s", start, d.From, d.To, d.By))
			assert.NotZero(t, d.Index, step.rule)
			assert.NotZero(t, d.Time, step.rule)
			assert.Equal(t, d.Start || d.Deleted, len(d.Removed)+len(d.Added) == 0, "%s: only a start and a deletion have no records",
				step.rule)
		}
		assert.Equal(t, step.want, strings.Join(got, "|"), step.rule)
	}

	v := s.View()
	defer v.Close()
	for serial, want := range map[uint32]int{90: 2, 91: 1, 92: 0} {
		diffs, ok := v.Journal(name("z.test."), serial)
		require.True(t, ok, "from %d", serial)
		assert.Len(t, slices.Collect(diffs), want, "from %d", serial)
	}

	_, ok := v.Journal(name("z.test."), 0)
	assert.False(t, ok, "a start has no diff from the previous serial")
}

// The limits of a zone's journal depend only on the number, size and times of its entries.
func TestJournalBounds(t *testing.T) {
	bound := func(b record.JournalBounds) record.Op {
		return zoneSet("z.test.", record.ZoneJournal, string(b.Append(nil)))
	}
	tests := []struct {
		rule  string
		bound record.JournalBounds
		later bool // set after the diffs were stored
		want  int  // remaining diffs of 50, 10 s apart
	}{
		{rule: "none", bound: record.JournalBounds{}, want: 51}, // with the creation of the zone
		{rule: "count", bound: record.JournalBounds{Count: 7}, want: 7},
		{rule: "count, set later", bound: record.JournalBounds{Count: 7}, later: true, want: 7},
		{rule: "age", bound: record.JournalBounds{Age: 95}, want: 10},
		{rule: "age, set later", bound: record.JournalBounds{Age: 95}, later: true, want: 10},
		{rule: "bytes", bound: record.JournalBounds{Bytes: 1000}, want: 4},
		{rule: "bytes, set later", bound: record.JournalBounds{Bytes: 1000}, later: true, want: 4},
		{rule: "a diff that exceeds the limit", bound: record.JournalBounds{Bytes: 20}, want: 0},
		{rule: "the lowest limit applies", bound: record.JournalBounds{Count: 3, Age: 95, Bytes: 1000}, want: 3},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			apply := func(at time.Duration, ops ...record.Op) {
				t.Helper()
				index := s.Applied() + 1
				b, err := (&record.Change{Ops: ops}).AppendBinary(nil)
				require.NoError(t, err)
				res := s.Store.Apply([]store.Entry{{Index: index, Term: 1, Time: int64(at), Changes: [][]byte{b}}})[0][0]
				require.Equal(t, record.OK, res.Status, res.Reason)
			}

			apply(1, newZone(t, record.OpZoneCreate, "z.test.", 5))
			if !tt.later {
				apply(1, bound(tt.bound))
			}

			var at time.Duration
			for i := range 50 {
				at = time.Duration(i) * 10 * time.Second
				apply(at, addTo(t, 10+i)...)
			}

			if tt.later {
				apply(at, bound(tt.bound))
			}

			kept := history(s, "z.test.")
			assert.Len(t, kept, tt.want)
			for i, d := range kept {
				assert.Equal(t, 55-uint32(len(kept)-1-i), d.To)
			}
		})
	}
}

func TestInvalidJournalBoundsAreRefused(t *testing.T) {
	tests := map[string][]byte{
		"too many diffs":    record.JournalBounds{Count: record.MaxJournalCount + 1}.Append(nil),
		"too old":           record.JournalBounds{Age: record.MaxJournalAge + 1}.Append(nil),
		"too many bytes":    record.JournalBounds{Bytes: record.MaxJournalBytes + 1}.Append(nil),
		"an invalid length": []byte("short"),
	}

	for rule, value := range tests {
		t.Run(rule, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))

			res := s.Apply(record.Change{Ops: []record.Op{zoneSet("z.test.", record.ZoneJournal, string(value))}})[0]

			assert.Equal(t, record.Refused, res.Status)
			assert.Equal(t, record.CauseRule, res.Cause)
		})
	}
}

// The search for the first diff covers ever longer ends of the journal.
func TestJournalReachesBackBeyondTheDefaultCount(t *testing.T) {
	s := storeWithTwoZones(t)
	var serials []uint32
	for i := range 2*store.MaxZoneDiffs + 100 {
		serials = append(serials, setAddress(s, "a.test.", i).Zones[0].Serial)
	}
	v := memoryView(t, s)

	for _, behind := range []int{1, store.MaxZoneDiffs + 50, len(serials) - 1} {
		diffs, ok := v.Journal(record.MustName("a.test."), serials[len(serials)-1-behind])
		require.True(t, ok, "%d changes behind", behind)
		assert.Len(t, slices.Collect(diffs), behind)
	}

	_, ok := v.Journal(record.MustName("a.test."), 1<<20)
	assert.False(t, ok, "an unknown serial")
}

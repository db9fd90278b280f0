package view_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
	soa.Load, ns.Load = load, load
	loadOps := []record.Op{{Kind: record.OpLoadBegin, Owner: name("z.test."), Load: load}, soa, ns, {Kind: record.OpLoadCommit, Load: load}}
	create := newZone(t, record.OpZoneCreate, "z.test.", 5)
	remove := record.Op{Kind: record.OpZoneDelete, Owner: name("z.test.")}
	const loaded = "!0>5 ann|5>6 key ddns.|6>7 |7>90 bob"
	const recreated = loaded + "|90>90 bob|90>91 eve"
	for _, tt := range []struct {
		rule string
		by   string
		ops  []record.Op
		want string // from>to and author of all diffs, and ! for a start
	}{
		{"created", "ann", []record.Op{create}, "!0>5 ann"},
		{"a change", "key ddns.", addTo(t, 1), "!0>5 ann|5>6 key ddns."},
		{"a change without author", "", addTo(t, 2), "!0>5 ann|5>6 key ddns.|6>7 "},
		{"a change without effect", "bob", addTo(t, 2), "!0>5 ann|5>6 key ddns.|6>7 "},
		{"replaced by a load", "bob", loadOps, loaded},
		{"deleted", "bob", []record.Op{remove}, ""},
		{"created again", "eve", []record.Op{create}, recreated},
		{"the longest author", strings.Repeat("x", record.MaxBy), addTo(t, 3), recreated + "|91>92 " + strings.Repeat("x", record.MaxBy)},
	} {
		if res := s.Apply(record.Change{By: tt.by, Ops: tt.ops})[0]; res.Status == record.Refused {
			t.Fatalf("%s: the change was refused: %s", tt.rule, res.Reason)
		}
		var got []string
		for _, d := range history(s, "z.test.") {
			start := ""
			if d.Start {
				start = "!"
			}
			got = append(got, fmt.Sprintf("%s%d>%d %s", start, d.From, d.To, d.By))
			if d.Index == 0 || d.Time == 0 || (d.Start || d.Deleted) != (len(d.Removed)+len(d.Added) == 0) {
				t.Errorf("%s: got %+v", tt.rule, d)
			}
		}
		if strings.Join(got, "|") != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.rule, strings.Join(got, "|"), tt.want)
		}
	}
	v := s.View()
	defer v.Close()
	for serial, want := range map[uint32]int{91: 1, 92: 0, 90: 2, 0: -1} { // a start has no diff from the previous serial
		diffs, ok := v.Journal(name("z.test."), serial)
		n := -1
		if ok {
			n = 0
			for range diffs {
				n++
			}
		}
		if n != want {
			t.Errorf("from %d lead %d diffs, want %d", serial, n, want)
		}
	}
}

// The limits of a zone's journal depend only on the number, size and times of its entries.
func TestJournalBounds(t *testing.T) {
	bound := func(b record.JournalBounds) record.Op {
		return zoneSet("z.test.", record.ZoneJournal, string(b.Append(nil)))
	}
	for _, tt := range []struct {
		rule  string
		bound record.JournalBounds
		later bool // set after the diffs were stored
		want  int  // remaining diffs of 50, 10 s apart
	}{
		{"none", record.JournalBounds{}, false, 51}, // with the creation of the zone
		{"count", record.JournalBounds{Count: 7}, false, 7},
		{"count, set later", record.JournalBounds{Count: 7}, true, 7},
		{"age", record.JournalBounds{Age: 95}, false, 10},
		{"age, set later", record.JournalBounds{Age: 95}, true, 10},
		{"bytes", record.JournalBounds{Bytes: 1000}, false, 4},
		{"bytes, set later", record.JournalBounds{Bytes: 1000}, true, 4},
		{"a diff that exceeds the limit", record.JournalBounds{Bytes: 20}, false, 0},
		{"the lowest limit applies", record.JournalBounds{Count: 3, Age: 95, Bytes: 1000}, false, 3},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			apply := func(at time.Duration, ops ...record.Op) {
				t.Helper()
				index := s.Applied() + 1
				b, err := (&record.Change{Ops: ops}).AppendBinary(nil)
				if err != nil {
					t.Fatal(err)
				}
				res := s.Store.Apply([]store.Entry{{Index: index, Term: 1, Time: int64(at), Changes: [][]byte{b}}})[0][0]
				if res.Status != record.OK {
					t.Fatalf("the change has the status %v (%s), want OK", res.Status, res.Reason)
				}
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
			if len(kept) != tt.want {
				t.Errorf("%d diffs are stored, want %d", len(kept), tt.want)
			}
			for i, d := range kept {
				if d.To != 55-uint32(len(kept)-1-i) {
					t.Errorf("the diff to serial %d is stored, which is not one of the newest", d.To)
				}
			}
		})
	}
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	for _, bad := range []record.JournalBounds{
		{Count: record.MaxJournalCount + 1},
		{Age: record.MaxJournalAge + 1},
		{Bytes: record.MaxJournalBytes + 1},
	} {
		if res := s.Apply(record.Change{Ops: []record.Op{bound(bad)}})[0]; res.Status != record.Refused || res.Cause != record.CauseRule {
			t.Errorf("the bounds %+v returned %v, want a refusal by a rule", bad, res)
		}
	}
	if res := s.Apply(record.Change{Ops: []record.Op{zoneSet("z.test.", record.ZoneJournal, "short")}})[0]; res.Status != record.Refused {
		t.Errorf("limits with an invalid length: %v", res)
	}
}

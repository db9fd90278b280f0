package diagnose

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var siteApex = record.MustName("z.test.")

// newSiteWith adds count repetitions of lines to soundZone. %[1]d in them is the number of the repetition.
func newSiteWith(t *testing.T, count int, lines string) site {
	var text strings.Builder
	text.WriteString(soundZone)
	for i := range count {
		fmt.Fprintf(&text, lines, i)
	}

	s := site{storetest.New(t), t}
	s.LoadText(text.String())
	return s
}

const delegationWithGlue = "d%[1]d NS a.d%[1]d\na.d%[1]d A 192.0.2.3\n"

// watchAllocations applies ops, and returns the allocations for finding what they cause.
func (s site) watchAllocations(ops []record.Op) float64 {
	changes := []record.Change{{Ops: ops}}
	before := s.View()
	results := s.Apply(changes...)

	return testing.AllocsPerRun(3, func() {
		WatchChanges(s.t.Context(), before, changes).Report(s.t.Context(), s.View(), results, func(Finding, uint32) {})
	})
}

func TestChangeBehindCutCostsTheSameInALargerZone(t *testing.T) {
	small := newSiteWith(t, 100, delegationWithGlue)
	large := newSiteWith(t, 1000, delegationWithGlue)

	ownGlue := []string{"d1.z.test. 60 NS c.d1.z.test.", "c.d1.z.test. 60 A 192.0.2.5"}
	siblingGlue := []string{"d2.z.test. 60 NS c.d3.z.test.", "c.d3.z.test. 60 A 192.0.2.5"}
	for _, tt := range []struct {
		name string
		ops  []record.Op
	}{
		{"add a server and its glue", small.add(ownGlue...)},
		{"remove both", small.remove(ownGlue...)},
		{"add a server and its glue in a sibling", small.add(siblingGlue...)},
		{"remove only the server", small.remove(siblingGlue[0])},
		{"add a hidden record", small.add("d4.z.test. 60 TXT x")},
		{"add a hidden delegation", small.add("a.d5.z.test. 60 NS ns.example.net.")},
	} {
		inSmall := small.watchAllocations(tt.ops)
		if inLarge := large.watchAllocations(tt.ops); inLarge > 1.5*inSmall {
			t.Errorf("%s: %v allocations with 1,000 delegations, want about the %v with 100", tt.name, inLarge, inSmall)
		}
	}
}

func TestScanVisitsEachRRsetWithoutAllocating(t *testing.T) {
	const delegations = 1000

	view := newSiteWith(t, delegations, delegationWithGlue).View()
	zone, _ := view.FindZone(siteApex)

	var surveys Surveys
	var visited int
	allocations := testing.AllocsPerRun(3, func() {
		visited = 0
		surveys.Scan(view, siteApex, time.Now(), func(*record.RRset) { visited++ })
	})

	if want := view.CountDataRRsets(zone.ID); visited != want {
		t.Errorf("%d RRsets were visited, want %d", visited, want)
	}
	if allocations > delegations/10 {
		t.Errorf("%v allocations for %d RRsets, want far fewer than one for each", allocations, visited)
	}
}

func TestScanIsReusedOnlyWhileItIsCurrent(t *testing.T) {
	s := newSiteWith(t, maxFocusedRRsets, "h%d A 192.0.2.3\n")
	s.Must(clusterSetting(record.SettingView, `{"name":"v"}`)...)

	var surveys Surveys
	for _, tt := range []struct {
		name     string
		ops      []record.Op
		later    time.Duration
		isReused bool
	}{
		{name: "no change", later: time.Hour, isReused: true},
		{name: "another zone", ops: s.create("zz.test."), isReused: true},
		{name: "a record", ops: s.add("a.kid.z.test. 60 TXT x")},
		{name: "a record of a view", ops: s.add("b.kid.z.test.@v 60 TXT x")},
		{name: "a new child zone", ops: s.create("eu.z.test.")},
		{name: "a deleted child zone", ops: onZone(record.OpZoneDelete, "eu.z.test.")},
		{name: "a signature", ops: s.sign(15, month)},
		{name: "the signature ages", later: month},
		{name: "the clock is set back", later: -time.Hour},
	} {
		now := time.Now()
		surveys.Scan(s.View(), siteApex, now, nil)
		if tt.ops != nil {
			s.Must(tt.ops...)
		}

		now = now.Add(tt.later)
		if isReused := surveys.current(s.View(), siteApex, now) != nil; isReused != tt.isReused {
			t.Errorf("%s: reused is %v, want %v", tt.name, isReused, tt.isReused)
		}

		want, _ := Examine(s.View(), siteApex, InZone, now)
		if got := surveys.Examine(s.View(), siteApex, InZone, now); !slices.Equal(Texts(got), Texts(want)) {
			t.Errorf("%s: the findings are %q, want %q", tt.name, Texts(got), Texts(want))
		}
	}

	surveys.Scan(s.View(), siteApex, time.Now(), nil)
	for _, f := range surveys.Examine(withoutRRsets{s.View()}, siteApex, InZone, time.Now()) {
		if f.Code == "records_hidden" {
			t.Errorf("a filtered view has the finding %q, want none from the scan", f)
		}
	}
}

// withoutRRsets is the view of a caller who may not list records.
type withoutRRsets struct{ store.Reader }

func (withoutRRsets) RRsets(uint32, record.Name) iter.Seq[record.RRset] {
	return func(func(record.RRset) bool) {}
}

func TestMailRecordIsFoundBeyondTheListedNames(t *testing.T) {
	s := newSiteWith(t, maxMailNames, "t%d TXT \"v=spf1 -all\"\n")
	s.Must(s.add(`zz.z.test. 60 TXT "v=spf1 +all"`)...)

	if found := s.shown(InZone); len(found) != 1 || found[0].Subject != "zz.z.test." {
		t.Errorf("the findings are %q, want one about the last name", Texts(found))
	}
}

package progress

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func span(term, first, last uint64) Span { return Span{Term: term, First: first, Last: last} }

func TestTermsOfDifferentLogsConflict(t *testing.T) {
	for _, tt := range []struct {
		name string
		a, b Terms
		want uint64
	}{
		{"a prefix", Terms{span(2, 1, 8)}, Terms{span(2, 1, 10), span(3, 11, 20)}, 0},
		{"one replaced entry", Terms{span(2, 1, 11)}, Terms{span(2, 1, 10), span(3, 11, 20)}, 11},
		{"a later snapshot of an earlier term", Terms{span(5, 11, 15)}, Terms{span(3, 90, 90)}, 90},
		{"a later snapshot of a later term", Terms{span(2, 1, 15)}, Terms{span(3, 90, 90)}, 0},
		{"two leaders of a term", Terms{{3, 11, 15, 100}}, Terms{{3, 11, 20, 200}}, 11},
		{"the start of the term is unknown", Terms{{3, 11, 15, 100}}, Terms{span(3, 12, 20)}, 0},
	} {
		if ab, ba := tt.a.Conflict(tt.b), tt.b.Conflict(tt.a); ab != tt.want || ba != tt.want {
			t.Errorf("%s: %d and %d, want %d", tt.name, ab, ba, tt.want)
		}
	}
}

func TestPartsOfOneLogNeverConflict(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		var log Terms // one span for each entry
		for i, term := uint64(1), uint64(1); i <= 30; i, term = i+1, term+random.Uint64N(4)/3 {
			log = append(log, Span{Term: term, First: i, Last: i, Stamp: int64(term * random.Uint64N(2))})
		}
		part := func() Terms {
			some := slices.DeleteFunc(slices.Clone(log), func(Span) bool { return random.IntN(2) == 0 })
			snapshot := log[random.IntN(len(log))]
			return some.Merge(nil).WithSnapshot(snapshot.First, snapshot.Term).UpTo(random.Uint64N(31))
		}
		if a, b := part(), part(); a.Conflict(b) != 0 {
			t.Fatalf("%v conflicts with %v", a, b)
		}
	}
}

func TestSupersededLogIsNotPartOfTheState(t *testing.T) {
	for _, index := range []uint64{15, 30} {
		if got := (Terms{span(2, 1, 20)}).WithSnapshot(index, 3); !slices.Equal(got, Terms{span(3, index, index)}) {
			t.Errorf("snapshot at %d: %v", index, got)
		}
	}
}

func TestTheMajorityDecidesBetweenHistories(t *testing.T) {
	common := Terms{span(2, 1, 10)}
	before := common.Merge(Terms{span(5, 11, 15)})
	after := common.Merge(Terms{span(3, 11, 12)})
	voter := func(applied, led Terms, term uint64) Member {
		return Member{History{Applied: applied, Led: led, Term: term}, true}
	}
	holder := voter(before, nil, 6)
	reverted := voter(after, nil, 6)
	idle := voter(common, nil, 6)
	for _, tt := range []struct {
		name    string
		members []Member
		want    Verdict
	}{
		{"no conflict", []Member{holder, idle}, Continue},
		{"older releases", []Member{holder, {IsVoter: true}, {IsVoter: true}}, Continue},
		{"a deposed leader with uncommitted entries", []Member{voter(common, before, 5), reverted, reverted}, Continue},
		{"its successors", []Member{reverted, voter(common, before, 5)}, Continue},
		{"the minority", []Member{holder, reverted, reverted}, Lost},
		{"the majority", []Member{reverted, holder, reverted}, Continue},
		{"the minority leads", []Member{voter(before, before, 6), reverted, reverted}, Lost},
		{"the majority is led by it", []Member{reverted, voter(before, before, 6), reverted}, Continue},
		{"a leader that a majority refuses", []Member{voter(common, before, 6), reverted, reverted}, Lost},
		{"a leader without changes of its own", []Member{holder, voter(common, after, 6)}, Lost},
		{"a leader that a majority can follow", []Member{holder, voter(after, after, 6), idle}, Lost},
		{"that leader", []Member{voter(after, after, 6), holder, idle}, Continue},
		{"one against one", []Member{holder, reverted}, Undecided},
		{"non-voters do not count", []Member{holder, reverted, {History: reverted.History}}, Undecided},
	} {
		if got, _ := Judge(tt.members, 3); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

package progress

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func span(term, first, last uint64) Span { return Span{Term: term, First: first, Last: last} }

func TestTermsOfDifferentLogsConflict(t *testing.T) {
	tests := []struct {
		name string
		a, b Terms
		want uint64
	}{
		{name: "a prefix", a: Terms{span(2, 1, 8)}, b: Terms{span(2, 1, 10), span(3, 11, 20)}, want: 0},
		{name: "one replaced entry", a: Terms{span(2, 1, 11)}, b: Terms{span(2, 1, 10), span(3, 11, 20)}, want: 11},
		{name: "a later snapshot of an earlier term", a: Terms{span(5, 11, 15)}, b: Terms{span(3, 90, 90)}, want: 90},
		{name: "a later snapshot of a later term", a: Terms{span(2, 1, 15)}, b: Terms{span(3, 90, 90)}, want: 0},
		{
			name: "two leaders of a term",
			a:    Terms{{Term: 3, First: 11, Last: 15, Stamp: 100}},
			b:    Terms{{Term: 3, First: 11, Last: 20, Stamp: 200}},
			want: 11,
		},
		{
			name: "the start of the term is unknown",
			a:    Terms{{Term: 3, First: 11, Last: 15, Stamp: 100}},
			b:    Terms{span(3, 12, 20)},
			want: 0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, tt.a.Conflict(tt.b))
			assert.Equal(t, tt.want, tt.b.Conflict(tt.a))
		})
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
		require.Zero(t, part().Conflict(part()))
	}
}

func TestSupersededLogIsNotPartOfTheState(t *testing.T) {
	for _, index := range []uint64{15, 30} {
		got := (Terms{span(2, 1, 20)}).WithSnapshot(index, 3)
		assert.Equal(t, Terms{span(3, index, index)}, got, "snapshot at %d: %v", index, got)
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
		got, _ := Judge(tt.members, 3)
		assert.Equal(t, tt.want, got, tt.name)
	}
}

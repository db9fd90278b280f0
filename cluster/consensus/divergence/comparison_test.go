package divergence

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// parse returns the members 0, 1, ... of a text with a word for each. A word is a letter for the
// sum, or "-" for none, and marks: n non-voter, ! damaged, d diverged before, c another chain,
// o another release, ? no response, r repairing, x an obstacle of its own.
func parse(text string) (members []Member) {
	for i, word := range strings.Fields(text) {
		has := func(mark string) bool { return strings.Contains(word[1:], mark) }
		m := Member{
			ID: fmt.Sprint(i), IsVoter: !has("n"), Release: "1", IsRepairing: has("r"), WasDiverged: has("d"),
			HasSum: word[0] != '-', Sum: uint64(word[0]), IsDamaged: has("!"), ChainAgrees: !has("c"),
		}
		switch {
		case has("o"):
			m.Release = "2"
		case has("?"):
			m.Release = ""
		case has("x"):
			m.Obstacle = "it was repaired"
		}
		members = append(members, m)
	}
	return members
}

func TestOnlyOtherVotersConfirmData(t *testing.T) {
	for _, tt := range []struct {
		members                    string
		isConfirmed, hasDifference bool
	}{
		{"A A A", true, false},
		{"A A -", true, false},
		{"A A B", true, true},
		{"B A A", false, true},
		{"A - -", false, false},
		{"A B", false, true},
		{"A", false, false},
		{"A An", false, false},
		{"A!", false, true},
	} {
		r := Judge(parse(tt.members))
		assert.Equal(t, tt.isConfirmed, r.Confirms("0"), tt.members)
		assert.Equal(t, tt.hasDifference, r.HasDifference(), tt.members)
	}
}

func TestOnlyAMajorityOfAllVotersDecides(t *testing.T) {
	for _, tt := range []struct{ rule, members, want string }{
		{"all equal", "A A A", "equal,equal,equal"},
		{"one differs", "A B A", "equal,differs,equal"},
		{"a missing sum is no difference", "A - A", "equal,,equal"},
		{"a single sum proves nothing", "A - -", ",,"},
		{"missing voters count", "A A B - -", "undecided,undecided,undecided,,"},
		{"non-voters do not count", "A Bn Bn", "equal,differs,differs"},
		{"two voters", "A B", "undecided,undecided"},
		{"all differ", "A B C", "undecided,undecided,undecided"},
		{"a single node", "A", "equal"},
		{"a damaged single node", "A!", "damaged"},
		{"a damaged index differs", "A A! A", "equal,differs,equal"},
		{"damaged nodes form no majority", "A! A! B", "damaged,damaged,"},
		{"a damaged node casts no doubt on others", "A B! -", ",damaged,"},
		{"neither does a diverged one", "A Bd -", ",,"},
		{"a diverged node can return", "A Ad -", "equal,equal,"},
	} {
		r := Judge(parse(tt.members))
		var got []string
		for _, m := range r.Members {
			got = append(got, string(r.Outcomes[m.ID]))
		}
		assert.Equal(t, tt.want, strings.Join(got, ","), "%s: %q gives %q, want %s", tt.rule, tt.members, got, tt.want)
	}
}

func TestRepairIsCareful(t *testing.T) {
	tests := []struct{ rule, previous, current, repaired, obstacle string }{
		{rule: "confirmed", previous: "A B A", current: "C D C", repaired: "1"},
		{rule: "first comparison", previous: "", current: "A B A"},
		{rule: "first difference", previous: "A A A", current: "A B A"},
		{rule: "another majority", previous: "A B A A -", current: "A B A - A"},
		{rule: "the same majority and one more", previous: "A B A A -", current: "A B A A A", repaired: "1"},
		{rule: "one at a time", previous: "A B A B A", current: "A B A B A", repaired: "1"},
		{rule: "another repair is running", previous: "A B A A B", current: "A B A A -r"},
		{rule: "the leader differs", previous: "B B A A A", current: "B B A A A"},
		{rule: "its chain differs", previous: "A Bc A", current: "A Bc A", obstacle: "other entries"},
		{rule: "a chain of the majority differs", previous: "A B Ac", current: "A B Ac", obstacle: "other entries"},
		{rule: "another release", previous: "A B Ao", current: "A B Ao", obstacle: "node 2 runs another release"},
		{rule: "an unknown release", previous: "A B A -n?", current: "A B A -n?", obstacle: "node 3 does not respond"},
		{rule: "its own obstacle", previous: "A Bx A", current: "A Bx A", obstacle: "it was repaired"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := Judge(parse(tt.current))
			assert.Equal(t, tt.repaired, r.NextRepair(Judge(parse(tt.previous)), "0"))

			if obstacle := r.Obstacle(r.Members[1]); tt.obstacle == "" {
				assert.Empty(t, obstacle)
			} else {
				assert.Contains(t, obstacle, tt.obstacle)
			}
		})
	}
}

// While fewer than half of the voters have other data, a node with the right data never differs or
// is repaired, whichever nodes take part.
func TestHealthyNodeIsNeverRepaired(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.IntRange(1, 7).Draw(t, "voters")
		wrongVoters := rapid.IntRange(0, voters/2).Draw(t, "wrong voters")
		sums := make([]uint64, voters+rapid.IntRange(0, 3).Draw(t, "non-voters"))
		for i := range sums {
			if i < wrongVoters || i >= voters {
				sums[i] = rapid.Uint64Range(0, 2).Draw(t, "sum") // 0 is right
			}
		}

		var previous Result
		for range 4 {
			members := make([]Member, len(sums))
			for i, sum := range sums {
				members[i] = Member{
					ID: fmt.Sprint(i), IsVoter: i < voters, Release: "1", ChainAgrees: true, Sum: sum,
					HasSum: rapid.Bool().Draw(t, "takes part"), IsDamaged: sum != 0 && rapid.Bool().Draw(t, "damaged"),
				}
			}

			r := Judge(members)
			leader := rapid.SampledFrom(members).Draw(t, "leader")
			repaired := r.NextRepair(previous, leader.ID)

			for _, m := range members {
				if m.Sum == 0 {
					require.NotEqual(t, Differs, r.Outcomes[m.ID])
					require.NotEqual(t, m.ID, repaired)
				}
			}

			if repaired != "" {
				require.Zero(t, leader.Sum, "only a leader with the right data repairs")
			}
			previous = r
		}
	})
}

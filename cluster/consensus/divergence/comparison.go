// Package divergence decides which nodes have different data at one log index, and which of them may
// be repaired automatically. It does no I/O and reads no clock.
package divergence

import (
	"fmt"
	"slices"
)

// Member is the part that one member of the cluster has in a comparison.
type Member struct {
	ID      string
	IsVoter bool

	Release     string // "" if it did not respond
	IsRepairing bool   // it is replacing its store
	WasDiverged bool   // it differed from a majority in an earlier comparison
	Obstacle    string // its own reason against a repair, or ""

	HasSum      bool // false if it did not reach the index in time; that is no difference
	Sum         uint64
	IsDamaged   bool // its data contradicts its own checkpoint or index of names
	ChainAgrees bool // its hash chain equals that of the leader
}

// Outcome is the result for one member. The values appear in the status of a node.
type Outcome string

// The outcomes.
const (
	Unknown   Outcome = ""          // no evidence; the previous outcome stays
	Equal     Outcome = "equal"     // it has the data of a majority of the voters
	Differs   Outcome = "differs"   // a majority of the voters has other data
	Undecided Outcome = "undecided" // other nodes have other data, and there is no majority
	Damaged   Outcome = "damaged"   // it contradicts itself, and there is no majority
)

// Result is the result of a comparison.
type Result struct {
	Members  []Member
	Majority []string // the voters with equal and undamaged data; nil unless they are a majority
	Outcomes map[string]Outcome
}

// Judge compares the members, which must include all voters.
func Judge(members []Member) Result {
	r := Result{Members: members, Outcomes: map[string]Outcome{}}
	votersBySum := map[uint64][]string{}
	unrefutedSums := map[uint64]bool{}
	for _, m := range members {
		if !m.HasSum || m.IsDamaged {
			continue
		}
		if m.IsVoter {
			votersBySum[m.Sum] = append(votersBySum[m.Sum], m.ID)
		}
		if !m.WasDiverged {
			unrefutedSums[m.Sum] = true
		}
	}
	var majoritySum uint64
	for sum, voters := range votersBySum {
		if r.isMajority(len(voters)) {
			majoritySum = sum
			r.Majority = voters
		}
	}
	for _, m := range members {
		switch {
		case !m.HasSum:
		case r.Majority != nil && m.Sum == majoritySum && !m.IsDamaged:
			r.Outcomes[m.ID] = Equal
		case r.Majority != nil:
			r.Outcomes[m.ID] = Differs
		case m.WasDiverged: // only a majority revises the decision of a majority
		case m.IsDamaged:
			r.Outcomes[m.ID] = Damaged
		case len(unrefutedSums) > 1:
			r.Outcomes[m.ID] = Undecided
		}
	}
	return r
}

func (r Result) isMajority(count int) bool {
	voters := 0
	for _, m := range r.Members {
		if m.IsVoter {
			voters++
		}
	}
	return count > voters/2
}

// HasDifference reports whether the data of some member is wrong or in doubt.
func (r Result) HasDifference() bool {
	for _, outcome := range r.Outcomes {
		if outcome != Equal {
			return true
		}
	}
	return false
}

// Confirms reports whether a member has the data of a majority of several voters. A single voter is
// always its own majority, which is no evidence.
func (r Result) Confirms(id string) bool { return r.Outcomes[id] == Equal && len(r.Majority) > 1 }

// Obstacle returns the reason why a member that differs is not repaired automatically, or "" if it
// only has to wait. The majority can be wrong: if nodes applied different entries, or run different
// code, only an operator can tell which data is right.
func (r Result) Obstacle(m Member) string {
	if m.Obstacle != "" {
		return m.Obstacle
	}
	for _, other := range r.Members {
		switch {
		case other.Release == "":
			return fmt.Sprintf("node %s does not respond", other.ID)
		case other.Release != m.Release:
			return fmt.Sprintf("node %s runs another release", other.ID)
		}
	}
	chainDiffers := func(other Member) bool {
		return !other.ChainAgrees && (other.ID == m.ID || slices.Contains(r.Majority, other.ID))
	}
	if slices.ContainsFunc(r.Members, chainDiffers) {
		return "it has applied other entries than the majority, or with other results"
	}
	return ""
}

// NextRepair returns the member that replaces its store by that of the leader now, or "". previous
// is the comparison before r.
func (r Result) NextRepair(previous Result, leader string) string {
	confirming := 0
	for _, id := range r.Majority {
		if slices.Contains(previous.Majority, id) {
			confirming++
		}
	}
	isRepairing := slices.ContainsFunc(r.Members, func(m Member) bool { return m.IsRepairing })
	if isRepairing || !r.isMajority(confirming) || r.Outcomes[leader] != Equal {
		return ""
	}
	for _, m := range r.Members {
		if r.Outcomes[m.ID] == Differs && previous.Outcomes[m.ID] == Differs && r.Obstacle(m) == "" {
			return m.ID
		}
	}
	return ""
}

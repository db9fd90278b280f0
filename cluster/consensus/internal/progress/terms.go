package progress

import (
	"cmp"
	"slices"
)

// Span states that the entries First to Last of a log have a term.
type Span struct {
	Term  uint64 `json:"term"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Stamp is the time of the first entry of the term, or 0 if it is unknown. Nodes with a reverted
	// disk can elect a second leader for a term.
	Stamp int64 `json:"stamp,omitempty"`
}

// Terms is what is known about the terms of a log, oldest first. It may have gaps.
type Terms []Span

// Merge returns the knowledge of both lists, which describe the same log.
func (t Terms) Merge(other Terms) (out Terms) {
	all := slices.Concat(t, other)
	slices.SortStableFunc(all, func(a, b Span) int { return cmp.Compare(a.Term, b.Term) })
	for _, s := range all {
		if len(out) == 0 || out[len(out)-1].Term != s.Term {
			out = append(out, s)
			continue
		}
		last := &out[len(out)-1]
		last.First = min(last.First, s.First)
		last.Last = max(last.Last, s.Last)
		last.Stamp = cmp.Or(last.Stamp, s.Stamp)
	}
	return out
}

// UpTo returns a copy without the entries after index.
func (t Terms) UpTo(index uint64) (out Terms) {
	for _, s := range t {
		if s.First <= index {
			s.Last = min(s.Last, index)
			out = append(out, s)
		}
	}
	return out
}

// Newest returns the last n terms.
func (t Terms) Newest(n int) Terms { return t[max(len(t)-n, 0):] }

// WithSnapshot returns the terms of a state that consists of a snapshot and the log t. A log that
// neither contains nor follows the last entry of the snapshot was superseded by it.
func (t Terms) WithSnapshot(index, term uint64) Terms {
	if index == 0 {
		return t
	}
	snapshot := Terms{{Term: term, First: index, Last: index}}
	if term == 0 {
		snapshot = nil
	}
	containsSnapshot := slices.ContainsFunc(t, func(s Span) bool { return s.Term == term && s.First <= index && index <= s.Last })
	if containsSnapshot || (len(t) > 0 && t[0].First == index+1) {
		return t.Merge(snapshot)
	}
	return snapshot
}

// Conflict returns the first index that proves that two lists cannot describe the same log, in which
// terms never decrease and each has one leader. It returns 0 if there is none.
func (t Terms) Conflict(other Terms) (index uint64) {
	for _, a := range t {
		for _, b := range other {
			if !contradict(a, b) {
				continue
			}
			if at := max(a.First, b.First); index == 0 || at < index {
				index = at
			}
		}
	}
	return index
}

// contradict reports whether two ranges of entries cannot belong to the same log.
func contradict(a, b Span) bool {
	switch {
	case a.Term < b.Term:
		return a.Last >= b.First
	case b.Term < a.Term:
		return b.Last >= a.First
	}

	hasTwoLeaders := a.Stamp != 0 && b.Stamp != 0 && a.Stamp != b.Stamp
	return hasTwoLeaders
}

package rollover

import (
	"cmp"
	"slices"
)

// Gap is a period that a forward step of the cluster time has skipped, in Unix seconds.
type Gap struct{ From, To int64 }

// Gaps are the periods that count toward no wait. A nil pointer has none.
type Gaps struct{ list []Gap } // sorted and disjoint

// NewGaps returns the union of the periods, so a step that several nodes have noticed counts once.
func NewGaps(list []Gap) *Gaps {
	g := &Gaps{}
	for _, gap := range slices.SortedFunc(slices.Values(list), func(a, b Gap) int { return cmp.Compare(a.From, b.From) }) {
		switch n := len(g.list); {
		case gap.To <= gap.From:
		case n > 0 && gap.From <= g.list[n-1].To:
			g.list[n-1].To = max(g.list[n-1].To, gap.To)
		default:
			g.list = append(g.list, gap)
		}
	}
	return g
}

// List returns the periods, oldest first. The caller must not modify them.
func (g *Gaps) List() []Gap {
	if g == nil {
		return nil
	}
	return g.list
}

// After returns the time at which the given number of seconds have elapsed since start.
func (g *Gaps) After(start, seconds int64) int64 {
	end := start + seconds
	for _, gap := range g.List() {
		if start < gap.To && gap.From <= end {
			end += gap.To - max(gap.From, start)
		}
	}
	return end
}

// Before returns the time since which the given number of seconds have elapsed at end.
func (g *Gaps) Before(end, seconds int64) int64 {
	start := end - seconds
	for _, gap := range slices.Backward(g.List()) {
		if start < gap.To && gap.From <= end {
			start -= min(gap.To, end) - gap.From
		}
	}
	return start
}

// IsFarAhead reports whether only a wrong clock can have recorded the time at. Leave records times
// up to LongestTTL ahead.
func IsFarAhead(at, now int64) bool { return at > now+2*LongestTTL }

// Rewound returns the state with all times that are far ahead set to now. Their waits start again,
// instead of lasting until the date that a wrong clock has shown.
func (s State) Rewound(now int64) State {
	rewind := func(at *int64, to int64) {
		if IsFarAhead(*at, now) {
			*at = to
		}
	}
	rewind(&s.AskedAt, now)
	s.Keys = slices.Clone(s.Keys)
	for i := range s.Keys {
		rewind(&s.Keys[i].Made, now)
		rewind(&s.Keys[i].Unused, now)
	}
	for _, list := range []*[]Version{&s.DNSKEY, &s.Signing, &s.DS, &s.Others} {
		*list = slices.Clone(*list)
		for i := range *list {
			v := &(*list)[i]
			rewind(&v.Since, now)
			rewind(&v.Stopped, now+v.Delay)
			rewind(&v.Ended, now+v.Delay)
		}
	}
	return s
}

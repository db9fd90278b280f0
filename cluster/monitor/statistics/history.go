// Package statistics stores the response counters of a node over time, in bounded memory and in a
// file. It samples counters that the query path already maintains, and replicates nothing.
package statistics

import (
	"slices"
	"time"
)

// Period is a time span for which statistics are stored.
type Period struct {
	Name string
	Span time.Duration
	Step time.Duration // length of one Interval
}

// Periods lists all periods, shortest first.
var Periods = []Period{
	{"hour", time.Hour, time.Minute},
	{"day", 24 * time.Hour, 10 * time.Minute},
	{"week", 7 * 24 * time.Hour, time.Hour},
	{"month", 30 * 24 * time.Hour, 4 * time.Hour},
}

// PeriodNamed returns the period with a name.
func PeriodNamed(name string) (Period, bool) {
	i := slices.IndexFunc(Periods, func(p Period) bool { return p.Name == name })
	if i < 0 {
		return Period{}, false
	}
	return Periods[i], true
}

// Steps returns the number of intervals of the period.
func (p Period) Steps() int { return int(p.Span / p.Step) }

// Start returns the start of the first interval of the period whose last interval contains now.
func (p Period) Start(now time.Time) time.Time {
	return now.Truncate(p.Step).Add(p.Step - p.Span).UTC()
}

// Counts contains numbers of responses. The zero value is ready to use.
type Counts struct {
	Rcodes     map[string]uint64 `json:"rcodes,omitempty"`
	Types      map[string]uint64 `json:"types,omitempty"`
	Transports map[string]uint64 `json:"transports,omitempty"`
	// Latency is a histogram of a sample of the queries, as in monitor.Traffic.
	Latency []uint64 `json:"latency,omitempty"`
}

// Total returns the number of all responses.
func (c *Counts) Total() (n uint64) {
	for _, count := range c.Rcodes {
		n += count
	}
	return n
}

// Add adds other to c.
func (c *Counts) Add(other *Counts) { c.addIncrease(&Counts{}, other) }

// addIncrease adds the increase between two readings of the counters to c.
func (c *Counts) addIncrease(from, to *Counts) {
	c.Rcodes = addIncrease(c.Rcodes, from.Rcodes, to.Rcodes)
	c.Types = addIncrease(c.Types, from.Types, to.Types)
	c.Transports = addIncrease(c.Transports, from.Transports, to.Transports)
	for i, n := range to.Latency {
		if i < len(from.Latency) {
			n -= min(n, from.Latency[i])
		}
		if n > 0 {
			c.Latency = append(c.Latency, make([]uint64, max(0, i+1-len(c.Latency)))...)
			c.Latency[i] += n
		}
	}
}

func addIncrease(sum, from, to map[string]uint64) map[string]uint64 {
	for key, n := range to {
		if n <= from[key] {
			continue
		}
		if sum == nil {
			sum = map[string]uint64{}
		}
		sum[key] += n - from[key]
	}
	return sum
}

// Interval contains the responses of a node during one step of a period.
type Interval struct {
	Start   time.Time `json:"start"`
	Seconds float64   `json:"seconds"` // time during which the node was running
	Counts
}

// history contains the intervals of each period, by its name, in the order of their creation. They
// are removed by number, not by age, so that a clock that is briefly wrong does not erase them.
type history map[string][]Interval

// add adds the increase of the counters during the elapsed time before now.
func (h history) add(now time.Time, elapsed time.Duration, from, to *Counts) {
	for _, p := range Periods {
		list := h[p.Name]
		start := now.Truncate(p.Step).UTC()
		i := slices.IndexFunc(list, func(in Interval) bool { return in.Start.Equal(start) })
		if i < 0 {
			list = append(slices.Delete(list, 0, max(0, len(list)+1-p.Steps())), Interval{Start: start})
			i = len(list) - 1
			h[p.Name] = list
		}
		list[i].Seconds += elapsed.Seconds()
		list[i].addIncrease(from, to)
	}
}

// intervals returns a copy of the intervals of the period that ends now, oldest first.
func (h history) intervals(p Period, now time.Time) (out []Interval) {
	for _, in := range h[p.Name] {
		if in.Start.Before(p.Start(now)) || in.Start.After(now) || in.Seconds <= 0 {
			continue
		}
		clone := Interval{Start: in.Start, Seconds: in.Seconds}
		clone.Add(&in.Counts)
		out = append(out, clone)
	}
	slices.SortFunc(out, func(a, b Interval) int { return a.Start.Compare(b.Start) })
	return out
}

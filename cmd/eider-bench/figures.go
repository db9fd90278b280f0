package main

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// Quantities that several benchmarks record.
const (
	cpuSeconds     = "CPU s"
	elapsedSeconds = "elapsed s"
	peakMegabytes  = "peak MB"
)

func figureName(subject, quantity string) string { return subject + ", " + quantity }

// sample is the value of a figure in one turn of a server.
type sample struct {
	figure, server string
	value          float64
}

// figure is a quantity in which servers are compared. Its maps have one number for each round, by server.
type figure struct {
	Name   string               `json:"name"`
	Values map[string][]float64 `json:"values"` // median of the turns
	Ratios map[string][]float64 `json:"ratios"` // median of Eider's turns divided by those of the server
}

// figures is a list of figures with different names.
type figures []*figure

// figures returns the figures among the results, sorted by name.
func (s *session) figures() (list figures) {
	for _, name := range slices.Sorted(maps.Keys(s.results)) {
		if f, ok := s.results[name].(*figure); ok {
			list = append(list, f)
		}
	}
	return list
}

// find returns the figure with that name, or nil.
func (figs *figures) find(name string) *figure {
	for _, f := range *figs {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// addRound adds the samples of a round to their figures.
func (figs *figures) addRound(samples []sample) {
	for _, s := range samples {
		if figs.find(s.figure) == nil {
			*figs = append(*figs, &figure{Name: s.figure, Values: map[string][]float64{}, Ratios: map[string][]float64{}})
		}
	}

	for _, f := range *figs {
		f.addRound(samples)
	}
}

func (f *figure) addRound(samples []sample) {
	turns := map[string][]float64{}
	for _, s := range samples {
		if s.figure == f.Name {
			turns[s.server] = append(turns[s.server], s.value)
		}
	}

	for server, values := range turns {
		f.Values[server] = append(f.Values[server], median(values))
		if ratios := quotients(turns["eider"], values); server != "eider" && len(ratios) > 0 {
			f.Ratios[server] = append(f.Ratios[server], median(ratios))
		}
	}
}

// print writes a table with a row for each figure and a column for each server.
func (figs *figures) print(out io.Writer, servers []string) {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(w, "\n  median; eider/it (range)\t%s\n", strings.Join(servers, "\t"))
	for _, f := range *figs {
		fmt.Fprint(w, "  ", f.Name)
		for _, server := range servers {
			fmt.Fprint(w, "\t", f.format(server))
		}
		fmt.Fprintln(w)
	}

	fmt.Fprintln(w)
	_ = w.Flush()
}

// format returns the value of a server, and Eider's ratio to it.
func (f *figure) format(server string) string {
	if len(f.Values[server]) == 0 {
		return "-"
	}

	value := formatDigits(median(f.Values[server]), 3)
	if len(f.Ratios[server]) == 0 {
		return value
	}

	ratio := spreadOf(f.Ratios[server])
	return fmt.Sprintf("%s; %.3f (%.2f..%.2f)", value, ratio.median, ratio.lowest, ratio.highest)
}

// formatDigits formats a number with at least that many significant digits, and without an exponent.
func formatDigits(value float64, digits int) string {
	if value == 0 {
		return "0"
	}
	decimals := digits - 1 - int(math.Floor(math.Log10(math.Abs(value))))
	return strconv.FormatFloat(value, 'f', max(0, decimals), 64)
}

// spread is the median and the range of the rounds.
type spread struct{ median, lowest, highest float64 }

// spreadOf returns the spread of at least one value.
func spreadOf(values []float64) spread {
	return spread{median: median(values), lowest: slices.Min(values), highest: slices.Max(values)}
}

// quotients divides a by b turn by turn. It omits turns in which b is 0.
func quotients(a, b []float64) []float64 {
	var out []float64
	for i := range min(len(a), len(b)) {
		if b[i] != 0 {
			out = append(out, a[i]/b[i])
		}
	}
	return out
}

// microsPer returns the share of each of count items in a duration, in microseconds.
func microsPer(total time.Duration, count int) float64 {
	return float64(total) / float64(time.Microsecond) / float64(max(1, count))
}

// median returns the median of v, or 0 if v is empty.
func median[T float64 | time.Duration](v []T) T {
	if len(v) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(v))
	if n := len(s); n%2 == 0 {
		return (s[n/2-1] + s[n/2]) / 2
	}
	return s[len(s)/2]
}

// percentile returns the p-quantile of d in microseconds, or 0 if d is empty.
func percentile(d []time.Duration, p float64) float64 {
	if len(d) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(d))
	return float64(s[min(len(s)-1, int(p*float64(len(s))))].Nanoseconds()) / 1000
}

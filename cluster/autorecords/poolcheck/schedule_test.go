package poolcheck

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// Each due probe is performed by exactly one node, and the nodes alternate.
func TestNodesAlternate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := subjectKey(record.Subject(rapid.String().Draw(t, "subject")))
		nodes := rapid.IntRange(1, maxProbers).Draw(t, "nodes")
		every := time.Duration(rapid.IntRange(2, 3600).Draw(t, "every")) * time.Second
		start := rapid.Int64Range(1, 1<<42).Draw(t, "clock")
		var order []int
		last := roundAt(key, every, start)

		for clock := start; len(order) < 2*nodes; clock += every.Milliseconds() / 10 {
			if now := roundAt(key, every, clock); now != last {
				require.Equal(t, last+1, now)
				last = now
				order = append(order, assignedNode(key, now, nodes))
			}
		}

		require.Equal(t, order[:nodes], order[nodes:], "the second round repeats the first")
		for want, node := range slices.Sorted(slices.Values(order[:nodes])) {
			require.Equal(t, want, node, "each node has one turn")
		}
	})
}

// The probes of many addresses are evenly spread over the interval and the nodes.
func TestProbesAreSpreadEvenly(t *testing.T) {
	const subjects, nodes, every, clock = 10_000, 3, 10 * time.Second, 1_800_000_000_000
	var at [10]int
	var by [nodes]int
	for i := range subjects {
		k := subjectKey(record.Subject(fmt.Sprintf("10.0.%d.%d tcp:443", i/256, i%256)))
		due := clock
		for roundAt(k, every, int64(due)) == roundAt(k, every, clock) {
			due += 100
		}
		at[(due-clock-100)/1000]++
		by[assignedNode(k, roundAt(k, every, int64(due)), nodes)]++
	}
	for _, counts := range [][]int{at[:], by[:]} {
		average := subjects / len(counts)
		for _, n := range counts {
			assert.GreaterOrEqual(t, n, average*8/10, "distribution of %d probes", subjects)
			assert.LessOrEqual(t, n, average*12/10, "distribution of %d probes", subjects)
		}
	}
}

func TestChooseProbers(t *testing.T) {
	site := func(id, site string) candidate { return candidate{id, map[string]string{"site": site, "owner": "us"}} }
	for _, tt := range []struct {
		rule string
		from []candidate
		want []string
	}{
		{"all nodes of a small cluster", []candidate{{id: "2"}, {id: "0"}, {id: "1"}}, []string{"0", "1", "2"}},
		{"numerical order", []candidate{{id: "10"}, {id: "9"}}, []string{"9", "10"}},
		{
			"five of six nodes",
			[]candidate{{id: "0"}, {id: "1"}, {id: "2"}, {id: "3"}, {id: "4"}, {id: "5"}},
			[]string{"0", "1", "2", "3", "4"},
		},
		{"all sites before a second node of a site", []candidate{
			site("0", "a"), site("1", "a"), site("2", "a"), site("3", "a"), site("4", "b"), site("5", "c"), site("6", "d"),
		}, []string{"0", "1", "4", "5", "6"}},
		{"nobody", nil, nil},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got := chooseProbers(tt.from)
			assert.True(t, slices.Equal(got, tt.want), "got %v, want %v", got, tt.want)
		})
	}
}

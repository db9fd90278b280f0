package inspect

import (
	"context"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cluster/monitor/tail"
)

// maxTopEntries is the number of entries of each list in TopQueries.
const maxTopEntries = 20

// QueryStatistics contains the responses of all nodes during a period. The totals lack the nodes
// with an error.
type QueryStatistics struct {
	Start      time.Time         `json:"start"`        // of the first interval
	Step       int               `json:"step_seconds"` // length of an interval
	Steps      int               `json:"steps"`        // number of intervals; the last one contains the present
	Queries    uint64            `json:"queries"`
	Rcodes     map[string]uint64 `json:"rcodes,omitempty"`
	Types      map[string]uint64 `json:"types,omitempty"`
	Transports map[string]uint64 `json:"transports,omitempty"`
	Nodes      []NodeStatistics  `json:"nodes"`
}

// NodeStatistics contains the responses of one node.
type NodeStatistics struct {
	Node      string          `json:"node"`
	Error     string          `json:"error,omitempty"`
	Queries   uint64          `json:"queries"`
	Intervals []QueryInterval `json:"intervals"` // without those in which the node was not running
}

// QueryInterval contains the responses of a node during one interval.
type QueryInterval struct {
	Start      time.Time         `json:"start"`
	Seconds    float64           `json:"seconds"` // time during which the node was running
	Queries    uint64            `json:"queries"`
	Rcodes     map[string]uint64 `json:"rcodes,omitempty"`
	LatencyP99 float64           `json:"latency_p99_seconds,omitempty"` // missing if no query was timed
}

// QueryStatistics returns the statistics of all nodes.
func (in *Inspector) QueryStatistics(ctx context.Context, p statistics.Period) QueryStatistics {
	responses := in.requestAll(ctx, in.Members(), request{Statistics: p.Name})
	out := QueryStatistics{Start: p.Start(time.Now()), Step: int(p.Step.Seconds()), Steps: p.Steps(), Nodes: []NodeStatistics{}}
	var sum statistics.Counts
	for _, r := range responses {
		node := NodeStatistics{Node: r.node, Error: r.errorText(), Intervals: []QueryInterval{}}
		for _, step := range r.Intervals {
			sum.Add(&step.Counts)
			node.Queries += step.Total()
			node.Intervals = append(node.Intervals,
				QueryInterval{step.Start, step.Seconds, step.Total(), step.Rcodes, monitor.LatencyQuantile(step.Latency, 0.99)})
		}
		out.Nodes = append(out.Nodes, node)
	}
	out.Queries = sum.Total()
	out.Rcodes = sum.Rcodes
	out.Types = sum.Types
	out.Transports = sum.Transports
	return out
}

// TopQueries contains the most frequent names, clients and zones of the nodes that count them.
type TopQueries struct {
	tail.TopLists
	Nodes []TopNode `json:"nodes"`
}

// TopNode reports whether a node contributes to TopQueries.
type TopNode struct {
	Node    string `json:"node"`
	Enabled bool   `json:"enabled"` // its configuration has top_queries
	Error   string `json:"error,omitempty"`
}

// TopQueries returns the most frequent names, clients and zones of all nodes.
func (in *Inspector) TopQueries(ctx context.Context, p statistics.Period) TopQueries {
	nodes := []TopNode{}
	var lists []tail.TopLists
	for _, r := range in.requestAll(ctx, in.Members(), request{Top: p.Name}) {
		nodes = append(nodes, TopNode{r.node, r.Top != nil, r.errorText()})
		if r.Top != nil {
			lists = append(lists, *r.Top)
		}
	}
	return TopQueries{tail.CombineTopLists(lists, maxTopEntries), nodes}
}

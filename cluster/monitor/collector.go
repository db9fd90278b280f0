package monitor

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Traffic contains the response counters of a node since its start.
type Traffic struct {
	Rcodes map[string]uint64
	// Latency is a histogram of a sample of queries: Latency[i] counts those that took less than
	// 2^i microseconds, and at least half of that.
	Latency []uint64
	Dropped uint64 // UDP packets that the kernel dropped because socket buffers were full
}

const (
	sampleInterval = time.Second
	rateWindow     = 10 // number of samples over which rates are averaged

	// latencyWindow is the number of samples over which latency is measured. It is long, since only
	// few queries are timed.
	latencyWindow = 60
)

// Collector computes the parts of a node's status that need sampling or scanning. Its methods are
// safe for concurrent use.
type Collector struct {
	Reader  func() store.Reader // returns the current view, or nil
	Queries func() uint64       // number of queries answered since the start; may be nil
	Traffic func() Traffic      // may be nil

	zones        zoneCounter
	incompatible compatibilityScanner
	former       formerCache[FormerServer]
	moved        formerCache[nodestatus.MovedServer]

	mu      sync.Mutex
	samples []sample // oldest first, at most latencyWindow+1
}

type sample struct {
	at      time.Time
	queries uint64
	Traffic
}

// Run samples the counters, outside the query path, and scans the zones while this node is the
// leader. It returns when ctx is done.
func (c *Collector) Run(ctx context.Context, isLeader func() bool) {
	var scanning sync.WaitGroup
	defer scanning.Wait()
	scan := func(term context.Context) { c.incompatible.run(term, c.Reader) }
	scanning.Go(func() { scheduling.Lead(ctx, isLeader, scan) })
	for now := range scheduling.Ticks(ctx, sampleInterval) {
		c.addSample(now)
	}
}

// Fill adds the rates, the number of zones and all findings about zones to a status. See Shorten.
func (c *Collector) Fill(st *NodeStatus) {
	if c.Queries != nil {
		st.Queries = c.Queries()
	}
	c.fillRates(st)
	st.Incompatible, st.IncompatibleZones = c.incompatible.results()

	view := c.Reader()
	if view == nil {
		st.Findings.IsIncomplete = st.Role == "leader"
		return
	}
	defer view.Close()

	if st.Applied == 0 {
		st.Applied = view.Index()
	}

	totals := c.zones.count(view)
	st.Zones = totals.Zones
	st.DeletedZones = totals.Deleted
	st.RetainedBytes = totals.Retained

	if st.Role == "leader" {
		c.fillLeaderFindings(st, view)
	}
}

// fillLeaderFindings adds the findings that only the leader reports.
func (c *Collector) fillLeaderFindings(st *NodeStatus, view store.Reader) {
	st.NotUndone = history.OverdueChanges(view, cmp.Or(st.ClusterClock, time.Now()))
	fillConflicts(st, view, cmp.Or(st.ClusterClock, time.Now()))
	st.PartlyUndone = map[string]string{}
	for _, trial := range history.PartlyUndoneChanges(view) {
		st.PartlyUndone[trial.ID] = trial.Remains
	}

	scanner, isComplete := c.latestScan(view)
	st.Incompatible, st.IncompatibleZones = scanner.results()
	st.Findings = scanner.findings.current(view, time.Now())
	st.Findings.IsIncomplete = !isComplete

	st.FormerServers = c.former.servers(findFormerServers, view, st.Left, time.Now())
	st.MovedServers = c.moved.servers(findMovedServers, view, st.Moved, time.Now())
}

func (c *Collector) addSample(at time.Time) {
	next := sample{at: at}
	if c.Queries != nil {
		next.queries = c.Queries()
	}
	if c.Traffic != nil {
		next.Traffic = c.Traffic()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) > latencyWindow {
		c.samples = append(c.samples[:0], c.samples[1:]...)
	}
	c.samples = append(c.samples, next)
}

// fillRates sets the rates and the latency in a status.
func (c *Collector) fillRates(st *NodeStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()

	n := len(c.samples)
	if n < 2 {
		return
	}
	last := &c.samples[n-1]
	first := &c.samples[max(0, n-1-rateWindow)]

	if elapsed := last.at.Sub(first.at).Seconds(); elapsed > 0 {
		if last.queries >= first.queries {
			st.QueriesPerSecond = float64(last.queries-first.queries) / elapsed
		}
		st.Rcodes = make(map[string]float64, len(last.Rcodes))
		for rcode, count := range last.Rcodes {
			if rate := float64(count-first.Rcodes[rcode]) / elapsed; rate > 0 {
				st.Rcodes[rcode] = rate
			}
		}
	}

	if oldest := &c.samples[0]; last.Dropped > oldest.Dropped {
		st.DroppedPerSecond = float64(last.Dropped-oldest.Dropped) / (latencyWindow * sampleInterval).Seconds()
	}

	counts := make([]uint64, len(last.Latency))
	for i := range counts {
		counts[i] = last.Latency[i] - c.samples[0].Latency[i]
	}
	st.LatencyP50 = LatencyQuantile(counts, 0.5)
	st.LatencyP99 = LatencyQuantile(counts, 0.99)
}

// LatencyQuantile returns a quantile of Traffic.Latency in seconds, interpolated within its bucket,
// or 0 without data.
func LatencyQuantile(counts []uint64, fraction float64) float64 {
	total := uint64(0)
	for _, n := range counts {
		total += n
	}
	rank := fraction * float64(total)
	for i, n := range counts {
		if n == 0 || rank > float64(n) {
			rank -= float64(n)
			continue
		}
		upper := float64(uint64(1) << i)
		lower := upper / 2
		if i == 0 {
			lower = 0
		}
		return (lower + (upper-lower)*rank/float64(n)) / 1e6
	}
	return 0
}

// zoneCounter counts the zones of views that do not provide totals, once per applied index.
type zoneCounter struct {
	mu    sync.Mutex
	known bool
	index uint64
	store.Totals
}

func (z *zoneCounter) count(view store.Reader) store.Totals {
	if t, known := view.Totals(); known {
		return t
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if index := view.Index(); !z.known || z.index != index {
		z.known = true
		z.index = index
		z.Totals = store.Totals{}
		for range view.Zones() {
			z.Zones++
		}
		for zv := range view.Retained() {
			z.Retained += zv.Octets
			if zv.Deleted {
				z.Deleted++
			}
		}
	}
	return z.Totals
}

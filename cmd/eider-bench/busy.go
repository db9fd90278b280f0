package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Parameters of the busy workload.
const (
	busyChanges   = 500  // per second
	busySnapshots = 1000 // log entries between checkpoints
	busyRate      = 2000 // queries per second
	busyEach      = 8 * time.Second
)

// busyRun holds the query latencies of one of three nodes, with and without concurrent writes.
type busyRun struct {
	Rounds           int          `json:"rounds"`
	Quiet            latencyStats `json:"quiet"`
	Busy             latencyStats `json:"busy"`
	Other            latencyStats `json:"nsd_beside_busy"` // NSD while Eider is busy: the effect of sharing the cores
	Changes          int          `json:"changes"`
	ChangesPerSecond float64      `json:"changes_per_second"`
	Refused          int          `json:"changes_not_ok"`
	Checkpoints      int          `json:"folds_seen"`
	Ratio            float64      `json:"p999_ratio"` // median of the busy/quiet ratios of the rounds

	// Calm is Ratio without the queries that overlapped a CPU stall (watchCores).
	Calm float64 `json:"p999_ratio_calm"`

	ratios, calm []float64
	apex         string // zone that is changed
}

type latencyStats struct {
	Sent int     `json:"sent"`
	Lost int     `json:"lost"`
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
	P999 float64 `json:"p999_us"`
	Max  float64 `json:"max_us"`
	// Client-side effects: responses dropped at its socket, and the delay in sending queries.
	Dropped int     `json:"lost_at_the_client"`
	Late    float64 `json:"sent_late_p999_us"`

	// The share of queries that overlapped no CPU stall (watchCores), and their p99.9. Both are 0
	// if stalls cannot be detected.
	CalmShare float64 `json:"calm_share"`
	CalmP999  float64 `json:"calm_p999_us"`

	all, late, calm []time.Duration
}

// busy queries one of three nodes, alternately without and with concurrent commits and checkpoints.
func (q *querySession) busy() error {
	d, err := q.dataset("100k")
	if err != nil {
		return err
	}

	c, err := q.newCluster(3, "busy", map[string]any{"limits": map[string]any{"workers": 1, "rrl": 0, "snapshot_entries": busySnapshots}})
	if err != nil {
		return err
	}
	defer c.StopAll()
	if err := c.StartAll(); err != nil {
		return err
	}
	if err := waitAll(c); err != nil {
		return err
	}
	if err := d.loadInto(c); err != nil {
		return err
	}

	port := portOf(c.Nodes[0].Query)
	list := generateQueries(d.count, mixed, d.query)
	b := &busyRun{Rounds: q.rounds, apex: "bench.test"}

	other, err := q.startControl(d)
	if err != nil {
		return err
	}
	if other != nil {
		defer other.stop()
	}

	for range q.rounds {
		quiet, err := sendPaced(port, list, false, busyRate, busyEach)
		if err != nil {
			return err
		}
		b.Quiet.add(quiet)

		busy, err := b.duringWrites(c, func() (pacedResult, error) {
			return sendPaced(port, list, false, busyRate, busyEach)
		})
		if err != nil {
			return err
		}
		b.Busy.add(busy)
		b.ratios = append(b.ratios, percentile(busy.latency, 0.999)/max(1, percentile(quiet.latency, 0.999)))
		b.calm = append(b.calm, percentile(busy.calm, 0.999)/max(1, percentile(quiet.calm, 0.999)))

		if other == nil {
			continue
		}
		control, err := b.duringWrites(c, func() (pacedResult, error) { return sendPaced(other.port, list, false, busyRate, busyEach) })
		if err != nil {
			return err
		}
		b.Other.add(control)
	}

	runs := q.rounds
	if other != nil {
		runs *= 2
	}
	b.finish(runs)

	q.results[busyWorkload] = b
	if !q.json {
		b.print(os.Stdout)
	}
	return nil
}

// finish computes the results. runs is the number of measurements that had concurrent writes.
func (b *busyRun) finish(runs int) {
	b.Ratio = median(b.ratios)
	b.Calm = median(b.calm)
	b.ChangesPerSecond = float64(b.Changes) / (float64(runs) * busyEach.Seconds())

	for _, s := range []*latencyStats{&b.Quiet, &b.Busy, &b.Other} {
		s.P50 = percentile(s.all, 0.5)
		s.P99 = percentile(s.all, 0.99)
		s.P999 = percentile(s.all, 0.999)
		s.Max = percentile(s.all, 1)
		s.Late = percentile(s.late, 0.999)
		s.CalmShare = float64(len(s.calm)) / float64(max(1, len(s.all)))
		s.CalmP999 = percentile(s.calm, 0.999)
	}
}

// startControl starts an unpinned NSD as a control, if NSD is selected.
func (q *querySession) startControl(d *dataset) (*instance, error) {
	if !slices.Contains(q.servers, "nsd") {
		return nil, nil
	}
	unpinned := *q
	unpinned.pinned = false
	return unpinned.start("nsd", d)
}

// duringWrites calls measure while it commits changes on the second node and counts the checkpoints
// of the first.
func (b *busyRun) duringWrites(c *eidertest.Cluster, measure func() (pacedResult, error)) (pacedResult, error) {
	stop := make(chan struct{})
	done := make(chan error, 1)
	go func() { done <- b.change(c.Nodes[1], stop) }()
	checkpoints := countCheckpoints(c.Nodes[0], stop)
	p, err := measure()
	close(stop)
	b.Checkpoints += <-checkpoints
	return p, errors.Join(err, <-done)
}

func (s *latencyStats) add(p pacedResult) {
	s.Sent += p.sent
	s.Lost += p.lost
	s.Dropped += p.dropped
	s.all = append(s.all, p.latency...)
	s.late = append(s.late, p.late...)
	s.calm = append(s.calm, p.calm...)
}

// change adds records at a steady rate until stop is closed, and counts the results.
func (b *busyRun) change(n *eidertest.Node, stop chan struct{}) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: n.Socket, Net: "unix"})
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(busyEach + eidertest.Patience)); err != nil {
		return err
	}
	run := b.Changes
	wrote := make(chan error, 1)
	go func() {
		tick := time.NewTicker(time.Second / busyChanges)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-stop:
				wrote <- conn.CloseWrite()
				return
			case <-tick.C:
			}
			if _, err := fmt.Fprintf(conn, "ADD: c%d.busy%d.%s A 192.0.2.1\n", i, run, b.apex); err != nil {
				wrote <- err
				return
			}
		}
	}()
	in := bufio.NewScanner(conn)
	for in.Scan() {
		b.Changes++
		if !strings.HasPrefix(in.Text(), "OK") {
			b.Refused++
		}
	}
	return errors.Join(in.Err(), <-wrote)
}

// countCheckpoints counts a node's checkpoints until stop is closed.
func countCheckpoints(n *eidertest.Node, stop chan struct{}) chan int {
	out := make(chan int, 1)
	go func() {
		checkpoints := 0
		last := uint64(0)
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				out <- checkpoints
				return
			case <-tick.C:
				var st struct {
					Checkpointed uint64 `json:"checkpointed"`
				}
				if n.Get("/v1/status", &st) == nil && st.Checkpointed != last {
					if last != 0 {
						checkpoints++
					}
					last = st.Checkpointed
				}
			}
		}
	}()
	return out
}

func (b *busyRun) print(out io.Writer) {
	fmt.Fprintf(out,
		"\n  busy: mixed queries at one of three nodes, %d queries/s; %.0f changes/s committed at another (%d not OK), %d checkpoints.\n\n",
		busyRate, b.ChangesPerSecond, b.Refused, b.Checkpoints)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "\tsent\tlost\tat the client\tp50 us\tp99 us\tp99.9 us\tmax us\tsent late p99.9 us\tcalm %\tcalm p99.9 us\t")
	for _, row := range []struct {
		name string
		s    *latencyStats
	}{{"quiet", &b.Quiet}, {"busy", &b.Busy}, {"NSD next to busy nodes", &b.Other}} {
		if row.s.Sent == 0 {
			continue
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%.0f\t%.0f\t%.0f\t%.0f\t%.0f\t%.1f\t%.0f\t\n", row.name, row.s.Sent, row.s.Lost,
			row.s.Dropped, row.s.P50, row.s.P99, row.s.P999, row.s.Max, row.s.Late, 100*row.s.CalmShare, row.s.CalmP999)
	}
	_ = w.Flush()
	fmt.Fprintf(out, "  p99.9 busy/quiet: %.2f (median of %d rounds: %.2f); load %s\n", b.Ratio, b.Rounds, b.ratios, loadAverage())
	if b.Quiet.CalmShare > 0 {
		fmt.Fprintf(out, "  p99.9 busy/quiet of queries without a CPU stall: %.2f (median of: %.2f)\n", b.Calm, b.calm)
	} else {
		fmt.Fprintln(out, "  CPU stalls were not measured: this needs real-time thread priority")
	}
}

package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// quantiles summarizes durations, in milliseconds.
type quantiles struct {
	Min    float64 `json:"min_ms"`
	Median float64 `json:"median_ms"`
	P99    float64 `json:"p99_ms"`
	Max    float64 `json:"max_ms"`
	Count  int     `json:"count"`
}

func quantilesOf(d []time.Duration) quantiles {
	if len(d) == 0 {
		return quantiles{}
	}
	slices.Sort(d)
	at := func(p float64) float64 {
		return float64(d[min(len(d)-1, int(p*float64(len(d))))].Microseconds()) / 1000
	}
	return quantiles{at(0), at(0.5), at(0.99), at(1), len(d)}
}

func (q quantiles) String() string {
	switch q.Count {
	case 0:
		return "nothing measured"
	case 1:
		return fmt.Sprintf("%.1f ms", q.Median)
	}
	return fmt.Sprintf("min %.2f  median %.2f  p99 %.2f  max %.2f ms  (n=%d)", q.Min, q.Median, q.P99, q.Max, q.Count)
}

// rate is the throughput and latency of acknowledged changes.
type rate struct {
	PerSecond float64 `json:"changes_per_second"`
	Failed    int     `json:"not_ok"`
	quantiles
}

func (r rate) String() string {
	text := fmt.Sprintf("%.0f changes/s, %d not OK", r.PerSecond, r.Failed)
	if r.Count > 0 {
		text += ", " + r.quantiles.String()
	}
	return text
}

const (
	// commitConns is the maximum number of connections per node. The admin socket accepts 128,
	// including those that are closing.
	commitConns = 60
	// commitSample is the number of acknowledged changes that are verified on every node.
	commitSample = 100
)

// commitClients lists the numbers of concurrent clients.
var commitClients = []int{1, 16, 256, 2048}

// commits measures write throughput with one node and with three, for clients that wait for each
// response and for pipelined lines.
func commits(s *session) error {
	for _, nodes := range []int{1, 3} {
		c, err := s.startCluster(nodes, fmt.Sprintf("commits%d", nodes), nil)
		if err != nil {
			return err
		}
		if err := s.commitsAt(c); err != nil {
			c.StopAll()
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
		c.StopAll()
	}
	return nil
}

func (s *session) commitsAt(c *eidertest.Cluster) error {
	label := map[int]string{1: "1 node", 3: "3 nodes"}[len(c.Nodes)]
	counts := make([]int, len(commitClients))
	for i, clients := range commitClients {
		counts[i] = min(clients, s.scaled(clients))
	}
	each := max(time.Duration(float64(s.each)*min(s.scale, 1)), 100*time.Millisecond)
	for _, clients := range slices.Compact(counts) {
		r, err := commit(c, clients, each)
		for longer := 2 * each; err == nil && r.Count == 0 && longer < eidertest.Patience; longer *= 2 {
			r, err = commit(c, clients, longer) // a single commit took longer than the measurement
		}
		if err != nil {
			return fmt.Errorf("%d clients: %w", clients, err)
		}
		s.value(fmt.Sprintf("%s, %d clients", label, clients), r)
	}
	r, err := pipeline(c.Nodes[len(c.Nodes)-1], s.scaled(200_000), func(i int) string {
		return fmt.Sprintf("ADD: p%d.bench.test A 192.0.2.1", i)
	})
	if err != nil {
		return err
	}
	s.value(label+", lines without waiting", r)
	return nil
}

// commit runs clients, spread over the nodes, for the given duration.
func commit(c *eidertest.Cluster, clients int, each time.Duration) (rate, error) {
	conns := min(clients, commitConns*len(c.Nodes))
	list := make([]*adminConn, conns)
	for i := range list {
		conn, err := dialAdmin(c.Nodes[i%len(c.Nodes)])
		if err != nil {
			return rate{}, err
		}
		defer conn.conn.Close()
		list[i] = conn
	}

	var mu sync.Mutex
	var wg sync.WaitGroup
	var r rate
	var took []time.Duration
	var sample []string
	var errs []error

	end := time.Now().Add(each)
	for i, conn := range list {
		share := clients / conns
		if i < clients%conns {
			share++
		}
		wg.Go(func() {
			mine, acked, failed, err := conn.runClients(share, fmt.Sprintf("c%d-%d-%d", clients, each.Milliseconds(), i), end)
			mu.Lock()
			defer mu.Unlock()
			r.Failed += failed
			took = append(took, mine...)
			errs = append(errs, err)
			if acked != "" && len(sample) < commitSample {
				sample = append(sample, acked)
			}
		})
	}

	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return r, err
	}

	r.PerSecond = float64(len(took)) / each.Seconds()
	r.quantiles = quantilesOf(took)
	return r, waitServedByAll(c, sample)
}

// waitServedByAll waits until every node serves one A record for each name.
func waitServedByAll(c *eidertest.Cluster, names []string) error {
	for _, n := range c.Nodes {
		for _, name := range names {
			if err := eidertest.Until(name+" at node "+n.ID, func() bool { return len(n.Data(name, dns.TypeA)) == 1 }); err != nil {
				return err
			}
		}
	}
	return nil
}

// runClients simulates several clients on one connection: each response triggers the next line. It
// returns the latency of each OK before end, and the last acknowledged name.
func (c *adminConn) runClients(clients int, prefix string, end time.Time) (took []time.Duration, acked string, failed int, err error) {
	if err := c.conn.SetDeadline(end.Add(eidertest.Patience)); err != nil {
		return nil, "", 0, err
	}

	type line struct {
		name string
		sent time.Time
	}
	waiting := make([]line, 0, clients)
	sent := 0
	send := func() error {
		name := fmt.Sprintf("%s-%d.bench.test.", prefix, sent)
		sent++
		waiting = append(waiting, line{name, time.Now()})
		_, err := fmt.Fprintf(c.conn, "ADD: %s A 192.0.2.1\n", name)
		return err
	}

	for range clients {
		if err := send(); err != nil {
			return nil, "", 0, err
		}
	}

	for len(waiting) > 0 {
		answer, err := c.in.ReadString('\n')
		if err != nil {
			return nil, "", 0, err
		}

		first := waiting[0]
		now := time.Now()
		waiting = waiting[1:]
		switch {
		case !strings.HasPrefix(answer, "OK"):
			failed++
		case now.Before(end):
			took = append(took, now.Sub(first.sent))
			acked = first.name
		}

		if now.Before(end) {
			if err := send(); err != nil {
				return nil, "", 0, err
			}
		}
	}
	return took, acked, failed, nil
}

// changeAll is pipeline for lines that must all succeed.
func changeAll(n *eidertest.Node, count int, line func(int) string) error {
	r, err := pipeline(n, count, line)
	if err == nil && r.Failed > 0 {
		return fmt.Errorf("%d of %d lines failed", r.Failed, count)
	}
	return err
}

// pipeline sends lines to a node without waiting for responses. It reads and discards them
// concurrently, so that it needs constant memory.
func pipeline(n *eidertest.Node, count int, line func(int) string) (rate, error) {
	var r rate
	conn, err := net.DialTimeout("unix", n.Socket, 2*time.Second)
	if err != nil {
		return r, err
	}
	defer conn.Close()

	start := time.Now()
	wrote := make(chan error, 1)
	go func() {
		w := bufio.NewWriterSize(conn, 1<<16)
		for i := range count {
			if _, err := fmt.Fprintln(w, line(i)); err != nil {
				wrote <- err
				return
			}
		}
		wrote <- w.Flush()
	}()

	in := bufio.NewScanner(conn)
	done := 0
	for ; done < count; done++ {
		if done%1000 == 0 { // a call per line would distort the result
			if err := conn.SetDeadline(time.Now().Add(eidertest.Patience)); err != nil {
				return r, err
			}
		}
		if !in.Scan() {
			conn.Close() // stops the writer
			return r, fmt.Errorf("%d of %d lines were answered: %w", done, count, errors.Join(in.Err(), <-wrote))
		}
		if a := in.Text(); !strings.HasPrefix(a, "OK") && !strings.HasPrefix(a, "UNCHANGED") && !strings.HasPrefix(a, "NOT-FOUND") {
			r.Failed++
		}
	}

	r.PerSecond = float64(done) / time.Since(start).Seconds()
	return r, <-wrote
}

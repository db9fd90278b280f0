package eidertest

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/miekg/dns"
)

const (
	controlAddress = "127.0.10.1" // of the legitimate client
	controlUDP     = 100          // queries per second
	controlTCP     = 10           // queries per second, each on a new connection
	sampleEvery    = 100 * time.Millisecond
	countEvery     = 5 // samples between connection counts
	// idleFileSlack allows for descriptors that vary in normal operation: connections between nodes
	// and status requests.
	idleFileSlack = 8
)

// Overload is the result of an attack on the leader of a cluster.
type Overload struct {
	Seconds     float64
	Packets     int  // UDP packets sent by the attack
	Connections int  // TCP connections opened by the attack
	HalfOpen    Held // attack connections that the node had not closed
	AtNode      Held // connections of all clients, as reported by the node
	UDP, TCP    Answers
	TermBefore  uint64
	TermAfter   uint64
	Leader      string // the attacked node
	LeaderAfter string
	Nodes       []Resources
}

// Held summarizes the number of concurrently open connections.
type Held struct{ Median, Most int }

func summarizeConnections(samples []int) (h Held) {
	if len(samples) > 0 {
		slices.Sort(samples)
		h = Held{samples[len(samples)/2], samples[len(samples)-1]}
	}
	return h
}

// Answers counts the queries of the control client and the correct responses.
type Answers struct{ Asked, Right int }

// Share returns the fraction of queries that were answered correctly.
func (a Answers) Share() float64 { return float64(a.Right) / float64(max(1, a.Asked)) }

// Resources is the resource usage of one node before the attack, at its peak, and afterwards.
type Resources struct {
	ID                             string
	Memory, MemoryMost, MemoryIdle int // resident, MB
	Files, FilesMost, FilesIdle    int // open descriptors
}

// Overload attacks the leader for d from one prefix, with random UDP queries for names in zone and
// up to the given number of half-open TCP connections. A control client in another prefix queries
// the A record of name. Overload returns when the nodes are idle again. It requires Linux.
func (c *Cluster) Overload(zone, name string, connections int, d time.Duration) (*Overload, error) {
	var o Overload
	node, err := c.waitLeader(&o.Leader, &o.TermBefore)
	if err != nil {
		return nil, err
	}

	for _, n := range c.Nodes {
		r := Resources{ID: n.ID}
		if r.Memory, r.Files, err = n.resources(); err != nil {
			return nil, err
		}
		o.Nodes = append(o.Nodes, r)
	}

	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	start := time.Now()
	a := attack{node: node, zone: zone, fail: cancel}
	if err := a.start(ctx, connections); err != nil {
		return nil, err
	}

	tcp := make(chan Answers, 1)
	go func() { tcp <- node.controlTCP(ctx, name) }()
	isCorrect := func(m *dns.Msg) bool { return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 }
	probe, err := node.ProbeFrom(controlAddress, controlUDP, name, dns.TypeA, isCorrect)
	if err != nil {
		return nil, err
	}

	err = c.sample(ctx, start.Add(d), &a, &o)
	_ = probe.Stop() // losses are in the counters
	cancel(nil)
	o.UDP = Answers{probe.Sent, probe.Right}
	o.TCP = <-tcp
	o.Seconds = time.Since(start).Seconds()
	a.running.Wait()
	o.Packets = int(a.packets.Load())
	o.Connections = int(a.opened.Load())
	if err != nil {
		return &o, err
	}

	if _, err = c.waitLeader(&o.LeaderAfter, &o.TermAfter); err != nil {
		return &o, err
	}
	return &o, c.waitIdle(&o)
}

// waitLeader waits for a leader and stores its ID and term.
func (c *Cluster) waitLeader(id *string, term *uint64) (found *Node, err error) {
	err = Until("a leader", func() bool {
		for _, n := range c.Nodes {
			var s struct {
				Role string `json:"role"`
				Term uint64 `json:"term"`
			}
			if n.Get("/v1/status", &s) == nil && s.Role == "leader" {
				found = n
				*id = n.ID
				*term = s.Term
			}
		}
		return found != nil
	})
	return found, err
}

// sample records connection counts and the peak resource usage of each node until the deadline.
func (c *Cluster) sample(ctx context.Context, deadline time.Time, a *attack, o *Overload) error {
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	var halfOpen, node []int
	for i := 0; time.Now().Before(deadline); i++ {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}

		if i%countEvery == 0 {
			halfOpen = append(halfOpen, a.halfOpen())
			if n, err := a.node.Figure("eider_dns_tcp_connections"); err == nil { // an overloaded node may not respond
				node = append(node, int(n))
			}
		}

		for i, n := range c.Nodes {
			if memory, files, err := n.resources(); err == nil {
				o.Nodes[i].MemoryMost = max(o.Nodes[i].MemoryMost, memory)
				o.Nodes[i].FilesMost = max(o.Nodes[i].FilesMost, files)
			}
		}
	}

	o.HalfOpen = summarizeConnections(halfOpen)
	o.AtNode = summarizeConnections(node)
	return nil
}

// waitIdle waits until the descriptor count of each node is back to its initial value.
func (c *Cluster) waitIdle(o *Overload) error {
	err := Until("the connections of the attack are closed", func() bool {
		done := true
		for i, n := range c.Nodes {
			r := &o.Nodes[i]
			var err error
			if r.MemoryIdle, r.FilesIdle, err = n.resources(); err != nil || r.FilesIdle > r.Files+idleFileSlack {
				done = false
			}
		}
		return done
	})
	if err != nil {
		err = fmt.Errorf("%w: %+v", err, o.Nodes)
	}
	return err
}

// controlTCP sends each query on a new connection until ctx is canceled.
func (n *Node) controlTCP(ctx context.Context, name string) (a Answers) {
	client := dns.Client{
		Net:     "tcp",
		Timeout: probeTimeout,
		Dialer:  &net.Dialer{Timeout: probeTimeout, LocalAddr: &net.TCPAddr{IP: net.ParseIP(controlAddress)}},
	}
	tick := time.NewTicker(time.Second / controlTCP)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return a
		case <-tick.C:
		}
		m := new(dns.Msg)
		m.SetQuestion(dns.Fqdn(name), dns.TypeA)
		a.Asked++
		if r, _, err := client.Exchange(m, n.Query); err == nil && r.Rcode == dns.RcodeSuccess && len(r.Answer) == 1 {
			a.Right++
		}
	}
}

// resources returns the resident memory of the process in MB and the number of open descriptors.
func (n *Node) resources() (memory, files int, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	if err != nil {
		return 0, 0, fmt.Errorf("read resource usage of node %s: %w", n.ID, err)
	}
	for s := bufio.NewScanner(bytes.NewReader(b)); s.Scan(); {
		if fields := bytes.Fields(s.Bytes()); len(fields) == 3 && string(fields[0]) == "VmRSS:" {
			kb, _ := strconv.Atoi(string(fields[1]))
			memory = kb >> 10
		}
	}
	fds, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.Pid()))
	return memory, len(fds), err
}

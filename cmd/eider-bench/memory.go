package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Parameters of the memory benchmark.
const (
	memoryRate           = 100              // changes per second
	memoryTurns          = 20               // duration of those changes, in multiples of -each
	memoryPause          = 20 * time.Second // idle time between two samples
	memoryBurst          = 20_000           // pipelined changes; enough for two checkpoints and log compactions
	memorySampleInterval = 20 * time.Millisecond
)

// memorySample is a node's memory use at one moment, in MB. It counts anonymous memory only, since
// the kernel can reclaim mapped files.
type memorySample struct {
	Moment    string `json:"moment"`
	Anonymous int    `json:"anonymous_mb"`
	Peak      int    `json:"peak_mb"`    // since the previous sample
	Huge      int    `json:"huge_mb"`    // anonymous memory in huge pages
	Goal      int    `json:"goal_mb"`    // heap size that triggers the next GC
	Objects   int    `json:"objects_mb"` // includes uncollected garbage
	InUse     int    `json:"in_use_mb"`  // spans that contain objects
	Idle      int    `json:"idle_mb"`    // empty spans not yet returned to the kernel
	Other     int    `json:"other_mb"`   // stacks and runtime metadata
}

// memoryRun samples the memory of one node.
type memoryRun struct {
	*session
	node *eidertest.Node
	peak memoryPeak

	List []memorySample `json:"moments"`
}

// memoryBench measures the memory of a node with a million names in several phases.
func memoryBench(s *session) error {
	q := &querySession{session: s}
	d, err := q.dataset("1m")
	if err != nil {
		return fmt.Errorf("generate the zone: %w", err)
	}

	dir := filepath.Join(s.dir, "memory")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	c, err := eidertest.New(s.eider, dir, 1, map[string]any{"timeouts": map[string]any{"propose": "1m"}})
	if err != nil {
		return err
	}
	defer c.StopAll()

	m := &memoryRun{session: s, node: c.Nodes[0]}
	defer m.peak.watch(memorySampleInterval, func() []int { return []int{m.node.Pid()} })()

	if err := m.run(c, q, d); err != nil {
		return fmt.Errorf("%w\n%s", err, tail(m.node.Log()))
	}
	s.results["memory"] = m
	if !s.json {
		m.print(os.Stdout)
	}
	return nil
}

func (m *memoryRun) run(c *eidertest.Cluster, q *querySession, d *dataset) error {
	scale := min(1, m.scale)
	pause := time.Duration(scale * float64(memoryPause))
	changing := time.Duration(scale * float64(memoryTurns*m.each))

	if err := m.node.Start(); err != nil {
		return err
	}
	if err := waitAll(c); err != nil {
		return err
	}
	if err := m.sample("empty"); err != nil {
		return err
	}

	if err := d.loadInto(c); err != nil {
		return err
	}
	if err := m.sample("zone loaded"); err != nil {
		return err
	}
	if err := m.sampleAfter(pause); err != nil {
		return err
	}

	if err := m.restart(c, d); err != nil {
		return err
	}
	if err := m.sampleAfter(pause); err != nil {
		return err
	}

	if err := m.sendQueries(q, d, portOf(m.node.Query)); err != nil {
		return err
	}
	if err := m.changes(d, changing); err != nil {
		return err
	}

	if err := m.sendBurst(c, d); err != nil {
		return err
	}
	return m.sampleAfter(pause)
}

// sampleAfter records the node's memory use after a pause.
func (m *memoryRun) sampleAfter(pause time.Duration) error {
	time.Sleep(pause)
	return m.sample(fmt.Sprintf("%v later", pause))
}

// restart restarts the node, reports the duration of its start, and takes a sample.
func (m *memoryRun) restart(c *eidertest.Cluster, d *dataset) error {
	if _, err := m.node.Stop(); err != nil {
		return err
	}
	m.peak.take() // discard the old process's peak

	begin := time.Now()
	logged := len(m.node.Log())
	if err := m.node.Start(); err != nil {
		return err
	}

	first, err := firstAnswer(portOf(m.node.Query), d, begin)
	if err != nil {
		return err
	}
	inMemory, err := allInMemory(m.node, begin, logged)
	if err != nil {
		return err
	}
	m.note("restart", "first answer %v, all in memory %v", first.Round(time.Millisecond), inMemory.Round(time.Millisecond))

	if err := eidertest.Until("eider is leader", func() bool { return leader(c) == 0 }); err != nil {
		return err
	}
	return m.sample("restarted")
}

// sendBurst sends many changes at once, and takes a sample when they are checkpointed.
func (m *memoryRun) sendBurst(c *eidertest.Cluster, d *dataset) error {
	count := m.scaled(memoryBurst)
	random := rand.New(rand.NewPCG(21, 22))
	if err := changeAll(m.node, count, func(i int) string { return memoryLine(random, "burst", i, d) }); err != nil {
		return err
	}

	if err := allCheckpointed(c); err != nil {
		return err
	}
	return m.sample(fmt.Sprintf("%d changes at once, checkpointed, log compacted", count))
}

// sendQueries sends the mixed workload with dnsperf, or at a steady rate if dnsperf is missing.
func (m *memoryRun) sendQueries(q *querySession, d *dataset, port int) error {
	list := generateQueries(d.count, mixed, d.query)
	if _, err := exec.LookPath("dnsperf"); err != nil {
		if _, err := sendPaced(port, list, false, pacedRate, m.each); err != nil {
			return err
		}
		return m.sample(fmt.Sprintf("after %v of %d queries/s", m.each, pacedRate))
	}
	w := &workload{name: "memory", data: d.name, mix: mixed, transport: "udp"}
	file := filepath.Join(m.dir, "memory.questions")
	if err := writeQueries(file, list); err != nil {
		return err
	}
	got, err := q.load(w, port, file, 2*m.each)
	if err != nil {
		return err
	}
	return m.sample(fmt.Sprintf("%d queries answered", got.completed))
}

// memoryLine returns a line that adds a record below a random host of the zone.
func memoryLine(r *rand.Rand, prefix string, i int, d *dataset) string {
	return fmt.Sprintf("ADD: %s%d.%s A 192.0.2.1", prefix, i, d.query(r, positive).name)
}

// changes makes sequential changes at a steady rate, spread over the zone.
func (m *memoryRun) changes(d *dataset, duration time.Duration) error {
	c, err := dialAdmin(m.node)
	if err != nil {
		return err
	}
	defer c.conn.Close()
	r := rand.New(rand.NewPCG(19, 20))
	tick := time.NewTicker(time.Second / memoryRate)
	defer tick.Stop()
	done := 0
	for end := time.Now().Add(duration); time.Now().Before(end); done++ {
		<-tick.C
		if err := c.change(memoryLine(r, "c", done, d)); err != nil {
			return err
		}
	}
	return m.sample(fmt.Sprintf("%d changes in %v", done, duration))
}

// sample records the node's current memory use.
func (m *memoryRun) sample(moment string) error {
	h := memorySample{Moment: moment}
	kb, err := rollup(m.node.Pid())
	if err != nil {
		return err
	}

	h.Anonymous = kb["Anonymous:"] >> 10
	h.Huge = kb["AnonHugePages:"] >> 10
	h.Peak = max(m.peak.take(), h.Anonymous)

	heap, err := m.node.Fetch("/debug/pprof/heap?debug=1", eidertest.Patience)
	if err != nil {
		return err
	}
	v := parseMemStats(bytes.NewReader(heap))
	const mb = 1 << 20
	h.Goal = v["NextGC"] / mb
	h.Objects = v["HeapAlloc"] / mb
	h.InUse = v["HeapInuse"] / mb
	h.Idle = (v["HeapIdle"] - v["HeapReleased"]) / mb
	h.Other = (v["Sys"] - v["HeapSys"]) / mb
	m.List = append(m.List, h)

	if m.profiles == "" {
		return nil
	}
	if err := os.MkdirAll(m.profiles, 0o755); err != nil {
		return err
	}
	return fetch(m.node, "/debug/pprof/heap", filepath.Join(m.profiles, fmt.Sprintf("memory-%d.pprof", len(m.List))))
}

// parseMemStats parses the runtime statistics at the end of a text heap profile.
func parseMemStats(from io.Reader) map[string]int {
	out := map[string]int{}
	for s := bufio.NewScanner(from); s.Scan(); {
		// # HeapInuse = 123, and # Stack = 123 / 456
		if f := strings.Fields(s.Text()); len(f) >= 4 && f[0] == "#" && f[2] == "=" {
			if n, err := strconv.Atoi(f[3]); err == nil {
				out[f[1]] = n
			}
		}
	}
	return out
}

func (m *memoryRun) print(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "MB:\tanonymous\tpeak\tin huge pages\theap objects\tspans in use\theap goal\tidle spans\tnon-heap\t")
	for _, h := range m.List {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t\n",
			h.Moment, h.Anonymous, h.Peak, h.Huge, h.Objects, h.InUse, h.Goal, h.Idle, h.Other)
	}
	_ = w.Flush()
}

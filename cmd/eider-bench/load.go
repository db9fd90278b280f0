package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const (
	// loadedHosts is the number of hosts in the zone, with 2.15 records each.
	loadedHosts = 10_000_000
	// loadWait limits the wait for the checkpoint on a busy host.
	loadWait = time.Hour
	// loadSampleInterval is the interval between memory samples.
	loadSampleInterval = 200 * time.Millisecond
)

// loadBench loads a large zone into one node and restarts it, then loads it into three nodes.
func loadBench(s *session) error {
	z := bigZone{"bench.test.", s.scaled(loadedHosts)}
	file := filepath.Join(s.dir, "load.zone")
	if err := z.write(file); err != nil {
		return err
	}
	defer os.Remove(file)
	for _, nodes := range []int{1, 3} {
		if err := s.loadInto(nodes, z, file); err != nil {
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
	}
	return nil
}

func (s *session) loadInto(nodes int, z bigZone, file string) error {
	name := fmt.Sprintf("load%d", nodes)
	c, err := s.startCluster(nodes, name, nil)
	if err != nil {
		return err
	}
	defer os.RemoveAll(filepath.Join(s.dir, name))
	defer c.StopAll()

	var pids []int
	for _, n := range c.Nodes {
		pids = append(pids, n.Pid())
	}

	var peak memoryPeak
	var client time.Duration
	stop := peak.watch(loadSampleInterval, func() []int { return pids })
	cpu, took, err := cpuDuring(pids, func() (err error) {
		_, client, err = runCommand(exec.Command(s.eider, "zone", "load", "-q", "-c", c.Config, "-n", "0", "bench.test="+file))
		return err
	})
	stop()
	if err != nil {
		return err
	}

	records := 2.15 * float64(z.hosts)
	each := func(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1000 / records }
	s.note(fmt.Sprintf("%d node(s), %d hosts", nodes, z.hosts),
		"%.1f s; CPU time per record: nodes %.2f us, command %.2f us; peak %d MB per node",
		took.Seconds(), each(cpu), each(client), peak.take())

	if nodes > 1 {
		return nil
	}
	for end := time.Now().Add(loadWait); allCheckpointed(c) != nil; {
		if time.Now().After(end) {
			return fmt.Errorf("not on disk after %v", loadWait)
		}
	}
	return s.restartAfterLoad(c, z)
}

// restartAfterLoad restarts the node and reports the time to its first response.
func (s *session) restartAfterLoad(c *eidertest.Cluster, z bigZone) error {
	n := c.Nodes[0]
	if _, err := n.Stop(); err != nil {
		return err
	}
	port := portOf(n.Query)
	begin := time.Now()
	if err := n.Start(); err != nil {
		return err
	}
	first, err := firstAnswer(port, &dataset{known: z.query(rand.New(rand.NewPCG(3, 4)), positive)}, begin)
	if err == nil {
		s.value("restart, first answer", quantilesOf([]time.Duration{first}))
	}
	return err
}

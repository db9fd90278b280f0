package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const (
	// millionRecordHosts is the number of hosts of a bigZone with a million records.
	millionRecordHosts = 465_000
	// pipelinedLines is the number of input lines in a round.
	pipelinedLines = 200_000
	// delayedWorkTime is the time within which a node starts the work that follows a load: the scan for
	// findings and the return of memory.
	delayedWorkTime = 15 * time.Second
)

var inputWorkloads = []string{"million", "lines"}

// inputBench measures the CPU time that one node needs for new records, compared with -base.
func inputBench(s *session) error {
	wanted, err := parseSelection(s.workloads, inputWorkloads, "workload")
	if err != nil {
		return err
	}

	if slices.Contains(wanted, "million") {
		if err := s.compareLoads(); err != nil {
			return err
		}
	}
	if slices.Contains(wanted, "lines") {
		return s.compareLines()
	}
	return nil
}

// eiderNames returns the labels of the binaries to measure.
func (s *session) eiderNames() []string {
	if s.base == "" {
		return []string{"eider"}
	}
	return []string{"eider", baseName}
}

// startSingle starts one node of the binary with that label. stop also removes its files.
func (s *session) startSingle(label, purpose string) (c *eidertest.Cluster, stop func(), err error) {
	own := *s
	if label == baseName {
		if own.eider, err = filepath.Abs(s.base); err != nil {
			return nil, nil, err
		}
	}

	c, err = own.startCluster(1, purpose+"-"+label, nil)
	if err != nil {
		return nil, nil, err
	}

	stop = func() {
		c.StopAll()
		_ = os.RemoveAll(c.Dir) // it only takes space
	}
	return c, stop, nil
}

// noteCosts reports the median of each binary's rounds, and the ratio of the first binary to it.
func (s *session) noteCosts(what, unit string, costs map[string][]float64) {
	for _, name := range s.eiderNames() {
		ratios := quotients(costs["eider"], costs[name])
		s.note(what+", "+name, "%.2f %s; eider/it %.2f (%.2f..%.2f)",
			median(costs[name]), unit, median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
}

// inTurn returns the labels of the binaries in the order of a round.
func (s *session) inTurn(round int) []string {
	names := s.eiderNames()
	if round%2 == 1 {
		slices.Reverse(names)
	}
	return names
}

func (s *session) compareLoads() error {
	zone := bigZone{"bench.test.", s.scaled(millionRecordHosts)}
	file := filepath.Join(s.dir, "million.zone")
	if err := zone.write(file); err != nil {
		return err
	}
	defer os.Remove(file)

	seconds := map[string][]float64{}
	for round := range max(1, s.rounds) {
		for _, name := range s.inTurn(round) {
			cpu, err := s.loadUntilIdle(name, file)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			seconds[name] = append(seconds[name], cpu.Seconds())
		}
	}

	s.noteCosts(fmt.Sprintf("%d hosts until idle", zone.hosts), "s of CPU time", seconds)
	return nil
}

// loadUntilIdle returns the CPU time of a new node from the start of a load until it is idle again.
func (s *session) loadUntilIdle(name, file string) (time.Duration, error) {
	c, stop, err := s.startSingle(name, "million")
	if err != nil {
		return 0, err
	}
	defer stop()

	node := c.Nodes[0]
	defer s.profileContinuously(node, "million-"+name)()

	cpu, _, err := cpuDuring(node.Pid(), func() error {
		if _, err := runCommand(c.Bin, "zone", "load", "-q", "-c", c.Config, "-n", "0", "bench.test="+file); err != nil {
			return err
		}

		time.Sleep(delayedWorkTime)
		if err := waitCheckpoint(node); err != nil {
			return err
		}

		_, err := timeUntilIdle(node.Pid())
		return err
	})
	return cpu, err
}

// compareLines measures pipelined lines on one connection.
func (s *session) compareLines() error {
	micros := map[string][]float64{}
	for round := range max(1, s.rounds) {
		perLine, err := s.measureLines(round)
		if err != nil {
			return err
		}

		for name, cpu := range perLine {
			micros[name] = append(micros[name], float64(cpu)/float64(time.Microsecond))
		}
	}

	s.noteCosts("pipelined lines", "us of CPU time per line", micros)
	return nil
}

// measureLines sends the same lines to a new node of each binary, and returns its CPU time per line
// until they are in its checkpoint. The nodes take turns, because the speed of a virtual machine changes
// within seconds. Single turns are not comparable, since only some include a garbage collection.
func (s *session) measureLines(round int) (perLine map[string]time.Duration, err error) {
	const turns = 10

	nodes := map[string]*eidertest.Node{}
	before := map[string]time.Duration{}
	for _, name := range s.inTurn(round) {
		c, stop, err := s.startSingle(name, "lines")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		defer stop()

		nodes[name] = c.Nodes[0]
		defer s.profileContinuously(nodes[name], fmt.Sprintf("lines-%s-%d", name, round))()
	}

	for name, node := range nodes {
		if before[name], err = cpuTime([]int{node.Pid()}); err != nil {
			return nil, err
		}
	}

	count := s.scaled(pipelinedLines / turns)
	for turn := range turns {
		for _, name := range s.inTurn(round + turn) {
			if err := addNames(nodes[name], turn*count, count); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}

	perLine = map[string]time.Duration{}
	for _, name := range s.inTurn(round) {
		if err := waitCheckpoint(nodes[name]); err != nil {
			return nil, err
		}

		after, err := cpuTime([]int{nodes[name].Pid()})
		if err != nil {
			return nil, err
		}
		perLine[name] = (after - before[name]) / time.Duration(turns*count)
	}
	return perLine, nil
}

// addNames pipelines lines that add the names with the numbers from first on.
func addNames(node *eidertest.Node, first, count int) error {
	r, err := pipeline(node, count, func(i int) string { return fmt.Sprintf("ADD: p%d.bench.test A 192.0.2.1", first+i) })
	if err == nil && r.Failed > 0 {
		return fmt.Errorf("%d of %d lines failed", r.Failed, count)
	}
	return err
}

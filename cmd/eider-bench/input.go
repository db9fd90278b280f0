package main

import (
	"fmt"
	"os"
	"path/filepath"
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

var inputWorkloads = []string{"million", "lines", "replace", "replace-one"}

// inputBench measures the CPU time that one node needs for new records, compared with -base.
func inputBench(s *session) error {
	wanted, err := parseSelection(s.workloads, inputWorkloads, "workload")
	if err != nil {
		return err
	}

	for _, workload := range wanted {
		switch workload {
		case "million":
			err = s.compareLoads()
		case "lines":
			err = s.compare(s.eiderNames(), (*round).measureLines)
		case "replace":
			err = s.compareReplacements(workload, s.scaled(replacedRecords))
		case "replace-one":
			err = s.compareReplacements(workload, 1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startSingle starts one node of the binary with that label. stop also removes its files.
func (s *session) startSingle(label, purpose string) (c *eidertest.Cluster, stop func(), err error) {
	c, err = s.withBinary(label).startCluster(1, purpose+"-"+label, nil)
	if err != nil {
		return nil, nil, err
	}

	stop = func() {
		c.StopAll()
		_ = os.RemoveAll(c.Dir) // it only takes space
	}
	return c, stop, nil
}

func (s *session) compareLoads() error {
	zone := bigZone{"bench.test.", s.scaled(millionRecordHosts)}
	file := filepath.Join(s.dir, "million.zone")
	if err := zone.write(file); err != nil {
		return err
	}
	defer os.Remove(file)

	return s.compareJobs("million", s.eiderNames(), func(r *round, server string) (job, error) {
		c, stop, err := r.startSingle(server, "million")
		if err != nil {
			return nil, err
		}
		r.atEnd(stop)

		return func() (cost, error) { return r.loadUntilIdle(c, server, file) }, nil
	})
}

// loadUntilIdle returns the cost of a node from the start of a load until it is idle again.
func (r *round) loadUntilIdle(c *eidertest.Cluster, server, file string) (cost, error) {
	node := c.Nodes[0]
	before, err := cpuTime([]int{node.Pid()})
	if err != nil {
		return cost{}, err
	}
	defer r.profileContinuously(node, "million-"+server)()

	begin := time.Now()
	if err := runLong(c, "", "zone", "load", "-q", "-n", "0", "bench.test="+file); err != nil {
		return cost{}, err
	}
	elapsed := time.Since(begin)

	time.Sleep(delayedWorkTime)
	total, err := costUntilStored(node)
	total.cpu -= before
	total.elapsed = elapsed
	return total, err
}

// measureLines pipelines the same lines to a node of each binary, and records its CPU time until they
// are in its checkpoint. Single turns are not comparable, since only some include a garbage collection.
func (r *round) measureLines() error {
	const turns = 10

	var nodes []*eidertest.Node
	var pids [][]int
	for _, server := range r.order {
		c, stop, err := r.startSingle(server, "lines")
		if err != nil {
			return fmt.Errorf("%s: %w", server, err)
		}
		r.atEnd(stop)
		r.atEnd(r.profileContinuously(c.Nodes[0], fmt.Sprintf("lines-%s-%d", server, r.number)))

		nodes = append(nodes, c.Nodes[0])
		pids = append(pids, []int{c.Nodes[0].Pid()})
	}

	count := r.scaled(pipelinedLines / turns)
	used, err := cpuOfServers(pids, func() error { return addNamesInTurns(nodes, turns, count) })
	if err != nil {
		return err
	}

	for i, server := range r.order {
		r.record(server, "lines", "CPU us per line", microsPer(used[i], turns*count))
	}
	return nil
}

// addNamesInTurns adds count names to each node in each turn, and waits for the checkpoints.
func addNamesInTurns(nodes []*eidertest.Node, turns, count int) error {
	for turn := range turns {
		for _, node := range nodes {
			if err := addNames(node, turn*count, count); err != nil {
				return err
			}
		}
	}

	for _, node := range nodes {
		if err := waitCheckpoint(node); err != nil {
			return err
		}
	}
	return nil
}

// addNames pipelines lines that add the names with the numbers from first on.
func addNames(node *eidertest.Node, first, count int) error {
	return changeAll(node, count, func(i int) string { return fmt.Sprintf("ADD: p%d.bench.test A 192.0.2.1", first+i) })
}

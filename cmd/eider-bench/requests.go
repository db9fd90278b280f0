package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// requestWorkload measures requests whose cost depends on a number of items.
type requestWorkload struct {
	name    string
	count   int // the larger number of items; the other one is a tenth
	measure func(*requestRun) error
}

var requestWorkloads = []requestWorkload{
	{"zones", 4000, (*requestRun).measureZones},
	{"pools", 5000, (*requestRun).measurePools},
	{"aliases", 10_000, (*requestRun).measureAliases},
	{"delegations", 800, (*requestRun).measureDelegations},
}

func requestWorkloadNames() (names []string) {
	for _, w := range requestWorkloads {
		names = append(names, w.name)
	}
	return names
}

// requestsBench measures the CPU time of requests with N and 10 N items. TestCostsGrowLinearly counts their
// allocations, which do not show a loop that allocates nothing.
func requestsBench(s *session) error {
	wanted, err := parseSelection(s.workloads, requestWorkloadNames(), "workload")
	if err != nil {
		return err
	}

	for _, w := range requestWorkloads {
		if !slices.Contains(wanted, w.name) {
			continue
		}
		for _, binary := range s.eiderNames() {
			for _, count := range []int{s.scaled(w.count / 10), s.scaled(w.count)} {
				if err := s.measureRequests(w, binary, count); err != nil {
					return fmt.Errorf("%s, %d %s: %w", binary, count, w.name, err)
				}
			}
		}
	}
	return nil
}

// requestRun is a workload on a new node.
type requestRun struct {
	session *session
	cluster *eidertest.Cluster
	node    *eidertest.Node
	label   string
	count   int
}

func (s *session) measureRequests(w requestWorkload, binary string, count int) error {
	c, stop, err := s.startSingle(binary, "requests")
	if err != nil {
		return err
	}
	defer stop()

	label := fmt.Sprintf("%s, %d %s", binary, count, w.name)
	return w.measure(&requestRun{session: s, cluster: c, node: c.Nodes[0], label: label, count: count})
}

// eider runs a command in the directory of the cluster, without a time limit.
func (r *requestRun) eider(line string) error {
	cmd := exec.Command(r.cluster.Bin, append(strings.Fields(line), "--socket", r.node.Socket)...)
	cmd.Dir = r.cluster.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", line, err, tail(string(out)))
	}
	return nil
}

// measure waits until the node is idle, and reports its mean CPU time for a request.
func (r *requestRun) measure(what string, repetitions int, request func() error) error {
	if _, err := costUntilIdle(r.node.Pid()); err != nil {
		return err
	}

	cpu, _, err := cpuDuring(r.node.Pid(), func() error {
		for range repetitions {
			if err := request(); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	r.session.note(r.label+", "+what, "%.1f ms of CPU time", 1000*cpu.Seconds()/float64(repetitions))
	return nil
}

// measureCommand measures the dry run of a command, and then the command.
func (r *requestRun) measureCommand(command, args string) error {
	for _, variant := range []string{command + " --dry-run", command + " --yes"} {
		if err := r.measure(variant, 1, func() error { return r.eider(variant + " " + args) }); err != nil {
			return err
		}
	}
	return nil
}

func (r *requestRun) measureGet(path string, repetitions int) error {
	return r.measure("GET "+path, repetitions, func() error {
		_, err := r.node.Fetch(path, eidertest.Patience)
		return err
	})
}

// writeZones writes the directory "zones", in which each zone has a host with this address.
func (r *requestRun) writeZones(address string) error {
	dir := filepath.Join(r.cluster.Dir, "zones")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	text := []byte(zoneStart(1) + "www A " + address + "\n")
	for i := range r.count {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("z%d.test.zone", i)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// loadItems loads the zone many.test, and waits for its generated addresses. format yields the lines
// of an item from its number.
func (r *requestRun) loadItems(format string) error {
	text := []byte(zoneStart(1))
	for i := range r.count {
		text = fmt.Appendf(text, format, i)
	}
	if err := os.WriteFile(filepath.Join(r.cluster.Dir, "many.test.zone"), text, 0o644); err != nil {
		return err
	}

	if err := r.eider("zone load many.test.zone"); err != nil {
		return err
	}
	return waitUnchanged(r.node, 6*time.Second)
}

// sinceNow returns the arguments of `eider undo` for all later changes.
func sinceNow() string {
	start := time.Now().Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(start))
	return "--timeout 10m --since " + start.UTC().Format(time.RFC3339)
}

func (r *requestRun) measureZones() error {
	if err := r.writeZones("192.0.2.2"); err != nil {
		return err
	}
	for _, line := range []string{"zone load zones", "backup saved"} {
		if err := r.eider(line); err != nil {
			return err
		}
	}
	if err := r.writeZones("192.0.2.3"); err != nil {
		return err
	}

	if err := r.measureCommand("zone sync", "zones"); err != nil {
		return err
	}
	since := sinceNow()
	if err := r.measureCommand("record replace", "--timeout 10m 192.0.2.3 192.0.2.4"); err != nil {
		return err
	}
	if err := r.measureCommand("undo", since); err != nil {
		return err
	}
	return r.measureCommand("restore", "saved")
}

func (r *requestRun) measurePools() error {
	if err := r.loadItems("p%d POOL 192.0.2.10 192.0.2.11\n"); err != nil {
		return err
	}

	const path = "/eider/v1/zones/many.test/pools?brief=1"
	if _, err := r.node.Fetch(path, eidertest.Patience); err != nil && r.cluster.Bin != r.session.eider {
		r.session.note(r.label, "skipped: %v", err) // the base may lack the parameter
		return nil
	}
	return r.measureGet(path, 10)
}

func (r *requestRun) measureAliases() error {
	const (
		changes        = 40
		changeInterval = 250 * time.Millisecond
	)
	if err := r.loadItems("a%[1]d ALIAS t%[1]d\nt%[1]d A 192.0.2.7\n"); err != nil {
		return err
	}
	if err := r.measureGet("/v1/status", 100); err != nil {
		return err
	}

	defer r.session.profileContinuously(r.node, fmt.Sprintf("aliases-%d", r.count))()
	cpu, elapsed, err := cpuDuring(r.node.Pid(), func() error {
		for i := range changes {
			if err := addNames(r.node, i, 1); err != nil {
				return err
			}
			time.Sleep(changeInterval)
		}
		return nil
	})
	if err != nil {
		return err
	}

	r.session.note(r.label+", unrelated changes", "%.2f %% of a core", 100*cpu.Seconds()/elapsed.Seconds())
	return nil
}

func (r *requestRun) measureDelegations() error {
	admin, err := dialAdmin(r.node)
	if err != nil {
		return err
	}
	defer admin.conn.Close()

	since := sinceNow()
	for i := range r.count { // one at a time, since pipelined lines may share a change
		if err := admin.pipeline([]string{fmt.Sprintf("ADD: c%d.bench.test NS ns.example.", i)}); err != nil {
			return err
		}
	}
	return r.measureCommand("undo", since)
}

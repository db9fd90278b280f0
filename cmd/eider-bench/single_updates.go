package main

import (
	"errors"
	"fmt"
	"time"
)

// updatePace is the interval between UPDATEs, at which each is committed separately.
const updatePace = 20 * time.Millisecond

// compareSingleUpdates runs the workloads "paced" and "first" of idleBench.
func (s *session) compareSingleUpdates(paced, first bool) error {
	if !paced && !first {
		return nil
	}

	names := []string{"eider"}
	if s.base != "" {
		names = append(names, baseName)
	}
	clusterCount := len(names)
	if program, debian := missingProgram("knot"); program != "" {
		s.note("knot", "skipped: %s is not installed (Debian: %s)", program, debian)
	} else if paced {
		names = append(names, "knot")
	}

	own := *s // the benchmark "updates" uses the same names for its directories
	own.dir += "/single"
	var targets []*updateTarget
	defer func() {
		for _, t := range targets {
			t.stop()
		}
	}()
	for _, name := range names {
		t, err := own.startUpdates(name)
		if t != nil {
			targets = append(targets, t)
		}
		if err != nil {
			return err
		}
	}

	for _, t := range targets[clusterCount:] {
		costs, _, err := s.observeIdle(t.pids()...)
		if err != nil {
			return err
		}
		s.value("idle, "+t.name, costs[0])
	}

	if paced {
		if err := s.comparePaced(targets); err != nil || !first {
			return err
		}
	}
	return s.compareFirstChanges(targets[:clusterCount])
}

// comparePaced compares the CPU time of the first target with that of the others, in alternating rounds.
func (s *session) comparePaced(targets []*updateTarget) error {
	micros := make([][]float64, len(targets))
	for range max(1, s.rounds) {
		for i, t := range targets {
			cpu, err := t.pacedCost(max(1, int(s.each/updatePace)))
			if err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
			micros[i] = append(micros[i], float64(cpu.Microseconds()))
		}
	}
	for i, t := range targets {
		ratio := median(quotients(micros[0], micros[i]))
		s.note("paced, "+t.name, "%.0f us of CPU time per UPDATE; eider/it %.2f", median(micros[i]), ratio)
	}
	return nil
}

// dialPrimary connects to the leader or the only server, and returns its process ID.
func (t *updateTarget) dialPrimary() (c dnsConn, pid int, err error) {
	at := 0
	if t.leader != nil {
		at = t.leader()
	}
	if at < 0 {
		return c, 0, errors.New("there is no leader")
	}
	c, err = dialDNS("tcp", t.ports[at])
	return c, t.pids()[at], err
}

// pacedCost returns the CPU time of the leader for each of count UPDATEs.
func (t *updateTarget) pacedCost(count int) (time.Duration, error) {
	c, pid, err := t.dialPrimary()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	tick := time.Tick(updatePace)
	cpu, _, err := cpuDuring(pid, func() error {
		for range count {
			if err := t.update(c, 1); err != nil {
				return err
			}
			<-tick
		}
		return nil
	})
	return cpu / time.Duration(count), err
}

// compareFirstChanges measures the time from the first UPDATE after a pause until all nodes serve it.
func (s *session) compareFirstChanges(targets []*updateTarget) error {
	delays := make([][]time.Duration, len(targets))
	for round := range max(1, s.rounds) {
		s.settle()
		for turn := range targets {
			i := (round + turn) % len(targets)
			start := time.Now()
			if _, err := targets[i].waitCaughtUp(); err != nil {
				return fmt.Errorf("%s: %w", targets[i].name, err)
			}
			delays[i] = append(delays[i], time.Since(start))
		}
	}
	for i, t := range targets {
		s.note("first change, "+t.name, "%s", formatQuantiles(delays[i]))
	}
	return nil
}

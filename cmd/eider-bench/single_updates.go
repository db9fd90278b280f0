package main

import (
	"fmt"
	"time"
)

// updatePace is the interval between UPDATEs, at which each is committed separately.
const updatePace = 20 * time.Millisecond

// measurePaced records the CPU time that a leader or a single server needs for separate UPDATEs.
func (r *round) measurePaced() error {
	targets, err := r.startUpdateTargets()
	if err != nil {
		return err
	}

	for range r.turns(turnTime) {
		for _, t := range targets {
			cpu, err := t.pacedCost(int(turnTime / updatePace))
			if err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
			r.record(t.name, "paced", cpuPerChange, microsPer(cpu, 1))
		}
	}
	return nil
}

// dialPrimary connects to the leader or the only server, and returns its process ID.
func (t *updateTarget) dialPrimary() (c dnsConn, pid int, err error) {
	at, err := t.primary()
	if err != nil {
		return c, 0, err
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
	cpu, _, err := cpuDuring([]int{pid}, func() error {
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

// measureFirstChange records the time from the first UPDATE after a pause until all nodes serve it.
func (r *round) measureFirstChange() error {
	targets, err := r.startUpdateTargets()
	if err != nil {
		return err
	}

	r.settle()
	for _, t := range targets {
		start := time.Now()
		if _, err := t.waitCaughtUp(); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		r.record(t.name, "first", "elapsed ms", 1000*time.Since(start).Seconds())
	}
	return nil
}

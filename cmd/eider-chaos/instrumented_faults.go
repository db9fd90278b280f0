package main

import (
	"fmt"
	"time"
)

// This file contains the faults that need an instrumented node, and snapshot faults.

const (
	// pointWait limits the wait for a crash point. A store is checkpointed every two seconds.
	pointWait = 8 * time.Second
	// installWait limits the wait for an empty node to receive a snapshot.
	installWait = 20 * time.Second
	// failoverTimeout is the time within which a leader with a stalled disk must be replaced.
	failoverTimeout = 3 * time.Second
	// busyHostSlack is added to it because nodes, clients and probes share a few cores.
	busyHostSlack = 2 * time.Second
	// clockJump is the size of a clock jump in seconds.
	clockJump = 3600
)

func (f *injection) randomInstrumented() *node {
	list := f.s.instrumentedNodes()
	return list[f.rnd.IntN(len(list))]
}

func (s *session) instrumentedNodes() (out []*node) {
	for _, n := range s.nodes {
		if n.controlFile != "" {
			out = append(out, n)
		}
	}
	return out
}

func (f *injection) setFaults(n *node, lines ...string) { f.check(n.setFaults(lines...)) }

// holdAndClear waits for the length of the fault, then clears the faults of all instrumented nodes.
func (f *injection) holdAndClear() {
	f.hold()
	for _, n := range f.s.instrumentedNodes() {
		f.setFaults(n)
	}
}

// killAtPoint crashes a running node at a random point.
func killAtPoint(f *injection) {
	n := f.randomInstrumented()
	var names []string
	for _, p := range points {
		isReachable := !p.wal || f.s.logStore == logWAL
		if !p.install && !p.signed && isReachable {
			names = append(names, p.name)
		}
	}
	point := names[f.rnd.IntN(len(names))]
	pass := 1 + f.rnd.IntN(3)

	f.log("kills node %s at %s, pass %d", n.ID, point, pass)
	n.setMayExit(true)
	f.setFaults(n, fmt.Sprintf("kill %s %d", point, pass))
	reached := f.waitForCrash(n, pointWait, func() bool { return false })
	f.setFaults(n)
	n.kill()
	f.log("reached: %t", reached)

	f.hold()
	f.start(n)
	n.setMayExit(false)
}

// waitForCrash reports whether the process exits within timeout. It gives up once never returns
// true.
func (f *injection) waitForCrash(n *node, timeout time.Duration, never func() bool) bool {
	for end := time.Now().Add(timeout); f.activeUntil(end) && !never(); f.wait(10 * time.Millisecond) {
		if !n.Running() {
			f.s.count("killed at a point")
			return true
		}
	}
	return !n.Running()
}

// killAndWipe kills a node and empties its data directory, so that it needs a snapshot.
func (f *injection) killAndWipe(n *node) {
	n.kill()
	n.markDataLost()
	n.wasFlipped = false
	f.check(clearDir(n.DataDir))
}

// killDuringInstall crashes an empty node while it receives or installs a snapshot.
func killDuringInstall(f *injection) {
	n := f.randomInstrumented()
	var names []string
	for _, p := range points {
		if p.install {
			names = append(names, p.name)
		}
	}
	point := names[f.rnd.IntN(len(names))]
	pass := 1
	if point == "receive" {
		pass = 1 + f.rnd.IntN(4)
	}
	f.log("wipes node %s and kills it at %s, pass %d", n.ID, point, pass)
	f.killAndWipe(n)
	f.setFaults(n, fmt.Sprintf("kill %s %d", point, pass))
	f.start(n)
	// Early in a run the others still have the entire log and send no snapshot.
	f.log("reached: %t", f.waitForCrash(n, installWait, func() bool { return f.s.checkHealth() == nil }))
	f.setFaults(n)
	n.kill()
	f.rejoin(n)
}

// damageInstall corrupts a received snapshot. The node must reject it and get another one.
func damageInstall(f *injection) {
	n := f.randomInstrumented()
	f.log("wipes node %s and corrupts the snapshot it receives", n.ID)
	f.killAndWipe(n)
	f.mayCause(n, damageProblems...)
	f.setFaults(n, fmt.Sprintf("damage %d", 1+f.rnd.IntN(8)))
	f.rejoin(n)
	f.setFaults(n)
}

// slowDisk delays every sync.
func slowDisk(f *injection) {
	for _, n := range f.s.instrumentedNodes() {
		d := 10*time.Millisecond + time.Duration(f.rnd.Int64N(int64(150*time.Millisecond)))
		f.log("slows the disk of %s by %v per sync", n.ID, d)
		f.mayCause(n, "disk_slow")
		f.setFaults(n, fmt.Sprintf("sync %v", d))
	}
	f.holdAndClear()
}

// stall blocks all syncs of n.
func (f *injection) stall(n *node) {
	f.mayCause(n, "disk_error", "disk_slow")
	f.setFaults(n, "stall")
}

// stallOne blocks all syncs of one node.
func stallOne(f *injection) {
	n := f.randomInstrumented()
	f.log("stalls the disk of %s", n.ID)
	f.stall(n)
	f.hold()
	f.setFaults(n)
}

// stallLeader blocks all syncs of the leader, which must step down.
func stallLeader(f *injection) {
	n := f.randomInstrumented()
	if err := f.makeLeader(n); err != nil {
		f.log("skipped: %v", err)
		return
	}
	f.log("stalls the disk of leader %s", n.ID)
	f.stall(n)
	started := time.Now()
	timeout := failoverTimeout + busyHostSlack + 5*f.s.maxRTT
	for f.s.leader() == n.index || f.s.leader() < 0 {
		if time.Since(started) > timeout {
			f.s.fail("%v: no new leader %v after the disk of leader %s stalled", f.fault, timeout, n.ID)
			break
		}
		f.wait(20 * time.Millisecond)
	}
	took := time.Since(started)
	f.s.recordFailover(took)
	f.log("new leader after %v", took.Round(10*time.Millisecond))
	f.hold()
	f.setFaults(n)
	if err := f.s.waitHealthy(healTimeout); err != nil {
		f.s.fail("%v: cluster did not recover: %v", f.fault, err)
	}
}

// makeLeader transfers leadership to n.
func (f *injection) makeLeader(n *node) error {
	var last error
	for range 10 {
		if f.leader() == n {
			return nil
		}
		last = f.transfer(n)
		if err := f.s.waitHealthy(healTimeout); err != nil {
			return err
		}
	}
	return fmt.Errorf("failed to transfer leadership to node %s: %w", n.ID, last)
}

// jumpClocks sets wall clocks an hour ahead or back for the length of the fault.
func jumpClocks(f *injection) {
	f.mayCause(nil, "clock_wrong")
	for _, n := range f.s.instrumentedNodes() {
		by := clockJump * (2*f.rnd.IntN(2) - 1)
		f.log("moves the clock of %s by %d s", n.ID, by)
		f.setFaults(n, fmt.Sprintf("clock %d", by))
	}
	f.holdAndClear()
}

// abortInstalls repeatedly resets the connections to an empty node, each time after more bytes, and
// finally lets it receive its snapshot.
func abortInstalls(f *injection) {
	n := f.randomNode()
	f.log("wipes node %s and aborts its snapshot transfers", n.ID)
	f.killAndWipe(n)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for left := int64(8 << 10); left < 4<<20; left *= 2 {
			limit := left + f.rnd.Int64N(left)
			f.s.mesh.Each(func(from, to int) {
				if to == n.index {
					f.s.mesh.CutAfter(from, to, limit)
				}
			})
			f.wait(700 * time.Millisecond)
		}
		f.s.mesh.Each(func(from, to int) { f.s.mesh.CutAfter(from, to, 0) })
	}()
	f.rejoin(n)
	<-done
}

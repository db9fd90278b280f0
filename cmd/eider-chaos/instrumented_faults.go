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

func (inj *injection) randomInstrumented() *node {
	list := inj.s.instrumentedNodes()
	return list[inj.rnd.IntN(len(list))]
}

func (s *session) instrumentedNodes() (out []*node) {
	for _, n := range s.nodes {
		if n.controlFile != "" {
			out = append(out, n)
		}
	}
	return out
}

func (inj *injection) setFaults(n *node, lines ...string) { inj.check(n.setFaults(lines...)) }

// holdAndClear waits for the length of the fault, then clears the faults of all instrumented nodes.
func (inj *injection) holdAndClear() {
	inj.hold()
	for _, n := range inj.s.instrumentedNodes() {
		inj.setFaults(n)
	}
}

// killAtPoint crashes a running node at a random point.
func killAtPoint(inj *injection) {
	n := inj.randomInstrumented()
	var names []string
	for _, p := range points {
		isReachable := !p.wal || inj.s.logStore == logWAL
		if !p.install && !p.signed && isReachable {
			names = append(names, p.name)
		}
	}
	point := names[inj.rnd.IntN(len(names))]
	pass := 1 + inj.rnd.IntN(3)

	inj.log("kills node %s at %s, pass %d", n.ID, point, pass)
	n.setMayExit(true)
	inj.setFaults(n, fmt.Sprintf("kill %s %d", point, pass))
	reached := inj.waitForCrash(n, pointWait, func() bool { return false })
	inj.setFaults(n)
	n.kill()
	inj.log("reached: %t", reached)

	inj.hold()
	inj.start(n)
	n.setMayExit(false)
}

// waitForCrash reports whether the process exits within timeout. It gives up once never returns
// true.
func (inj *injection) waitForCrash(n *node, timeout time.Duration, never func() bool) bool {
	for end := time.Now().Add(timeout); inj.activeUntil(end) && !never(); inj.wait(10 * time.Millisecond) {
		if !n.Running() {
			inj.s.count("killed at a point")
			return true
		}
	}
	return !n.Running()
}

// killAndWipe kills a node and empties its data directory, so that it needs a snapshot.
func (inj *injection) killAndWipe(n *node) {
	n.kill()
	n.markDataLost()
	n.wasFlipped = false
	inj.check(clearDir(n.DataDir))
}

// killDuringInstall crashes an empty node while it receives or installs a snapshot.
func killDuringInstall(inj *injection) {
	n := inj.randomInstrumented()
	var names []string
	for _, p := range points {
		if p.install {
			names = append(names, p.name)
		}
	}
	point := names[inj.rnd.IntN(len(names))]
	pass := 1
	if point == "receive" {
		pass = 1 + inj.rnd.IntN(4)
	}
	inj.log("wipes node %s and kills it at %s, pass %d", n.ID, point, pass)
	inj.killAndWipe(n)
	inj.setFaults(n, fmt.Sprintf("kill %s %d", point, pass))
	inj.start(n)
	// Early in a run the others still have the entire log and send no snapshot.
	inj.log("reached: %t", inj.waitForCrash(n, installWait, func() bool { return inj.s.checkHealth() == nil }))
	inj.setFaults(n)
	n.kill()
	inj.rejoin(n)
}

// damageInstall corrupts a received snapshot. The node must reject it and get another one.
func damageInstall(inj *injection) {
	n := inj.randomInstrumented()
	inj.log("wipes node %s and corrupts the snapshot it receives", n.ID)
	inj.killAndWipe(n)
	inj.mayCause(n, damageProblems...)
	inj.setFaults(n, fmt.Sprintf("damage %d", 1+inj.rnd.IntN(8)))
	inj.rejoin(n)
	inj.setFaults(n)
}

// slowDisk delays every sync.
func slowDisk(inj *injection) {
	for _, n := range inj.s.instrumentedNodes() {
		d := 10*time.Millisecond + time.Duration(inj.rnd.Int64N(int64(150*time.Millisecond)))
		inj.log("slows the disk of %s by %v per sync", n.ID, d)
		inj.mayCause(n, "disk_slow")
		inj.setFaults(n, fmt.Sprintf("sync %v", d))
	}
	inj.holdAndClear()
}

// stall blocks all syncs of n.
func (inj *injection) stall(n *node) {
	inj.mayCause(n, "disk_error", "disk_slow")
	inj.setFaults(n, "stall")
}

// stallOne blocks all syncs of one node.
func stallOne(inj *injection) {
	n := inj.randomInstrumented()
	inj.log("stalls the disk of %s", n.ID)
	inj.stall(n)
	inj.hold()
	inj.setFaults(n)
}

// stallLeader blocks all syncs of the leader, which must step down.
func stallLeader(inj *injection) {
	n := inj.randomInstrumented()
	if err := inj.makeLeader(n); err != nil {
		inj.log("skipped: %v", err)
		return
	}
	inj.log("stalls the disk of leader %s", n.ID)
	inj.stall(n)
	started := time.Now()
	timeout := failoverTimeout + busyHostSlack + 5*inj.s.maxRTT
	for inj.s.leader() == n.index || inj.s.leader() < 0 {
		if time.Since(started) > timeout {
			inj.s.fail("%v: no new leader %v after the disk of leader %s stalled", inj.fault, timeout, n.ID)
			break
		}
		inj.wait(20 * time.Millisecond)
	}
	took := time.Since(started)
	inj.s.recordFailover(took)
	inj.log("new leader after %v", took.Round(10*time.Millisecond))
	inj.hold()
	inj.setFaults(n)
	if err := inj.s.waitHealthy(healTimeout); err != nil {
		inj.s.fail("%v: cluster did not recover: %v", inj.fault, err)
	}
}

// makeLeader transfers leadership to n.
func (inj *injection) makeLeader(n *node) error {
	var last error
	for range 10 {
		if inj.leader() == n {
			return nil
		}
		last = inj.transfer(n)
		if err := inj.s.waitHealthy(healTimeout); err != nil {
			return err
		}
	}
	return fmt.Errorf("failed to transfer leadership to node %s: %w", n.ID, last)
}

// jumpClocks sets wall clocks an hour ahead or back for the length of the fault.
func jumpClocks(inj *injection) {
	inj.mayCause(nil, "clock_wrong")
	for _, n := range inj.s.instrumentedNodes() {
		by := clockJump * (2*inj.rnd.IntN(2) - 1)
		inj.log("moves the clock of %s by %d s", n.ID, by)
		inj.setFaults(n, fmt.Sprintf("clock %d", by))
	}
	inj.holdAndClear()
}

// abortInstalls repeatedly resets the connections to an empty node, each time after more bytes, and
// finally lets it receive its snapshot.
func abortInstalls(inj *injection) {
	n := inj.randomNode()
	inj.log("wipes node %s and aborts its snapshot transfers", n.ID)
	inj.killAndWipe(n)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for left := int64(8 << 10); left < 4<<20; left *= 2 {
			limit := left + inj.rnd.Int64N(left)
			inj.s.mesh.Each(func(from, to int) {
				if to == n.index {
					inj.s.mesh.CutAfter(from, to, limit)
				}
			})
			inj.wait(700 * time.Millisecond)
		}
		inj.s.mesh.Each(func(from, to int) { inj.s.mesh.CutAfter(from, to, 0) })
	}()
	inj.rejoin(n)
	<-done
}

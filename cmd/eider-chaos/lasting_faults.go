package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/monitor"
)

// This file contains faults that a node must notice by itself, such as lost packets, a slow disk or
// a wrong clock. Most of them last until the oracle (oracle.go) has judged them: it compares the
// symptoms, which the observer finds with queries and changes, with the problems that the cluster reports.
//
// The usual steps are to inject the fault, to wait (holdUntilJudged), and to remove the fault. f.mayCause
// names the problems that the cluster may report meanwhile, and f.require what must still work.

const (
	// largeChange is the size of a change that does not fit into one packet, in bytes.
	largeChange = 2000
	// clockStep exceeds the default validity of signatures.
	clockStep = 6 * 7 * 24 * time.Hour
)

// holdUntilJudged waits for the length of the fault, and until its symptoms are reported or gone.
func (f *injection) holdUntilJudged() {
	f.hold()
	f.s.observer.awaitReports(f.ctx)
}

// requireChanges fails the run unless changes succeed at nodes, although the fault continues.
func (f *injection) requireChanges(nodes []*node) {
	since := f.s.now()
	f.require(fmt.Sprintf("changes succeed at the nodes %v", nodeIDs(nodes)), func() bool {
		r, _, ok := f.s.observer.latest(since)
		return ok && !slices.ContainsFunc(nodes, func(n *node) bool { return slices.Contains(r.samples[n.index].symptoms, failsChanges) })
	})
}

// dropLargeToFollower lets only small packets reach a follower, such as heartbeats.
func dropLargeToFollower(f *injection) {
	n := f.follower()
	f.log("drops large packets to %s", n.ID)
	for _, other := range f.s.except(n) {
		f.s.mesh.DropLarge(other.index, n.index)
	}
	f.log("sends a large change: %v", f.s.observer.change(f.leader(), "large", largeChange))
	f.holdUntilJudged()
	f.s.mesh.Heal()
}

// dropLargeFromLeader lets only small packets leave the leader. Another node must take over.
func dropLargeFromLeader(f *injection) {
	n := f.leader()
	f.log("drops large packets from leader %s", n.ID)
	for _, other := range f.s.except(n) {
		f.s.mesh.DropLarge(n.index, other.index)
	}
	f.log("sends a large change: %v", f.s.observer.change(n, "large", largeChange))
	if len(f.s.nodes) > 2 { // otherwise the others are no majority
		f.requireChanges(f.s.except(n))
	}
	f.holdUntilJudged()
	f.s.mesh.Heal()
}

// dropLargeToLeader lets only small packets pass from a follower to the leader, so that the follower
// can forward only small changes.
func dropLargeToLeader(f *injection) {
	n := f.follower()
	leader := f.leader()
	f.log("drops large packets from %s to leader %s", n.ID, leader.ID)
	f.s.mesh.DropLarge(n.index, leader.index)
	f.log("sends a large change: %v", f.s.observer.change(n, "large", largeChange))
	f.holdUntilJudged()
	f.s.mesh.Heal()
}

// closeLeader blocks the connections to the leader, but not those that it dials.
func closeLeader(f *injection) {
	n := f.leader()
	f.log("blocks connections to leader %s", n.ID)
	for _, other := range f.s.except(n) {
		f.s.mesh.DropDials(other.index, n.index)
		f.s.mesh.Cut(other.index, n.index)
	}
	f.holdUntilJudged()
	f.s.mesh.Heal()
}

// isolate separates a node from all others.
func isolate(f *injection) {
	n := f.randomNode()
	f.log("isolates %s", n.ID)
	for _, other := range f.s.except(n) {
		f.s.mesh.Shut(n.index, other.index)
		f.s.mesh.Shut(other.index, n.index)
	}
	f.holdUntilJudged()
	f.s.mesh.Heal()
}

// blockLog stops reading the standard error of the leader. The other nodes then restart and take
// the lead in turn, which the blocked node logs. Changes must continue at all nodes.
func blockLog(f *injection) {
	n := f.leader()
	resume := n.SuspendLog()
	defer resume()
	if err := fillPipe(fmt.Sprintf("/proc/%d/fd/2", n.Pid())); err != nil {
		f.log("skipped: %v", err)
		return
	}
	f.log("blocks the log of leader %s", n.ID)
	for _, other := range f.s.except(n) {
		f.terminate(other)
		f.wait(time.Second)
		f.start(other)
		f.requireChanges(f.s.nodes)

		f.log("transfers leadership to %s: %v", other.ID, f.transfer(other))
		f.requireChanges(f.s.nodes)
	}
	f.holdUntilJudged()
}

// fillPipe writes to a pipe until it stays full.
func fillPipe(path string) error {
	fd, err := syscall.Open(path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	line := []byte(strings.Repeat(" ", pageSize-1) + "\n")
	for wasFull := false; ; {
		_, err := syscall.Write(fd, line)
		switch isFull := errors.Is(err, syscall.EAGAIN); {
		case isFull && wasFull:
			return nil
		case isFull:
			time.Sleep(200 * time.Millisecond) // the reader may finish one read
			wasFull = true
		case err == nil:
			wasFull = false
		case !errors.Is(err, syscall.EINTR):
			return err
		}
	}
}

// leaderOrFollower returns an instrumented node, which is the leader half of the time.
func (f *injection) leaderOrFollower() *node {
	n := f.randomInstrumented()
	if f.rnd.IntN(2) == 0 {
		f.log("makes %s the leader: %v", n.ID, f.makeLeader(n))
	}
	return n
}

// slowDiskLong delays the syncs of a node by more than the limit of disk_slow.
func slowDiskLong(f *injection) {
	n := f.leaderOrFollower()
	d := 300*time.Millisecond + time.Duration(f.rnd.Int64N(int64(300*time.Millisecond)))
	f.log("slows the disk of %s by %v per sync", n.ID, d)

	f.mayCause(n, "disk_slow", "disk_error")
	f.setFaults(n, fmt.Sprintf("sync %v", d))

	// Queries and changes do not show a slow disk, so the observer is told of this symptom. Each call of
	// declare or setFaults replaces the previous list.
	f.s.observer.declare(finding{n.ID, hasSlowDisk})
	f.holdUntilJudged()

	f.s.observer.declare() // no symptoms
	f.setFaults(n)         // no faults
}

// stallLong blocks all syncs of a node. Changes must continue at the others.
func stallLong(f *injection) {
	n := f.leaderOrFollower()
	f.log("stalls the disk of %s", n.ID)
	f.stall(n)
	if len(f.s.nodes) > 2 { // otherwise the others are no majority
		f.requireChanges(f.s.except(n))
	}
	f.holdUntilJudged()
	f.setFaults(n) // no faults
}

// flipMemory changes a record in the memory of a node. The first time, the node must repair itself.
// It may ask for the operator a second time, or if -eider names another version than the instrumented build.
func flipMemory(f *injection) {
	if len(f.s.nodes) < 3 {
		f.log("skipped: it needs three nodes")
		return
	}

	n := f.randomNode()
	f.mayCause(n, "node_diverged", "file_quarantined")
	f.mayCause(nil, "dnssec_invalid")

	right := net.ParseIP(quietAddress)
	wrong := slices.Clone(right)
	wrong[f.rnd.IntN(len(wrong))] ^= 1 << f.rnd.IntN(8)
	serves := func(address net.IP) bool {
		return slices.Equal(n.Data(quietName, dns.TypeAAAA), []string{address.String()})
	}

	n.setState(paused)
	err := n.ReplaceInMemory(right, wrong)
	n.setState(up)
	if errors.Is(err, errors.ErrUnsupported) {
		f.log("skipped: %v", err)
		return
	}
	f.check(err)
	f.log("flips a bit in the memory of %s, which serves it: %t", n.ID, serves(wrong))

	reports := func(text string) bool {
		r, _, _ := f.s.observer.latest(0)
		return len(r.samples) > 0 && strings.Contains(strings.Join(monitor.Texts(r.samples[n.index].problems), "\n"), text)
	}

	// Wait until the node serves the right address, or reports one of the two accepted reasons not to.
	f.require("node "+n.ID+" is repaired", func() bool {
		if serves(right) {
			return true
		}
		if n.wasFlipped && reports("already repaired") {
			return true
		}
		return f.s.instrumented != "" && reports("runs another release")
	})
	if f.ctx.Err() != nil {
		return
	}

	if !serves(right) {
		f.holdUntilJudged()
		f.repair(n, "its data still differs")
		return
	}

	f.log("node %s is repaired", n.ID)
	n.wasFlipped = true
	n.kill() // the repair must last; this also drops the wrong copies in the cache of its log
	f.rejoin(n)
}

// stepClocks sets all clocks weeks ahead, and then back. For this time, all nodes run the
// instrumented build.
func stepClocks(f *injection) {
	f.mayCause(nil, "clock_wrong", "signatures_expiring", "dnssec_invalid")
	// product are the nodes that do not run the instrumented build yet. They return to their own at the end.
	product := slices.DeleteFunc(slices.Clone(f.s.nodes), func(n *node) bool { return n.controlFile != "" })
	restartAll := func(configure func(*node)) {
		for _, n := range product {
			f.terminate(n)
			configure(n)
			f.start(n)
			f.check(f.s.waitHealthy(healTimeout))
		}
	}

	restartAll(f.s.instrument)
	for _, step := range []time.Duration{clockStep, 0} {
		f.log("sets all clocks to %v after the real time", step)
		for _, n := range f.s.nodes {
			f.setFaults(n, fmt.Sprintf("clock %d", int64(step.Seconds())))
		}
		f.s.observer.setClockStep(step)
		f.wait(f.length / 2)

		f.require("all nodes serve valid signatures", func() bool {
			return !slices.ContainsFunc(f.s.nodes, func(n *node) bool {
				answer := n.quietAnswer()
				return len(answer) < 2 || len(checkQuietAnswer(answer, time.Now().Add(step))) > 0
			})
		})
		f.s.observer.awaitReports(f.ctx)
	}

	restartAll(func(n *node) {
		n.controlFile = ""
		n.Bin = ""
		n.Env = nil
	})
}

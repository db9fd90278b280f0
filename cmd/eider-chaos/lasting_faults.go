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
func (inj *injection) holdUntilJudged() {
	inj.hold()
	inj.s.observer.awaitReports(inj.ctx)
}

// requireChanges fails the run unless changes succeed at nodes, although the fault continues.
func (inj *injection) requireChanges(nodes []*node) {
	since := inj.s.now()
	inj.require(fmt.Sprintf("changes succeed at the nodes %v", nodeIDs(nodes)), func() bool {
		r, _, ok := inj.s.observer.latest(since)
		return ok && !slices.ContainsFunc(nodes, func(n *node) bool { return slices.Contains(r.samples[n.index].symptoms, failsChanges) })
	})
}

// smallHandshakes is an environment variable of all nodes, with which their TLS handshakes fit into small packets.
// Otherwise the loss of large packets would soon end all contact, and be an ordinary partition.
const smallHandshakes = "GODEBUG=tlsmlkem=0"

// dropLargeToFollower lets only small packets reach a follower, such as heartbeats.
func dropLargeToFollower(inj *injection) {
	n := inj.follower()
	inj.log("drops large packets to %s", n.ID)
	for _, other := range inj.s.except(n) {
		inj.s.mesh.DropLarge(other.index, n.index)
	}
	inj.log("sends a large change: %v", inj.s.observer.change(inj.leader(), "large", largeChange))
	inj.holdUntilJudged()
	inj.s.mesh.Heal()
}

// dropLargeFromLeader lets only small packets leave the leader. Another node must take over.
func dropLargeFromLeader(inj *injection) {
	n := inj.leader()
	inj.log("drops large packets from leader %s", n.ID)
	for _, other := range inj.s.except(n) {
		inj.s.mesh.DropLarge(n.index, other.index)
	}
	inj.log("sends a large change: %v", inj.s.observer.change(n, "large", largeChange))
	if len(inj.s.nodes) > 2 { // otherwise the others are no majority
		inj.requireChanges(inj.s.except(n))
	}
	inj.holdUntilJudged()
	inj.s.mesh.Heal()
}

// dropLargeToLeader lets only small packets pass from a follower to the leader, so that the follower
// can forward only small changes.
func dropLargeToLeader(inj *injection) {
	n := inj.follower()
	leader := inj.leader()
	inj.log("drops large packets from %s to leader %s", n.ID, leader.ID)
	inj.s.mesh.DropLarge(n.index, leader.index)
	inj.log("sends a large change: %v", inj.s.observer.change(n, "large", largeChange))
	inj.holdUntilJudged()
	inj.s.mesh.Heal()
}

// closeLeader blocks the connections to the leader, but not those that it dials.
func closeLeader(inj *injection) {
	n := inj.leader()
	inj.log("blocks connections to leader %s", n.ID)
	for _, other := range inj.s.except(n) {
		inj.s.mesh.DropDials(other.index, n.index)
		inj.s.mesh.Cut(other.index, n.index)
	}
	inj.holdUntilJudged()
	inj.s.mesh.Heal()
}

// isolate separates a node from all others.
func isolate(inj *injection) {
	n := inj.randomNode()
	inj.log("isolates %s", n.ID)
	for _, other := range inj.s.except(n) {
		inj.s.mesh.Shut(n.index, other.index)
		inj.s.mesh.Shut(other.index, n.index)
	}
	inj.holdUntilJudged()
	inj.s.mesh.Heal()
}

// blockLog stops reading the standard error of the leader. The other nodes then restart and take
// the lead in turn, which the blocked node logs. Changes must continue at all nodes.
func blockLog(inj *injection) {
	n := inj.leader()
	resume := n.SuspendLog()
	defer resume()
	if err := fillPipe(fmt.Sprintf("/proc/%d/fd/2", n.Pid())); err != nil {
		inj.log("skipped: %v", err)
		return
	}
	inj.log("blocks the log of leader %s", n.ID)
	for _, other := range inj.s.except(n) {
		inj.terminate(other)
		inj.wait(time.Second)
		inj.start(other)
		inj.requireChanges(inj.s.nodes)

		inj.log("transfers leadership to %s: %v", other.ID, inj.transfer(other))
		inj.requireChanges(inj.s.nodes)
	}
	inj.holdUntilJudged()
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
func (inj *injection) leaderOrFollower() *node {
	n := inj.randomInstrumented()
	if inj.rnd.IntN(2) == 0 {
		inj.log("makes %s the leader: %v", n.ID, inj.makeLeader(n))
	}
	return n
}

// slowDiskLong delays the syncs of a node by more than the limit of disk_slow.
func slowDiskLong(inj *injection) {
	n := inj.leaderOrFollower()
	d := 300*time.Millisecond + time.Duration(inj.rnd.Int64N(int64(300*time.Millisecond)))
	inj.log("slows the disk of %s by %v per sync", n.ID, d)

	inj.mayCause(n, "disk_slow", "disk_error")
	inj.setFaults(n, fmt.Sprintf("sync %v", d))

	// Queries and changes do not show a slow disk, so the observer is told of this symptom. Each call of
	// declare or setFaults replaces the previous list.
	inj.s.observer.declare(finding{n.ID, hasSlowDisk})
	inj.holdUntilJudged()

	inj.s.observer.declare() // no symptoms
	inj.setFaults(n)         // no faults
}

// stallLong blocks all syncs of a node. Changes must continue at the others.
func stallLong(inj *injection) {
	n := inj.leaderOrFollower()
	inj.log("stalls the disk of %s", n.ID)
	inj.stall(n)
	if len(inj.s.nodes) > 2 { // otherwise the others are no majority
		inj.requireChanges(inj.s.except(n))
	}
	inj.holdUntilJudged()
	inj.setFaults(n) // no faults
}

// flipMemory changes a record in the memory of a node. The first time, the node must repair itself.
// It may ask for the operator a second time, or if -eider names another version than the instrumented build.
func flipMemory(inj *injection) {
	if len(inj.s.nodes) < 3 {
		inj.log("skipped: it needs three nodes")
		return
	}

	n := inj.randomNode()
	inj.mayCause(n, "node_diverged", "file_quarantined")
	inj.mayCause(nil, "dnssec_invalid")
	n.mayDiverge.Store(true)
	defer n.mayDiverge.Store(false)

	right := net.ParseIP(quietAddress)
	wrong := slices.Clone(right)
	wrong[inj.rnd.IntN(len(wrong))] ^= 1 << inj.rnd.IntN(8)
	serves := func(address net.IP) bool {
		return slices.Equal(n.Data(quietName, dns.TypeAAAA), []string{address.String()})
	}

	n.setState(paused)
	err := n.ReplaceInMemory(right, wrong)
	n.setState(up)
	if errors.Is(err, errors.ErrUnsupported) {
		inj.log("skipped: %v", err)
		return
	}
	inj.check(err)
	inj.log("flips a bit in the memory of %s, which serves it: %t", n.ID, serves(wrong))

	reports := func(text string) bool {
		r, _, _ := inj.s.observer.latest(0)
		return len(r.samples) > 0 && strings.Contains(strings.Join(monitor.Texts(r.samples[n.index].problems), "\n"), text)
	}

	// Wait until the node serves the right address, or reports one of the two accepted reasons not to.
	inj.require("node "+n.ID+" is repaired", func() bool {
		if serves(right) {
			return true
		}
		if n.wasFlipped && reports("already repaired") {
			return true
		}
		return inj.s.instrumented != "" && reports("runs another release")
	})
	if inj.ctx.Err() != nil {
		return
	}

	if !serves(right) {
		inj.holdUntilJudged()
		inj.repair(n, "its data still differs")
		return
	}

	inj.log("node %s is repaired", n.ID)
	n.wasFlipped = true
	n.kill() // the repair must last; this also drops the wrong copies in the cache of its log
	inj.rejoin(n)
}

// stepClocks sets all clocks weeks ahead, and then back. For this time, all nodes run the
// instrumented build.
func stepClocks(inj *injection) {
	inj.mayCause(nil, "clock_wrong", "signatures_expiring", "dnssec_invalid")
	// product are the nodes that do not run the instrumented build yet. They return to their own at the end.
	product := slices.DeleteFunc(slices.Clone(inj.s.nodes), func(n *node) bool { return n.controlFile != "" })
	restartAll := func(configure func(*node)) {
		for _, n := range product {
			inj.terminate(n)
			configure(n)
			inj.start(n)
			inj.check(inj.s.waitHealthy(healTimeout))
		}
	}

	restartAll(inj.s.instrument)
	for _, step := range []time.Duration{clockStep, 0} {
		inj.log("sets all clocks to %v after the real time", step)
		for _, n := range inj.s.nodes {
			inj.setFaults(n, fmt.Sprintf("clock %d", int64(step.Seconds())))
		}
		inj.s.observer.setClockStep(step)
		inj.wait(inj.length / 2)

		inj.require("all nodes serve valid signatures", func() bool {
			return !slices.ContainsFunc(inj.s.nodes, func(n *node) bool {
				answer := n.quietAnswer()
				return len(answer) < 2 || len(checkQuietAnswer(answer, time.Now().Add(step))) > 0
			})
		})
		inj.s.observer.awaitReports(inj.ctx)
	}

	restartAll(func(n *node) {
		n.controlFile = ""
		n.Bin = ""
		n.Env = []string{smallHandshakes}
	})
}

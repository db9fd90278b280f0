package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// restartDelay is the downtime of a leader that was killed at a transition.
	restartDelay = 500 * time.Millisecond
	// isolationTime exceeds all TTLs, so that resolvers fetch stale data from the isolated node.
	isolationTime = 15 * time.Second
	// clockSkew is the clock error in seconds. It far exceeds the signature validity.
	clockSkew = 3600
)

// transitionPoints are the crash points just before a rollover transition is proposed and just
// after it is committed.
var transitionPoints = []string{"move-before", "move-after"}

// leaderKiller crashes the leader alternately before and after each rollover transition, and
// restarts it. It also controls the nodes' clocks.
type leaderKiller struct {
	r       *signedRun
	kills   atomic.Int64
	stopped atomic.Bool
	mu      sync.Mutex // held while nodes must stay down

	controlMu  sync.Mutex
	skewedNode int   // index of the node with a skewed clock, or -1
	skew       int64 // seconds
}

// stop disables the crash points and restarts the nodes that crashed.
func (k *leaderKiller) stop(ctx context.Context) {
	k.stopped.Store(true)
	k.writeControlFiles()
	for _, n := range k.r.nodes {
		sleep(ctx, 50*time.Millisecond) // time to read the control file, or to crash
		k.restartIfCrashed(ctx, n)
	}
}

func (k *leaderKiller) run(ctx context.Context) {
	k.writeControlFiles()
	for sleep(ctx, 20*time.Millisecond) {
		for _, n := range k.r.nodes {
			k.restartIfCrashed(ctx, n)
		}
	}
}

// restartIfCrashed restarts n if it stopped at a crash point.
func (k *leaderKiller) restartIfCrashed(ctx context.Context, n *node) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n.snapshot().state != up || n.Running() {
		return
	}
	k.kills.Add(1)
	k.writeControlFiles()
	n.kill()
	if !n.hasLogged(n.snapshot(), "chaos: killed at") { // queued lines may follow it
		k.r.fail("node %s exited unexpectedly: %s", n.ID, tail(n.Log()))
	}
	k.r.logf("node %s: %s", n.ID, lastLine(n.Log()))
	k.r.count("leaders killed at a transition")
	sleep(ctx, restartDelay)
	if err := n.start(); err != nil {
		k.r.fail("%v", err)
	}
}

// setClock skews the wall clock of one node by the given seconds and resets all others.
func (k *leaderKiller) setClock(node int, seconds int64) {
	k.controlMu.Lock()
	k.skewedNode = node
	k.skew = seconds
	k.controlMu.Unlock()
	if node >= 0 {
		k.r.logf("the clock of node %d is off by %d s", node, seconds)
		k.r.count("clocks skewed")
	}
	k.writeControlFiles()
}

// writeControlFiles sets the next crash point on all nodes, since any of them may become leader,
// and the clock skew.
func (k *leaderKiller) writeControlFiles() {
	k.controlMu.Lock()
	defer k.controlMu.Unlock()
	for i, n := range k.r.nodes {
		lines := []string{"kill " + transitionPoints[k.kills.Load()%int64(len(transitionPoints))] + " 1"}
		if k.stopped.Load() {
			lines = nil
		}
		if i == k.skewedNode {
			lines = append(lines, fmt.Sprintf("clock %d", k.skew))
		}
		if err := n.setFaults(lines...); err != nil {
			k.r.fail("%v", err)
		}
	}
}

// isolateFollower partitions a follower from the other nodes for isolationTime. The follower keeps
// answering queries.
func (r *signedRun) isolateFollower(ctx context.Context) {
	i := (r.leader() + 1) % len(r.nodes)
	r.logf("node %d is isolated", i)
	r.count("nodes isolated")
	r.mesh.Each(func(from, to int) {
		if from == i || to == i {
			r.mesh.Shut(from, to)
		}
	})
	sleep(ctx, isolationTime)
	r.mesh.Heal()
	r.logf("node %d is reconnected", i)
}

// loseQuorum stops two nodes for 40% of the validity. Nothing can be signed, and the remaining node
// must keep answering.
func (r *signedRun) loseQuorum(ctx context.Context) {
	r.killer.mu.Lock()
	defer r.killer.mu.Unlock()
	for _, n := range r.nodes[1:] {
		n.kill()
	}
	r.logf("stopped all nodes except 0")
	sleep(ctx, r.validity*4/10)
	r.logf("restarting the other nodes")
	for _, n := range r.nodes[1:] {
		if err := n.start(); err != nil {
			r.fail("%v", err)
		}
	}
}

// loadAverage returns the content of /proc/loadavg, if any. A high load explains slow steps.
func loadAverage() string {
	text, _ := os.ReadFile("/proc/loadavg")
	return strings.TrimSpace(string(text))
}

// sleep waits for d. It returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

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
func (m *leaderKiller) stop(ctx context.Context) {
	m.stopped.Store(true)
	m.writeControlFiles()
	for _, n := range m.r.nodes {
		sleep(ctx, 50*time.Millisecond) // time to read the control file, or to crash
		m.restartIfCrashed(ctx, n)
	}
}

func (m *leaderKiller) run(ctx context.Context) {
	m.writeControlFiles()
	for sleep(ctx, 20*time.Millisecond) {
		for _, n := range m.r.nodes {
			m.restartIfCrashed(ctx, n)
		}
	}
}

// restartIfCrashed restarts n if it stopped at a crash point.
func (m *leaderKiller) restartIfCrashed(ctx context.Context, n *node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n.snapshot().state != up || n.Running() {
		return
	}
	m.kills.Add(1)
	m.writeControlFiles()
	n.kill()
	if !n.hasLogged(n.snapshot(), "chaos: killed at") { // queued lines may follow it
		m.r.fail("node %s exited unexpectedly: %s", n.ID, tail(n.Log()))
	}
	m.r.logf("node %s: %s", n.ID, lastLine(n.Log()))
	m.r.count("leaders killed at a transition")
	sleep(ctx, restartDelay)
	if err := n.start(); err != nil {
		m.r.fail("%v", err)
	}
}

// setClock skews the wall clock of one node by the given seconds and resets all others.
func (m *leaderKiller) setClock(node int, seconds int64) {
	m.controlMu.Lock()
	m.skewedNode = node
	m.skew = seconds
	m.controlMu.Unlock()
	if node >= 0 {
		m.r.logf("the clock of node %d is off by %d s", node, seconds)
		m.r.count("clocks skewed")
	}
	m.writeControlFiles()
}

// writeControlFiles sets the next crash point on all nodes, since any of them may become leader,
// and the clock skew.
func (m *leaderKiller) writeControlFiles() {
	m.controlMu.Lock()
	defer m.controlMu.Unlock()
	for i, n := range m.r.nodes {
		lines := []string{"kill " + transitionPoints[m.kills.Load()%int64(len(transitionPoints))] + " 1"}
		if m.stopped.Load() {
			lines = nil
		}
		if i == m.skewedNode {
			lines = append(lines, fmt.Sprintf("clock %d", m.skew))
		}
		if err := n.setFaults(lines...); err != nil {
			m.r.fail("%v", err)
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

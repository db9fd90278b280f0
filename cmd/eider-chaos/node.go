package main

import (
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// nodeState is the state into which the harness has put a node's process.
type nodeState int

const (
	down   nodeState = iota // killed or not started
	up                      // must answer
	paused                  // SIGSTOP
)

// node is an eider process and the harness's expectations of it.
type node struct {
	*eidertest.Node
	index       int
	client      *client.Client
	controlFile string // control file of an instrumented node; empty otherwise
	wasFlipped  bool   // a bit has flipped in its memory since it was last wiped

	mayDiverge    atomic.Bool // a fault may have made its data differ, so it may answer SERVFAIL
	isWithholding atomic.Bool // its last response to the probe was SERVFAIL, since it had long lacked changes

	mu sync.Mutex
	nodeSnapshot
	mayExit bool // an exit is expected: files are damaged or a crash point is set
}

// nodeSnapshot is the state of a node. Checks copy it before and after a query.
type nodeSnapshot struct {
	state      nodeState
	epoch      uint64 // incremented by each state change; a query that spans epochs may fail
	answered   bool   // has answered since its last start
	started    time.Time
	logStart   int  // length of its log before that start
	catchingUp bool // lost data and has not caught up yet
	dataLosses int  // number of times it lost data
}

func (n *node) snapshot() nodeSnapshot {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.nodeSnapshot
}

// markAnswered records that the node answered a query in epoch.
func (n *node) markAnswered(epoch uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.epoch == epoch {
		n.answered = true
	}
}

func (n *node) setState(state nodeState) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state = state
	n.epoch = n.epoch + 1
}

// start starts the process. From then on the node must answer queries.
func (n *node) start() error {
	logStart := len(n.Log())
	if err := n.Node.Start("--log-level", "info"); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state = up
	n.epoch = n.epoch + 1
	n.answered = false
	n.started = time.Now()
	n.logStart = logStart
	return nil
}

// kill sends SIGKILL.
func (n *node) kill() {
	n.setState(down)
	n.Kill()
}

// terminate sends SIGTERM and waits for the exit.
func (n *node) terminate() error {
	n.setState(down)
	_, err := n.Stop()
	return err
}

// pause suspends a running node.
func (n *node) pause() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == up {
		n.state = paused
		n.epoch = n.epoch + 1
		n.Signal(syscall.SIGSTOP)
	}
}

// resume continues a paused node. A node that was killed in the meantime stays down.
func (n *node) resume() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == paused {
		n.Signal(syscall.SIGCONT)
		n.state = up
		n.epoch = n.epoch + 1
	}
}

// markDataLost records that the node lost data on disk.
func (n *node) markDataLost() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.catchingUp = true
	n.mayExit = true
	n.dataLosses++
}

// setMayExit sets whether the process may exit at any moment.
func (n *node) setMayExit(mayExit bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mayExit = mayExit
}

// markRecovered records that the node has caught up after a data loss.
func (n *node) markRecovered() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.catchingUp = false
	n.mayExit = false
}

// exitedUnexpectedly reports whether the process exited although it should be running.
func (n *node) exitedUnexpectedly() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state != up || n.mayExit || n.Running() {
		return false
	}
	n.state = down
	n.epoch = n.epoch + 1
	return true
}

// stoppedSince reports whether the node has exited or changed state since epoch. If an exit is
// expected, it waits up to timeout for it.
func (n *node) stoppedSince(epoch uint64, timeout time.Duration) bool {
	for end := time.Now().Add(timeout); ; time.Sleep(5 * time.Millisecond) {
		n.mu.Lock()
		changed := n.epoch != epoch
		mayExit := n.mayExit
		n.mu.Unlock()
		if changed || !n.Running() {
			return true
		}
		if !mayExit || time.Now().After(end) {
			return false
		}
	}
}

// replayWindow is the time after a start in which a node may still be replaying its log.
const replayWindow = 15 * time.Second

// isReplaying reports whether the node logged at this start that it answers from its checkpoint. A
// node waits only a limited time for the replay (see cluster/node).
func (n *node) isReplaying(at nodeSnapshot) bool {
	if time.Since(at.started) > replayWindow {
		return false
	}
	// The log can arrive after the first responses. This line follows the one in question.
	for !n.hasLogged(at, "msg=answering ") {
		if !n.Running() {
			return true // the end of its log is lost
		}
		if time.Since(at.started) > replayWindow {
			break
		}
		time.Sleep(probeInterval)
	}
	return n.hasLogged(at, "answering from the checkpoint while later changes are reapplied")
}

// hasLogged reports whether the node has logged a text since the start that at belongs to.
func (n *node) hasLogged(at nodeSnapshot, text string) bool {
	return strings.Contains(n.Log()[at.logStart:], text)
}

// status returns the node's status, or false if the node does not respond.
func (n *node) status() (st monitor.NodeStatus, ok bool) {
	if n.snapshot().state != up {
		return st, false
	}
	err := n.Get("/v1/status", &st)
	return st, err == nil
}

package cluster

import (
	"fmt"
	"log/slog"
	"time"
)

// States of a node while Raft is not running.
const (
	stateStarting = "starting"
	stateJoining  = "joining" // looking for the other nodes, or waiting for admission
	stateFailed   = "failed"  // stopped because of an error; the node keeps answering queries
	stateStopped  = "stopped"
)

// setState sets the reason why Raft is not running, and logs it if it changed. Two empty strings
// mean that Raft is running.
func (n *Node) setState(state, reason string) {
	n.mu.Lock()
	changed := n.state != state || n.reason != reason
	n.state, n.reason = state, reason
	n.mu.Unlock()
	if !changed {
		return
	}
	switch state {
	case stateFailed:
		n.log.Error("replication stopped; the node keeps answering queries", slog.String("err", reason))
	case stateJoining:
		n.log.Info("looking for the cluster", slog.String("reason", reason))
	}
}

// setHalted is called when the state machine stops applying entries.
func (n *Node) setHalted(reason error) {
	n.mu.Lock()
	first := n.reason == ""
	n.reason = reason.Error()
	n.haltedAt.CompareAndSwap(0, time.Now().UnixNano())
	n.mu.Unlock()
	if first {
		n.log.Error("state machine stopped; the node keeps answering queries from its last state", slog.Any("err", reason))
	}
}

// notRunningError returns the error for requests that need Raft on this node.
func (n *Node) notRunningError() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return ErrStopped
	}
	if n.reason != "" {
		return fmt.Errorf("node %s is %s: %s", n.id, n.state, n.reason)
	}
	return fmt.Errorf("node %s is %s", n.id, n.state)
}

// requestHalt makes the supervisor stop Raft, permanently if isPermanentHalt says so.
func (n *Node) requestHalt(reason error) {
	select {
	case n.haltRequests <- reason:
	default: // one reason is sufficient
	}
}

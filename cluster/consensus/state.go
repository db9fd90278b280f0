package consensus

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// States of a node while Raft is not running.
const (
	stateStarting = "starting"
	stateJoining  = "joining" // looking for the other nodes, or waiting for admission
	stateFailed   = "failed"  // stopped because of an error; the process keeps running
	stateStopped  = "stopped"
)

// nodeState records whether Raft is running, why it is not, and which node leads. It outlives Raft
// instances, and is safe for concurrent use.
type nodeState struct {
	*resources

	// running is set once all fields of the instance are, and cleared before it is closed. An
	// instance that a caller has loaded may be closed at any time; its ctx then ends.
	running atomic.Pointer[raftInstance]
	// applyStoppedAt is the time at which the state machine stopped, in Unix nanoseconds, or 0. It is
	// never reset. Raft keeps running, unlike after a request in haltRequests.
	applyStoppedAt atomic.Int64

	haltRequests    chan error    // reasons for the supervisor to stop Raft; has room for one
	restartRequired chan struct{} // closed when the node must be opened again

	mu            sync.Mutex                // not held while logging or waiting, since Status needs it
	name          string                    // of the state: stateJoining, stateFailed, ...; "" once Raft has started
	reason        string                    // explains name, or why the state machine stopped
	quarantined   []clusterinfo.Quarantined // files moved to quarantine since the start
	currentLeader leader                    // follows Raft with a delay (trackLeader)
	leaderChanged chan struct{}             // closed and replaced whenever currentLeader changes

	foundMember atomic.Pointer[peerInfo] // the running member that answered the last attempt to join, or nil
	// replaced is the text with which a leader has refused this node, because it counts another host with this
	// ID or has removed the ID. It is nil without such a refusal.
	replaced atomic.Pointer[string]
	refusals refusals

	absentVoters atomic.Pointer[clusterinfo.AbsentVoters] // nil unless this member has long been without a leader
}

// setJoining sets the reason why the node waits for its admission, and adds the causes that it knows.
func (s *nodeState) setJoining(reason string) {
	if text := s.refusals.failedHandshake(); text != "" {
		reason += "; " + text
	}
	if held := s.inspection.Held(); held != nil {
		reason = held.Error() + "; " + reason
	}
	s.set(stateJoining, reason)
}

// set sets the reason why Raft is not running, and logs it if it changed. Two empty strings
// mean that Raft is running.
func (s *nodeState) set(state, reason string) {
	s.mu.Lock()
	changed := s.name != state || s.reason != reason
	s.name = state
	s.reason = reason
	s.mu.Unlock()

	if !changed {
		return
	}
	switch state {
	case stateFailed:
		s.log.Error("replication stopped", slog.String("err", reason))
	case stateJoining:
		s.log.Info("looking for the cluster", slog.String("reason", reason))
	}
}

// setApplyStopped is called when the state machine stops applying entries.
func (s *nodeState) setApplyStopped(reason error) {
	s.mu.Lock()
	first := s.reason == ""
	s.reason = reason.Error()
	s.applyStoppedAt.CompareAndSwap(0, time.Now().UnixNano())
	s.mu.Unlock()

	if first {
		s.log.Error("state machine stopped", slog.Any("err", reason))
	}
}

// notRunningError returns the error for requests that need Raft on this node.
func (s *nodeState) notRunningError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return ErrStopped
	}
	if s.reason != "" {
		return fmt.Errorf("node %s is %s: %s", s.id, s.name, s.reason)
	}
	return fmt.Errorf("node %s is %s", s.id, s.name)
}

// requestHalt makes the supervisor stop Raft, permanently if isPermanentHalt says so.
func (s *nodeState) requestHalt(reason error) {
	trySend(s.haltRequests, reason) // one reason is sufficient
}

func (s *nodeState) addQuarantined(files ...clusterinfo.Quarantined) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quarantined = append(s.quarantined, files...)
}

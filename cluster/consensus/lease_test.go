package consensus

import (
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
)

// To start an election immediately, a node briefly shortens the heartbeat timeout
// (election_timer.go). Raft accepts this only if the lease is shorter.
func TestLeaseIsShorterThanHeartbeatTimeout(t *testing.T) {
	c := config.Default()
	c.Timeouts.Heartbeat = 500 * time.Millisecond
	c.Timeouts.LeaderLease = 500 * time.Millisecond
	n := &Node{resources: resources{id: "0", config: c, log: slog.New(slog.DiscardHandler)}}
	rc := n.raftConfig()
	rc.HeartbeatTimeout--
	if err := raft.ValidateConfig(rc); err != nil {
		t.Error(err)
	}
}

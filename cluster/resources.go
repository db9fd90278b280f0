package cluster

import (
	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/datadir"
)

// isStopping reports whether this node is shutting down. ErrStopped may also refer to a Raft
// instance that is being restarted.
func (n *Node) isStopping() bool {
	select {
	case <-n.stopped:
		return true
	default:
		return false
	}
}

// lastSnapshot returns the position of the newest snapshot of this node, or 0 if there is none.
func (n *Node) lastSnapshot() (index, term uint64) {
	if at := newestSnapshot(n.snaps); at != nil {
		return at.Index, at.Term
	}
	return 0, 0
}

// durable returns the index of the newest snapshot, or 0 if there is none.
func (n *Node) durable() uint64 {
	index, _ := n.lastSnapshot()
	return index
}

// currentCheckpoint returns the position and configuration of the newest snapshot.
func (n *Node) currentCheckpoint() (checkpoint datadir.Checkpoint) {
	if last := newestSnapshot(n.snaps); last != nil {
		checkpoint.Index, checkpoint.Term = last.Index, last.Term
		if len(last.Configuration.Servers) > 0 {
			checkpoint.Configuration = raft.EncodeConfiguration(last.Configuration)
		}
	}
	return checkpoint
}

func (n *Node) raftConfig() *raft.Config {
	t := n.config.Timeouts
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.id)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout, c.CommitTimeout = t.Heartbeat, t.Election, t.Lease(), t.Commit
	c.MaxAppendEntries = raftMaxAppend
	c.TrailingLogs = n.tuning.TrailingEntries
	c.SnapshotThreshold, c.SnapshotInterval = neverSnapshot, neverSnapshotTime
	c.NoSnapshotRestoreOnStart = true // the state machine persists its own state
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false // a removed node keeps answering queries and reports its removal
	c.BatchApplyCh = false     // it would disable the enqueue timeout, and one entry is in flight at a time
	c.Logger = newRaftLog(n.log, n.stopping.Load)
	return c
}

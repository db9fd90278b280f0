package replication

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// RejectOlderSnapshots returns the store of snapshots for Raft. It rejects a snapshot of another
// node that ends before the last entry applied by Raft. When a node is readmitted, two snapshots
// may be on their way, and the older one may arrive last. The Raft library would return to its
// index, request entries from the log that the newer snapshot replaced, and panic.
func RejectOlderSnapshots(s raft.SnapshotStore, applied func() uint64) raft.SnapshotStore {
	return snapshotStore{s, applied}
}

type snapshotStore struct {
	raft.SnapshotStore
	applied func() uint64 // index applied by Raft; called on the goroutine of Raft that receives snapshots
}

func (s snapshotStore) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, c, configIndex, t)
	if err != nil {
		return nil, err
	}
	return &receivedSink{SnapshotSink: sink, index: index, applied: s.applied}, nil
}

// receivedSink stores a snapshot of another node. Snapshots of this node bypass it.
type receivedSink struct {
	raft.SnapshotSink
	index   uint64
	applied func() uint64
}

func (s *receivedSink) Write(p []byte) (int, error) {
	if applied := s.applied(); applied > s.index {
		return 0, fmt.Errorf("the snapshot ends at index %d, but this node has already applied %d", s.index, applied)
	}
	return s.SnapshotSink.Write(p)
}

// LocalSnapshot is a snapshot of this node, which RejectOlderSnapshots does not check.
type LocalSnapshot struct{ raft.FSMSnapshot }

// Persist writes the snapshot.
func (s LocalSnapshot) Persist(to raft.SnapshotSink) error {
	if received, ok := to.(*receivedSink); ok {
		to = received.SnapshotSink
	}
	return s.FSMSnapshot.Persist(to)
}

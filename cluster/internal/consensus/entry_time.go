package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

// entryTime returns the time for the next log entry. The state machine starts and ends its deadlines
// by it. An estimate is accepted, since a quorum must suffice for writes.
func (r *raftInstance) entryTime() time.Time {
	now, _ := r.agreedTime(r.ctx)
	return now
}

// LastEntryTime returns the time of the newest entry with changes in the local log, or the zero time
// if there is none or it cannot be read.
func (n *Node) LastEntryTime() time.Time {
	r := n.state.running.Load()
	if r == nil {
		return time.Time{}
	}
	var l raft.Log
	for index := r.raft.LastIndex(); index > 0 && r.logs.GetLog(index, &l) == nil; index-- {
		if l.Type != raft.LogCommand {
			continue
		}
		if entry, err := record.DecodeEntry(l.Data); err == nil {
			return time.Unix(0, entry.Time)
		}
	}
	return time.Time{}
}

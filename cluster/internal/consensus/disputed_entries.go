package consensus

import (
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// The effect of a disputed change (record.IsDisputed) depends on the release that applied it. A node
// that replays it from the log could therefore diverge from those that applied it earlier. Each node
// removes such entries from its log once its checkpoint includes them, so that new and lagging nodes
// receive a snapshot instead.

// lastDisputedEntry returns the index of the last log entry with a disputed change, or 0. The search
// ends at the first entry of feature level 7, after which there are none.
func (r *raftInstance) lastDisputedEntry() (index uint64) {
	first, last, err := raftlog.Span(r.logs)
	var l raft.Log
	for i := max(first, 1); err == nil && i <= last && r.ctx.Err() == nil; i++ {
		if r.logs.GetLog(i, &l) != nil || l.Type != raft.LogCommand {
			continue
		}
		entry, err := record.DecodeEntry(l.Data)
		if err == nil && entry.Level >= record.AttributionLevel {
			break
		}
		if slices.ContainsFunc(entry.Changes, record.IsDisputed) {
			index = i
		}
	}
	return index
}

// dropDisputedEntries removes the log up to an index, and reports whether it did. It has to wait
// until the checkpoint includes that entry, and the log has a later one.
func (r *raftInstance) dropDisputedEntries(index, durable uint64) bool {
	if index > min(durable, r.raft.AppliedIndex()) || index >= r.raft.LastIndex() {
		return false
	}
	if err := r.logs.DropPrefix(index); err != nil {
		r.log.Warn("failed to trim the log", slog.Any("err", err))
		return false
	}
	r.log.Info("removed log entries that earlier releases apply differently", slog.Uint64("index", index))
	return true
}

package replication

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

const (
	// pipelineDepth is the maximum number of queued messages of a pipeline, and of unanswered ones.
	pipelineDepth = 256
	// maxCatchUp is the maximum number of missing entries that a pipeline sends before it leaves
	// this to the Raft library.
	maxCatchUp = 512
	// leadershipCheckInterval is the interval at which a pipeline checks whether this node is still
	// the leader.
	leadershipCheckInterval = 15 * time.Second
)

// appendPipeline sends entries to a follower while the leader is still writing them to its own
// disk. A change then takes as long as the slower of the two disks, not the sum of both (Ongaro's
// thesis, section 10.2.1). It does not wait for a response between entries (section 10.2.2).
//
// The Raft library sends entries after writing them to disk, and waits for each response. By then,
// the follower has usually received them, and answerFromPipeline returns its response. Only copies
// on disk count towards a majority: the leader's own copy counts when the library has written it,
// and a follower's when it has responded. If the leader's write fails, the followers have an entry
// that the leader lacks, as if it had crashed after sending it; the proposer is told that the
// outcome is unknown.
//
// A pipeline stops when a follower rejects a message. The library then determines the end of the
// follower's log, and the next pipeline starts there.
type appendPipeline struct {
	queue     chan raft.AppendEntriesRequest
	stopped   chan struct{} // closed when the pipeline stops
	connected bool          // has a connection
}

// startPipeline starts a pipeline to a follower whose log is known to match up to f.match, or
// assumed to match up to f.sent. The caller holds n.mu.
func (n *CommitNotifier) startPipeline(id raft.ServerID, f *follower) {
	pipeline := &appendPipeline{queue: make(chan raft.AppendEntriesRequest, pipelineDepth), stopped: make(chan struct{})}
	f.pipeline = pipeline
	n.trans.Spawn(func() { n.runPipeline(id, f, pipeline) })
}

// stopPipeline stops a pipeline. The caller holds n.mu.
func (n *CommitNotifier) stopPipeline(f *follower, pipeline *appendPipeline) {
	// Both goroutines of a pipeline call this, possibly after the next pipeline has started.
	if f.pipeline != pipeline {
		return
	}
	f.pipeline = nil
	f.sent = f.match
	f.notifiedCommit = 0
	close(pipeline.stopped)
	f.signalProgress()
}

// runPipeline connects and sends the queued messages, while a second goroutine records the responses.
// When either ends, the pipeline stops.
func (n *CommitNotifier) runPipeline(id raft.ServerID, f *follower, pipeline *appendPipeline) {
	stop := func() {
		n.mu.Lock()
		n.stopPipeline(f, pipeline)
		n.mu.Unlock()
	}
	defer stop()

	conn, err := n.trans.NetworkTransport.AppendEntriesPipeline(recipient(id, f.address))
	if err != nil {
		return
	}
	defer conn.Close()

	n.mu.Lock()
	pipeline.connected = true
	n.mu.Unlock()

	n.trans.Spawn(func() {
		defer conn.Close() // unblocks a sender that waits for room
		defer stop()
		for {
			select {
			case future := <-conn.Consumer():
				if !n.recordResponse(id, f, future) {
					return
				}
			case <-pipeline.stopped:
				return
			case <-n.trans.ctx.Done():
				return
			}
		}
	})

	check := time.NewTicker(leadershipCheckInterval)
	defer check.Stop()
	for {
		select {
		case m := <-pipeline.queue:
			if !n.setCommitIndex(f, &m) {
				continue
			}
			if _, err := conn.AppendEntries(&m, new(raft.AppendEntriesResponse)); err != nil {
				return
			}
		case <-check.C:
			if n.trans.IsReplicating != nil && !n.trans.isReplicatingTo(id, f.address, f.term) {
				return
			}
		case <-pipeline.stopped:
			return
		case <-n.trans.ctx.Done():
			return
		}
	}
}

// setCommitIndex sets the commit index of a message, limited to the entries that the follower has
// after it, and remembers it in f.notifiedCommit. It reports whether the message contains anything
// new for the follower.
func (n *CommitNotifier) setCommitIndex(f *follower, m *raft.AppendEntriesRequest) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.term == m.Term { // the library announces commits of earlier terms
		m.LeaderCommitIndex = max(m.LeaderCommitIndex, n.index)
	}
	// n.index omits entries that the state machine does not see. A follower that does not learn of
	// their commit takes no snapshot of them.
	m.LeaderCommitIndex = min(max(m.LeaderCommitIndex, f.leaderCommit), endIndex(m))
	if len(m.Entries) == 0 && f.notifiedCommit >= m.LeaderCommitIndex {
		return false
	}
	f.notifiedCommit = max(f.notifiedCommit, m.LeaderCommitIndex)
	return true
}

// endIndex returns the index of the last entry of a follower that accepts m.
func endIndex(m *raft.AppendEntriesRequest) uint64 { return m.PrevLogEntry + uint64(len(m.Entries)) }

// recordResponse records a response and reports whether the pipeline can continue.
func (n *CommitNotifier) recordResponse(id raft.ServerID, f *follower, future raft.AppendFuture) bool {
	err := future.Error()
	resp := future.Response()
	m := future.Request()
	if n.trans.checkDisk(id, f.address) != nil {
		return false
	}

	n.trans.recordExchange(id, future.Start(), err)
	if err != nil {
		return false
	}
	n.trans.confirmations.record(id, m.Term, future.Start(), resp)
	if !resp.Success || resp.Term > m.Term {
		n.recordRejected(id, m.Term)
		return false
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	f.match = max(f.match, endIndex(m))
	f.resp = *resp
	f.signalProgress()
	return true
}

// enqueue adds a message to the pipeline's queue. It returns false if the queue is full. The caller
// holds n.mu.
func (f *follower) enqueue(m raft.AppendEntriesRequest) bool {
	select {
	case f.pipeline.queue <- m:
		f.sent = max(f.sent, endIndex(&m))
		return true
	default:
		return false
	}
}

// AppendParallel sends entries that this leader is about to write after last. It sends them to all
// followers that have, or are being sent, all previous entries. On a follower it has no effect,
// since no node accepts its entries in the term of its leader.
func (n *CommitNotifier) AppendParallel(last raftlog.End, entries []*raft.Log) {
	n.signalAppended(entries[len(entries)-1].Index)
	term := entries[0].Term
	if entries[0].Index != last.Index+1 || n.trans.isHalted() {
		return
	}

	for _, e := range entries {
		if e.Term != term || e.Type == raft.LogConfiguration {
			return // may change the recipients, so it is sent after it is on disk
		}
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if entries[0].Type == raft.LogNoop && n.trans.Followers != nil {
		n.startPipelines(term, last) // first entry of a new leader
	}

	for _, f := range n.followers {
		if f.term != term || f.pipeline == nil || !n.sendMissing(f, last) {
			continue
		}
		f.enqueue(raft.AppendEntriesRequest{
			RPCHeader: n.header, Term: term, PrevLogEntry: last.Index, PrevLogTerm: last.Term, Entries: entries,
		})
	}
}

// sendMissing sends entries that are in the log but were not sent to the follower, if there are
// few. It reports whether the follower has, or is being sent, all entries up to last. The caller
// holds n.mu.
func (n *CommitNotifier) sendMissing(f *follower, last raftlog.End) bool {
	if f.sent >= last.Index {
		return f.sent == last.Index
	}
	if last.Index-f.sent > maxCatchUp || n.trans.Entries == nil {
		return false
	}

	var before raft.Log // the entry before the next message, whose term that message needs
	if f.sent > 0 && n.trans.Entries.GetLog(f.sent, &before) != nil {
		return false
	}
	for f.sent < last.Index {
		m := raft.AppendEntriesRequest{RPCHeader: n.header, Term: f.term, PrevLogEntry: f.sent, PrevLogTerm: before.Term}
		for i, size := f.sent+1, 0; i <= last.Index && len(m.Entries) < n.trans.config.MaxAppendEntries && size < maxMessageBytes; i++ {
			e := new(raft.Log)
			if n.trans.Entries.GetLog(i, e) != nil || raftlog.CheckSendable(e) != nil {
				return false
			}
			m.Entries = append(m.Entries, e)
			size = size + len(e.Data)
			before = *e
		}

		if !f.enqueue(m) {
			return false
		}
	}
	return true
}

// answerFromPipeline answers a message of the Raft library with the follower's response on the
// pipeline, if the follower was sent the first of its entries or can be sent it now. It waits for
// that response and removes the entries that the follower does not have yet from the message, since
// the library counts all entries in it; the library then sends the others. For a message without
// entries to a distant node, it does not wait, because the library would not count other responses
// in the meantime. If it returns false, the message must be sent.
func (n *CommitNotifier) answerFromPipeline(
	id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) bool {
	if args.PrevLogEntry == 0 {
		return false
	}

	hasFreshAnswer := n.trans.hasFreshAnswer(id)
	first := args.PrevLogEntry + 1
	n.mu.Lock()
	defer n.mu.Unlock()

	f := n.followers[id]
	isConnected := f != nil && f.pipeline != nil && f.pipeline.connected
	if !isConnected || f.term != args.Term || f.address != to {
		return false
	}
	f.leaderCommit = max(f.leaderCommit, args.LeaderCommitIndex)

	if len(args.Entries) == 0 {
		hasFreshSuccess := hasFreshAnswer && f.resp.Success
		if !hasFreshSuccess || !n.trans.isDistant(id) || f.match < args.PrevLogEntry {
			return false
		}
		*resp = cloneResponse(f.resp)
		return f.notifiedCommit >= min(args.LeaderCommitIndex, endIndex(args)) || f.enqueue(*args)
	}

	pipeline := f.pipeline
	// The pipeline can take the message only if it leaves no gap. It gets a copy, since it may send
	// it after this call has returned.
	if first > f.sent {
		m := *args
		m.Entries = slices.Clone(args.Entries)
		if first != f.sent+1 || !f.enqueue(m) {
			return false
		}
	}

	// The library counts each response as contact, so an old one would extend its lease.
	if f.match >= first && !hasFreshAnswer {
		return false
	}

	// Wait until the follower has the first entry, or the pipeline stops.
	for f.match < first && f.pipeline == pipeline {
		progress := f.progress
		n.mu.Unlock()
		select {
		case <-progress: // responses have a timeout
		case <-n.trans.ctx.Done():
		}
		n.mu.Lock()
		if n.trans.ctx.Err() != nil {
			return false
		}
	}
	if f.match < first {
		return false
	}

	args.Entries = args.Entries[:min(uint64(len(args.Entries)), f.match-args.PrevLogEntry)]
	*resp = cloneResponse(f.resp)
	return true
}

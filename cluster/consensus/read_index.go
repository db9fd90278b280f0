package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// ErrUnconfirmed means that no leader with a quorum confirmed the index for a linearizable read in
// time.
var ErrUnconfirmed = errors.New("read not confirmed")

// ReadIndex makes subsequent local reads linearizable. It waits until this node has applied every
// change that was acknowledged before the call, and returns the corresponding index. It can be
// called on any node. If ctx has no deadline, the timeout is timeouts.propose. The error wraps
// ErrUnconfirmed.
func (n *Node) ReadIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := withDefaultTimeout(ctx, n.ScaleTimeout(n.config.Timeouts.Propose))
	defer cancel()

	index, err := n.reader.confirmIndex(ctx)
	if err == nil {
		err = n.WaitApplied(ctx, index)
	}
	if err == nil {
		err = n.waitWhileNew(ctx) // callers build their changes for the level that they read
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return index, nil
}

// indexReader obtains the index for a linearizable read from the readConfirmer of the leader, which
// may be this node. It is safe for concurrent use.
type indexReader struct {
	*resources
	state *nodeState
}

// confirmIndex queries the leader and retries if that fails, since it changes nothing.
func (ir *indexReader) confirmIndex(ctx context.Context) (uint64, error) {
	pause := minBackoff
	lastErr := errors.New("no response in time")

	for {
		index, err := ir.confirmIndexOnce(ctx)
		switch {
		case err == nil:
			return index, nil
		case ir.hasStopped():
			return 0, ErrStopped
		case !isContextError(err):
			lastErr = err
		}

		if ctx.Err() == nil {
			ir.state.waitForLeaderChange(ctx, &pause)
		}
		if ctx.Err() != nil {
			return 0, lastErr
		}
	}
}

func (ir *indexReader) confirmIndexOnce(ctx context.Context) (uint64, error) {
	r, leader, changed, err := ir.state.findLeader()
	if err != nil {
		return 0, err
	}
	if r != nil {
		return r.reads.confirm(ctx)
	}
	return ir.askLeader(ctx, leader.id, changed)
}

// askLeader calls another node for the index. It gives up once changed is closed, which may be nil.
func (ir *indexReader) askLeader(ctx context.Context, leader string, changed <-chan struct{}) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, peerconn.TimeLeft(ctx, maxForwardTime))
	defer cancel()
	request := binary.BigEndian.AppendUint32(nil, uint32(peerconn.TimeLeft(ctx, maxForwardTime).Milliseconds()))

	answer, err := ir.calls.CallUntil(ctx, changed, leader, callRead, request)
	if err == nil && len(answer) != 8 {
		err = fmt.Errorf("%w: an index of %d bytes", errInvalidCall, len(answer))
	}
	if err != nil {
		return 0, fmt.Errorf("query leader %s: %w", leader, err)
	}

	return binary.BigEndian.Uint64(answer), nil
}

// onRead answers callRead. The request is timeout[4] in milliseconds, and the response index[8].
func (ir *indexReader) onRead(ctx context.Context, payload []byte) ([]byte, error) {
	if len(payload) != 4 {
		return nil, fmt.Errorf("%w: a timeout of %d bytes", errInvalidCall, len(payload))
	}

	timeout := min(time.Duration(binary.BigEndian.Uint32(payload))*time.Millisecond, maxForwardTime)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	r := ir.state.running.Load()
	if r == nil {
		return nil, ir.state.notRunningError()
	}
	index, err := r.reads.confirm(ctx)
	if err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint64(nil, index), nil
}

// readCheckInterval is the interval at which a waiting read checks what sends no signal: the end of
// the leadership, and the first commit of a term.
const readCheckInterval = 10 * time.Millisecond

// readConfirmer confirms reads at the leader without writing to the log (Ongaro's thesis, section
// 6.4). Concurrent reads share a round. At most one is running, and one more is waiting.
type readConfirmer struct {
	*raftInstance
	wake          chan struct{}
	committedTerm uint64 // latest term in which this node has committed an entry; only used by run

	mu   sync.Mutex
	next *readRound // not started yet; new reads share it
}

type readRound struct {
	done  chan struct{}
	index uint64
	err   error
}

// confirm returns an index that this leader has applied, and that includes every change that any
// node had applied before the call.
func (c *readConfirmer) confirm(ctx context.Context) (uint64, error) {
	if err := c.mayAppend(); err != nil {
		return 0, err
	}

	c.mu.Lock()
	if c.next == nil {
		c.next = &readRound{done: make(chan struct{})}
	}
	round := c.next
	c.mu.Unlock()
	signal(c.wake)

	select {
	case <-round.done:
		return round.index, round.err
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-c.ctx.Done():
		return 0, ErrStopped
	}
}

// run runs the rounds until the Raft instance is closed.
func (c *readConfirmer) run() {
	for {
		select {
		case <-c.wake:
		case <-c.ctx.Done():
			return
		}

		c.mu.Lock()
		round := c.next
		// A read must not join a round that has started: its heartbeats may precede the read.
		c.next = nil
		c.mu.Unlock()

		if round != nil {
			round.index, round.err = c.runRound()
			close(round.done)
		}
	}
}

// runRound confirms the leadership, and returns the index for the reads of one round once it is applied.
// That is the last committed command or configuration: other entries never reach the state machine, so no
// node would apply their index.
func (c *readConfirmer) runRound() (uint64, error) {
	term := c.raft.CurrentTerm()
	if err := c.waitForMajority(term); err != nil {
		return 0, err
	}

	durable := c.snapshotIndex() // read first, so that the applied index includes it
	index, err := c.position().ReadIndex(durable, func(index uint64) (bool, error) {
		var e raft.Log
		err := c.logs.GetLog(index, &e)
		return raftlog.Applies(&e), err
	})

	for err == nil && c.applied() < index {
		ctx, cancel := context.WithTimeout(c.ctx, readCheckInterval)
		if c.waitApplied(ctx, index) != nil {
			err = c.checkLeading(term)
		}
		cancel()
	}
	return index, err
}

// waitForMajority waits until the commit index includes all earlier terms, and a majority proves
// that there was no later term when it was called.
func (c *readConfirmer) waitForMajority(term uint64) error {
	start := time.Now()
	// This only makes Raft send heartbeats now. Its result proves nothing: it counts responses to
	// earlier messages, and those of non-voters.
	c.raft.VerifyLeader()

	tick := time.NewTicker(readCheckInterval)
	defer tick.Stop()

	for {
		// The channel is obtained before the check, so that no confirmation in between is missed.
		confirmed := c.transport.NextConfirmation()
		if err := c.checkLeading(term); err != nil {
			return err
		}
		if c.hasCommitted(term) && c.transport.IsTermConfirmed(c.raft.GetConfiguration().Configuration(), term, start) {
			return nil
		}

		select {
		case <-confirmed:
		case <-tick.C:
		}
	}
}

// hasCommitted reports whether an entry of a term is committed.
func (c *readConfirmer) hasCommitted(term uint64) bool {
	var e raft.Log
	if c.committedTerm != term && c.logs.GetLog(c.raft.CommitIndex(), &e) == nil && e.Term == term {
		c.committedTerm = term
	}
	return c.committedTerm == term
}

// checkLeading returns an error unless this node leads a term and applies entries.
func (c *readConfirmer) checkLeading(term uint64) error {
	switch {
	case c.ctx.Err() != nil || c.hasStopped():
		return ErrStopped
	case c.raft.State() != raft.Leader || c.raft.CurrentTerm() != term:
		return fmt.Errorf("node %s is not the leader", c.id)
	}
	return c.checkApplying()
}

package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/batch"
	"github.com/eider-dns/eider/cluster/port"
)

// ErrUnconfirmed means that no leader with a quorum confirmed the index for a linearizable read in
// time.
var ErrUnconfirmed = errors.New("read not confirmed")

// ReadIndex makes subsequent local reads linearizable. It waits until this node has applied every
// change that was acknowledged before the call, and returns the corresponding index. It can be
// called on any node. If ctx has no deadline, the timeout is timeouts.propose. The error wraps
// ErrUnconfirmed.
func (n *Node) ReadIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := withDefaultTimeout(ctx, n.Patience(n.config.Timeouts.Propose))
	defer cancel()
	index, err := n.confirmIndex(ctx)
	if err == nil {
		err = n.WaitApplied(ctx, index)
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return index, nil
}

// confirmIndex queries the leader and retries if that fails, since it changes nothing.
func (n *Node) confirmIndex(ctx context.Context) (uint64, error) {
	pause := minBackoff
	lastErr := errors.New("no response in time")
	for {
		index, err := n.confirmIndexOnce(ctx)
		switch {
		case err == nil:
			return index, nil
		case n.isStopping():
			return 0, ErrStopped
		case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled):
			lastErr = err
		}
		if ctx.Err() == nil {
			n.waitForLeaderChange(ctx, &pause)
		}
		if ctx.Err() != nil {
			return 0, lastErr
		}
	}
}

func (n *Node) confirmIndexOnce(ctx context.Context) (uint64, error) {
	r, leader, changed, err := n.findLeader()
	if err != nil {
		return 0, err
	}
	if r != nil {
		return r.confirmIndex(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, port.TimeLeft(ctx, maxForwardTime))
	defer cancel()
	request := binary.BigEndian.AppendUint32(nil, uint32(port.TimeLeft(ctx, maxForwardTime).Milliseconds()))
	answer, err := n.calls.CallUntil(ctx, changed, leader.address, callRead, request)
	if err == nil && len(answer) != 8 {
		err = fmt.Errorf("%w: an index of %d bytes", errInvalidCall, len(answer))
	}
	if err != nil {
		return 0, fmt.Errorf("query leader %s: %w", leader.id, err)
	}
	return binary.BigEndian.Uint64(answer), nil
}

// onRead answers callRead.
func (n *Node) onRead(ctx context.Context, payload []byte) ([]byte, error) {
	if len(payload) != 4 {
		return nil, fmt.Errorf("%w: a timeout of %d bytes", errInvalidCall, len(payload))
	}
	timeout := min(time.Duration(binary.BigEndian.Uint32(payload))*time.Millisecond, maxForwardTime)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := n.running.Load()
	if r == nil {
		return nil, n.notRunningError()
	}
	index, err := r.confirmIndex(ctx)
	if err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint64(nil, index), nil
}

// readBarriers lets concurrent reads share log entries. At most one barrier is being committed, and
// one more is waiting, however many reads there are.
type readBarriers struct {
	wake chan struct{}
	mu   sync.Mutex
	next *barrier // not appended yet; new reads share it
}

type barrier struct {
	done  chan struct{}
	index uint64
	err   error
}

func newBarriers() *readBarriers { return &readBarriers{wake: make(chan struct{}, 1)} }

// confirmIndex commits an entry that is appended after the call, and returns the index that this
// leader had applied by then. Raft's VerifyLeader is not sufficient: a heartbeat sent before the
// call satisfies it, and it does not cover entries of previous terms.
func (r *raftInstance) confirmIndex(ctx context.Context) (uint64, error) {
	if err := r.mayAppend(); err != nil {
		return 0, err
	}
	r.reads.mu.Lock()
	b := r.reads.next
	if b == nil {
		b = &barrier{done: make(chan struct{})}
		r.reads.next = b
	}
	r.reads.mu.Unlock()
	select {
	case r.reads.wake <- struct{}{}:
	default:
	}
	select {
	case <-b.done:
		return b.index, b.err
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-r.ctx.Done():
		return 0, ErrStopped
	}
}

// serveReads commits the barriers until r is closed.
func (r *raftInstance) serveReads() {
	for {
		select {
		case <-r.reads.wake:
		case <-r.ctx.Done():
			return
		}
		r.reads.mu.Lock()
		b := r.reads.next
		r.reads.next = nil
		r.reads.mu.Unlock()
		if b == nil {
			continue
		}
		b.err = r.mayAppend()
		if b.err == nil { // may have changed while the previous barrier was being committed
			b.err = r.await(r.raft.Barrier(batch.EnqueueTimeout))
		}
		if b.err == nil {
			b.err = r.checkApplying() // otherwise, acknowledged entries before the barrier may not be applied
		}
		b.index = r.node.Applied()
		close(b.done)
	}
}

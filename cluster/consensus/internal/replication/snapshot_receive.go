package replication

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// receiveWindow is the maximum number of bytes accepted ahead of the next missing byte.
const receiveWindow = 2 * maxSendWindow * pieceSize

// snapshotReceiver reassembles a snapshot that arrives in pieces (snapshot_send.go). Raft reads it
// like a single message.
type snapshotReceiver struct {
	id   [16]byte
	size int64

	mu       sync.Mutex
	consumed int64            // number of bytes that Raft has read
	pending  map[int64][]byte // pieces that Raft has not read, by offset
	progress chan struct{}    // closed when a piece arrives or Raft reads one

	cancel context.CancelCauseFunc
	ctx    context.Context
	done   chan struct{} // closed when Raft has responded
	resp   raft.InstallSnapshotResponse
	err    error
}

var (
	errOtherSnapshot = errors.New("replaced by another snapshot")
	errInvalidPiece  = errors.New("invalid call")
)

// ReceiveSnapshot answers Options.CallSnapshot of another node.
func (t *Transport) ReceiveSnapshot(ctx context.Context, payload []byte) ([]byte, error) {
	if len(payload) < 17 {
		return nil, fmt.Errorf("%w: truncated", errInvalidPiece)
	}
	op := payload[0]
	snapshotID := [16]byte(payload[1:17])
	payload = payload[17:]
	if op == opBegin {
		receiver, err := t.startReceiver(ctx, snapshotID, payload)
		if err != nil {
			return nil, err
		}
		return binary.BigEndian.AppendUint64(nil, uint64(receiver.received())), nil
	}
	t.receiverMu.Lock()
	receiver := t.receiver
	t.receiverMu.Unlock()
	switch {
	case receiver == nil || receiver.id != snapshotID:
		return nil, errOtherSnapshot
	case op == opEnd:
		select {
		case <-receiver.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if receiver.err != nil {
			return nil, receiver.err
		}
		return json.Marshal(receiver.resp)
	case op != opPiece || len(payload) < 8:
		return nil, fmt.Errorf("%w: truncated", errInvalidPiece)
	}
	err := receiver.addPiece(ctx, int64(binary.BigEndian.Uint64(payload)), payload[8:])
	if received := receiver.received(); received < receiver.size { // after the last piece, it may already have been reset
		t.stream.Furthest.Reach(received) // the stream itself sees the snapshot only in steps of 256 KiB
	}
	return nil, err
}

// startReceiver returns the receiver of a snapshot. It starts a new one if necessary, and cancels
// that of any other snapshot.
func (t *Transport) startReceiver(ctx context.Context, snapshotID [16]byte, message []byte) (*snapshotReceiver, error) {
	t.receiverMu.Lock()
	defer t.receiverMu.Unlock()

	if receiver := t.receiver; receiver != nil {
		if receiver.id == snapshotID {
			return receiver, nil
		}
		receiver.cancel(errOtherSnapshot)
		select {
		case <-receiver.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}

	var offer snapshotOffer
	if err := json.Unmarshal(message, &offer); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidPiece, err)
	}
	args := offer.InstallSnapshotRequest
	if t.CheckSnapshot != nil {
		if err := t.CheckSnapshot(offer.Terms.WithSnapshot(args.LastLogIndex, args.LastLogTerm)); err != nil {
			return nil, err
		}
	}

	receiver := newSnapshotReceiver(t.ctx, snapshotID, args.Size)
	t.receiver = receiver
	go func() {
		defer close(receiver.done)
		local := t.localTransport(0) // the receiver has a timeout of its own
		defer local.Close()
		receiver.err = local.InstallSnapshot(t.config.LocalID, t.LocalAddr(), &args, &receiver.resp, receiver)

		// Everything in the snapshot is applied here: the leader continues after it.
		if receiver.err != nil && t.Applied() >= args.LastLogIndex {
			receiver.err = nil
			receiver.resp = raft.InstallSnapshotResponse{RPCHeader: args.RPCHeader, Term: args.Term, Success: true}
		}
	}()
	return receiver, nil
}

func newSnapshotReceiver(ctx context.Context, snapshotID [16]byte, size int64) *snapshotReceiver {
	r := &snapshotReceiver{
		id:       snapshotID,
		size:     size,
		pending:  map[int64][]byte{},
		progress: make(chan struct{}),
		done:     make(chan struct{}),
	}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	return r
}

// received returns the number of bytes received without a gap.
func (r *snapshotReceiver) received() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	end := r.consumed
	for len(r.pending[end]) > 0 {
		end += int64(len(r.pending[end]))
	}
	return end
}

// signalProgress wakes all waiting goroutines. The caller holds r.mu.
func (r *snapshotReceiver) signalProgress() {
	close(r.progress)
	r.progress = make(chan struct{})
}

// addPiece stores a piece. It waits while the piece is outside the receive window.
func (r *snapshotReceiver) addPiece(ctx context.Context, offset int64, data []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(data) == 0 || offset < 0 || offset+int64(len(data)) > r.size {
		return fmt.Errorf("%w: data beyond the end", errInvalidPiece)
	}
	select {
	case <-r.done:
		if r.err != nil { // further pieces would be in vain
			return r.err
		}
	default:
	}
	for offset >= r.consumed+receiveWindow {
		progress := r.progress
		r.mu.Unlock()
		var err error
		select {
		case <-progress:
		case <-r.done:
			err = errors.Join(errOtherSnapshot, r.err)
		case <-ctx.Done():
			err = ctx.Err()
		}
		r.mu.Lock()
		if err != nil {
			return err
		}
	}
	// A sender that resumes may repeat pieces that Raft has already read.
	if offset >= r.consumed {
		r.pending[offset] = data
		r.signalProgress()
	}
	return nil
}

// Read implements io.Reader for Raft. It waits for the next piece.
func (r *snapshotReceiver) Read(buf []byte) (int, error) {
	timeout := time.NewTimer(snapshotIdleTimeout)
	defer timeout.Stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		if r.consumed == r.size {
			return 0, io.EOF
		}
		if data := r.pending[r.consumed]; len(data) > 0 {
			n := copy(buf, data)
			delete(r.pending, r.consumed)
			r.consumed += int64(n)
			if n < len(data) {
				r.pending[r.consumed] = data[n:]
			}
			r.signalProgress()
			return n, nil
		}
		progress := r.progress
		r.mu.Unlock()
		var err error
		select {
		case <-progress:
			timeout.Reset(snapshotIdleTimeout) // pieces may overtake the next one
		case <-r.ctx.Done():
			err = context.Cause(r.ctx)
		case <-timeout.C:
			err = fmt.Errorf("received nothing more of the snapshot for %v", snapshotIdleTimeout)
		}
		r.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
}

package replication

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/util/sleep"
)

// A snapshot is sent to a follower in pieces, each as a separate call on a dedicated connection.
// The Raft library would send it as a single message, and all of it again when the connection
// breaks.
const (
	// minPieceSize and pieceSize are the initial and maximum sizes of a piece, in bytes.
	minPieceSize, pieceSize = 2 << 10, 60 << 10
	// initialSendWindow and maxSendWindow are the initial and maximum numbers of pieces in flight.
	// The maximum is 15 MiB, which saturates 600 Mbit/s with a round trip of 200 ms.
	initialSendWindow, maxSendWindow = 16, 256
	// minSendWindow is the minimum number of pieces in flight on a slow connection.
	minSendWindow = 4
	// maxQueueDelay is the time for which a piece may wait on the connection behind others. It also
	// delays other traffic to the follower.
	maxQueueDelay = 50 * time.Millisecond
	// slowQueueDelay is the delay from which pieces become smaller, since even minSendWindow full ones
	// are too many for a slow link. It leaves time for the polls of the leader.
	slowQueueDelay = 400 * time.Millisecond
	// snapshotIdleTimeout is the time without any piece after which either side gives up.
	snapshotIdleTimeout = 20 * time.Second
	// sendRetryDelay is the pause between attempts.
	sendRetryDelay = 250 * time.Millisecond
)

// Operations of Options.CallSnapshot. The payload is op[1] id[16], followed by:
const (
	opBegin byte = iota // snapshotOffer as JSON; the response is the number of bytes received so far[8]
	opPiece             // offset[8] data; the response is empty
	opEnd               // nothing; the response, after the snapshot is installed, is that of Raft as JSON
)

// snapshotOffer describes a snapshot.
type snapshotOffer struct {
	raft.InstallSnapshotRequest
	Terms progress.Terms `json:",omitempty"`
}

// snapshotPiece is a piece that is in flight or must be sent again.
type snapshotPiece struct {
	offset int64
	data   []byte
	sent   time.Time
	err    error
}

// snapshotSender sends a snapshot to a follower.
type snapshotSender struct {
	call   func(ctx context.Context, op byte, payload []byte) ([]byte, error)
	args   *raft.InstallSnapshotRequest
	terms  progress.Terms
	data   io.Reader
	read   int64           // number of bytes read from data
	pieces []snapshotPiece // pieces read from data, starting with the first unacknowledged one; the data of acknowledged pieces is nil
	window int             // maximum number of pieces in flight

	nextSize     int64 // size of the next piece, unless it is below minPieceSize
	acknowledged int   // number of pieces

	minLatency    time.Duration // minimum response time; time.Hour before the first response
	recentLatency time.Duration // the same for the current samples
	samples       int           // responses since adjustWindow last evaluated them
}

// errSnapshotUnreadable means that the local snapshot cannot be read. The transfer cannot resume, since the
// failed read may have consumed bytes: later pieces would be sent with the wrong offsets. Raft opens the
// snapshot again for its next attempt.
var errSnapshotUnreadable = errors.New("read the snapshot")

// InstallSnapshot sends a snapshot in pieces. It handles failures like AppendEntries.
func (t *Transport) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	target = t.withDisk(id, target)
	if err := t.sendSnapshot(id, target, args, resp, data); err != nil {
		t.waitUntilReachable(id, target, args.Term)
		return err
	}
	return t.checkDisk(id, target)
}

// sendSnapshot sends a snapshot. If the connection breaks, it continues where it stopped.
func (t *Transport) sendSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	to, destination := recipient(id, target)
	if targets := t.stream.Targets(); targets != nil {
		destination, _ = targets.ServerAddr(to) // never fails
	}

	var snapshotID [16]byte
	rand.Read(snapshotID[:]) // never fails
	s := &snapshotSender{
		args:          args,
		data:          data,
		window:        initialSendWindow,
		minLatency:    time.Hour,
		recentLatency: time.Hour,
		call: func(ctx context.Context, op byte, payload []byte) ([]byte, error) {
			request := append(append(make([]byte, 0, 17+len(payload)), op), snapshotID[:]...) // op[1] id[16]
			return t.CallSnapshot(ctx, destination, append(request, payload...))
		},
	}
	if t.Terms != nil {
		s.terms = t.Terms(args.LastLogIndex)
	}

	var remote peerconn.RemoteError
	for lastProgress := time.Now(); ; {
		before := s.acknowledged
		err := s.sendOnce(t.ctx, resp)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errSnapshotUnreadable):
			return err
		case errors.As(err, &remote): // the follower has responded with an error
			return err
		case s.acknowledged > before:
			lastProgress = time.Now()
		}

		if time.Since(lastProgress) > snapshotIdleTimeout || !t.isReplicatingTo(id, target, args.Term) {
			return err
		}
		s.window = minSendWindow // the link may have become slower
		t.Log.Info("resuming the transfer of a snapshot",
			slog.String("to", string(id)), slog.Int64("bytes", s.read), slog.Int64("total", args.Size), slog.Any("err", err))
		if !sleep.For(t.ctx, sendRetryDelay) {
			return peerconn.ErrClosed
		}
	}
}

// sendOnce sends the remaining pieces and waits until the snapshot is installed. It returns when
// the connection breaks.
func (s *snapshotSender) sendOnce(ctx context.Context, resp *raft.InstallSnapshotResponse) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	message, err := json.Marshal(snapshotOffer{*s.args, s.terms})
	if err != nil {
		return err
	}
	beginCtx, cancelBegin := context.WithTimeout(ctx, snapshotIdleTimeout)
	defer cancelBegin()
	answer, err := s.call(beginCtx, opBegin, message)
	if err != nil {
		return err
	}
	if len(answer) != 8 {
		return fmt.Errorf("%w: %d bytes", errInvalidPiece, len(answer))
	}

	// Drop the pieces that the follower has received in an earlier attempt.
	for received := int64(binary.BigEndian.Uint64(answer)); len(s.pieces) > 0 && s.pieces[0].offset < received; {
		s.pieces = s.pieces[1:]
	}

	if err := s.sendPieces(ctx); err != nil {
		return err
	}
	if answer, err = s.call(ctx, opEnd, nil); err != nil {
		return err
	}
	return json.Unmarshal(answer, resp)
}

// sendPieces sends all pieces that the follower has not acknowledged.
func (s *snapshotSender) sendPieces(ctx context.Context) error {
	sent := make(chan snapshotPiece, maxSendWindow)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	// A single piece has no timeout, since it may wait behind others that do arrive.
	idle := time.AfterFunc(snapshotIdleTimeout, func() { cancel(fmt.Errorf("no response for %v", snapshotIdleTimeout)) })
	defer idle.Stop()

	inFlight := 0
	for next := 0; ; { // next is the index in s.pieces of the next piece to send
		for inFlight < s.window {
			if next < len(s.pieces) && s.pieces[next].data == nil { // acknowledged before the connection broke
				next++
				continue
			}

			if next == len(s.pieces) {
				data := make([]byte, min(max(s.nextSize, minPieceSize), s.args.Size-s.read))
				if len(data) == 0 { // the whole snapshot has been read
					break
				}
				if _, err := io.ReadFull(s.data, data); err != nil {
					return fmt.Errorf("%w: %w", errSnapshotUnreadable, err)
				}
				s.pieces = append(s.pieces, snapshotPiece{offset: s.read, data: data})
				s.read += int64(len(data))
			}

			piece := s.pieces[next]
			next++
			inFlight++
			go func() {
				piece.sent = time.Now()
				message := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(piece.data)), uint64(piece.offset))
				_, piece.err = s.call(ctx, opPiece, append(message, piece.data...))
				sent <- piece
			}()
		}
		if inFlight == 0 {
			return nil
		}

		piece := <-sent
		inFlight--
		if piece.err != nil {
			return cmp.Or(context.Cause(ctx), piece.err)
		}

		idle.Reset(snapshotIdleTimeout)
		s.acknowledged++
		latency := time.Since(piece.sent)
		s.adjustWindow(latency)
		s.adjustSize(int64(len(piece.data)), latency)

		// Acknowledgments arrive in any order. A piece leaves the list once all before it have left.
		for i := range s.pieces {
			if s.pieces[i].offset == piece.offset {
				s.pieces[i].data = nil
				break
			}
		}
		for len(s.pieces) > 0 && s.pieces[0].data == nil {
			s.pieces = s.pieces[1:]
			next--
		}
	}
}

// adjustWindow adapts the number of pieces in flight to the connection, so that the queue remains
// short. It uses the fastest response in each window: a queue delays all pieces, while a busy host
// delays only some.
func (s *snapshotSender) adjustWindow(latency time.Duration) {
	s.minLatency = min(s.minLatency, latency)
	s.recentLatency = min(s.recentLatency, latency)
	s.samples++
	if s.samples < s.window {
		return
	}

	switch queueDelay := s.recentLatency - s.minLatency; {
	case queueDelay < maxQueueDelay/2:
		s.window = min(s.window*3/2+1, maxSendWindow)
	case queueDelay > maxQueueDelay:
		s.window = max(s.window*4/5, minSendWindow)
	}

	s.samples = 0
	s.recentLatency = time.Hour
}

// adjustSize derives the size of the next piece from an acknowledged one. It at most doubles.
func (s *snapshotSender) adjustSize(size int64, latency time.Duration) {
	// With this lower bound of the delay, the factor below is at most 2.
	queueDelay := max(latency-s.minLatency, slowQueueDelay/2)
	s.nextSize = min(size*int64(slowQueueDelay)/int64(queueDelay), pieceSize)
}

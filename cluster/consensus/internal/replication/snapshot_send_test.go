package replication

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A snapshot arrives complete, and pieces received before a connection broke are not sent again.
func TestSnapshotTransferResumes(t *testing.T) {
	const size = 5<<20 + 7
	original := make([]byte, size)
	for i := range original {
		original[i] = byte(rand.Uint32())
	}
	r := newSnapshotReceiver(t.Context(), [16]byte{}, size)
	got := make(chan []byte, 1)
	go func() {
		data, err := io.ReadAll(r)
		assert.NoError(t, err)
		got <- data
		r.resp.Success = true
		close(r.done)
	}()
	errLost := errors.New("connection lost")
	var sent, pieces atomic.Int64
	s := &snapshotSender{
		args:          &raft.InstallSnapshotRequest{Size: size},
		data:          bytes.NewReader(original),
		window:        initialSendWindow,
		minLatency:    time.Hour,
		recentLatency: time.Hour,
		call: func(ctx context.Context, op byte, payload []byte) ([]byte, error) {
			switch op {
			case opBegin:
				return binary.BigEndian.AppendUint64(nil, uint64(r.received())), nil
			case opEnd:
				<-r.done
				return json.Marshal(r.resp)
			}
			sent.Add(int64(len(payload) - 8))
			if pieces.Add(1)%20 == 0 {
				return nil, errLost
			}
			return nil, r.addPiece(ctx, int64(binary.BigEndian.Uint64(payload)), payload[8:])
		},
	}
	var resp raft.InstallSnapshotResponse
	failures := 0
	for err := s.sendOnce(t.Context(), &resp); err != nil; err = s.sendOnce(t.Context(), &resp) {
		failures++
		require.ErrorIs(t, err, errLost)
		require.LessOrEqual(t, failures, size/minPieceSize)
	}
	require.True(t, resp.Success)
	isIntact := bytes.Equal(<-got, original)
	assert.True(t, isIntact, "received a different snapshot")
	assert.NotZero(t, failures)
	assert.LessOrEqual(t, sent.Load(), size+int64(failures*maxSendWindow*pieceSize/4))
}

func TestFailedReadEndsTheTransferOfASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := make([]byte, 4*minPieceSize)
		for i := range original {
			original[i] = byte(i % 251)
		}

		// The second read fails in the middle of the first piece. Later ones succeed.
		data := iotest.TimeoutReader(iotest.HalfReader(bytes.NewReader(original)))

		var attempts atomic.Int64
		leader := offlineTransport(t, Options{
			Log: slog.New(slog.DiscardHandler), IsReplicating: func(raft.ServerID, uint64) bool { return true },
			CallSnapshot: func(_ context.Context, _ raft.ServerAddress, payload []byte) ([]byte, error) {
				switch payload[0] {
				case opBegin:
					attempts.Add(1)
					return make([]byte, 8), nil
				case opPiece:
					offset := binary.BigEndian.Uint64(payload[17:])
					assert.True(t, bytes.HasPrefix(original[offset:], payload[25:]), "the piece at offset %d has other data", offset)
				}
				return nil, nil
			},
		})

		args := &raft.InstallSnapshotRequest{Size: int64(len(original)), LastLogIndex: 1}
		err := leader.sendSnapshot("b", "b", args, new(raft.InstallSnapshotResponse), data)
		assert.ErrorIs(t, err, iotest.ErrTimeout)
		assert.EqualValues(t, 1, attempts.Load())
	})
}

// The receiver rejects data beyond the end of the snapshot, and delays data outside its window.
func TestSnapshotReceiverLimits(t *testing.T) {
	r := newSnapshotReceiver(t.Context(), [16]byte{}, 3*receiveWindow)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, tt := range []struct {
		rule   string
		offset int64
		length int
		want   error
	}{
		{"first piece", 0, 10, nil},
		{"repeated piece", 0, 10, nil},
		{"nothing", 10, 0, errInvalidPiece},
		{"negative offset", -1, 1, errInvalidPiece},
		{"beyond the end", 3*receiveWindow - 1, 2, errInvalidPiece},
		{"outside the window", receiveWindow, 1, context.Canceled},
	} {
		err := r.addPiece(ctx, tt.offset, make([]byte, tt.length))
		assert.ErrorIs(t, err, tt.want, "%s: addPiece = %v, want %v", tt.rule, err, tt.want)
	}
	assert.EqualValues(t, 10, r.received())
	r.cancel(errOtherSnapshot)
	_, err := io.ReadAll(r)
	assert.ErrorIs(t, err, errOtherSnapshot, "replaced by another snapshot")
}

// The window grows until the connection is saturated. Delays of single pieces have no effect.
func TestSendWindowAdaptsToLatency(t *testing.T) {
	const trip, each = 200 * time.Millisecond, 5 * time.Millisecond // 40 pieces saturate it
	s := &snapshotSender{window: initialSendWindow, minLatency: time.Hour, recentLatency: time.Hour}
	for i := range 5000 {
		took := max(trip, time.Duration(s.window)*each)
		if i%3 > 0 { // delay on a busy host
			took += time.Second
		}
		s.adjustWindow(took)
	}

	assert.GreaterOrEqual(t, s.window, int(trip/each))
	assert.LessOrEqual(t, s.window, int((trip+2*maxQueueDelay)/each))
}

func TestSnapshotUsesTheSpeedOfTheLink(t *testing.T) {
	const size, roundTrip = 3 << 20, 50 * time.Millisecond
	for _, kbits := range []time.Duration{32, 128, 512, 10_000, 1_000_000} {
		synctest.Test(t, func(t *testing.T) {
			transmit := func(n int) time.Duration { return time.Duration(n) * 8 * time.Millisecond / kbits }
			follower := offlineTransport(t, Options{Applied: func() uint64 { return 0 }})
			go func() {
				rpc := <-follower.Consumer()
				n, err := io.Copy(io.Discard, rpc.Reader)
				rpc.Respond(&raft.InstallSnapshotResponse{Success: n == size}, err)
			}()

			var mu sync.Mutex
			var queue time.Duration
			start := time.Now()
			free := start

			leader := offlineTransport(t, Options{
				Log: slog.New(slog.DiscardHandler), IsReplicating: func(raft.ServerID, uint64) bool { return false },
				CallSnapshot: func(ctx context.Context, _ raft.ServerAddress, payload []byte) ([]byte, error) {
					mu.Lock()
					wait := max(time.Until(free), 0) + transmit(len(payload))
					free = time.Now().Add(wait)
					if payload[0] == opPiece {
						queue = wait
					}
					mu.Unlock()

					select {
					case <-time.After(wait + roundTrip):
						return follower.ReceiveSnapshot(ctx, payload)
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				},
			})

			var resp raft.InstallSnapshotResponse
			args := &raft.InstallSnapshotRequest{Size: size, LastLogIndex: 1}
			require.NoError(t, leader.InstallSnapshot("b", "b", args, &resp, bytes.NewReader(make([]byte, size))))
			took := time.Since(start)

			assert.True(t, resp.Success, "%d kbit/s", kbits)
			assert.LessOrEqual(t, took, transmit(size)*5/4+time.Second, "%d kbit/s", kbits)
			assert.LessOrEqual(t, queue, transportTimeout, "%d kbit/s", kbits)
		})
	}
}

package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/divergence"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// A repair replaces the store of a member whose data differs from that of the majority:
//
//  1. The leader writes the state of the comparison to a file (stateExport), and orders the repair in stepOutcome.
//  2. The member reads that file in pieces, with callExport (exportReader).
//  3. Its state machine verifies the copy, applies the later entries of the local log, and swaps the stores.
//
// The old store is kept in quarantine. The name of that file records the time, which enforces
// minRepairInterval across restarts.

const (
	// minRepairInterval keeps repairs from hiding a fault that persists.
	minRepairInterval = 24 * time.Hour
	// repairRetryDelay is the pause after a failed repair, unless verify_every is shorter.
	repairRetryDelay = 5 * time.Minute
	// exportPieceSize is the number of bytes that one call copies.
	exportPieceSize = 256 << 10
	// exportIdleTimeout is the time for which either side of a repair waits for the other.
	exportIdleTimeout = 30 * time.Second
	// exportRetryDelay is the pause after a broken connection.
	exportRetryDelay = time.Second
)

// repairState is the state of the last repair of this node since its start.
type repairState struct {
	isRunning bool
	err       error // of the last one that has ended
	ended     time.Time
}

// failure describes err, or returns "".
func (s repairState) failure() string {
	if s.err == nil {
		return ""
	}
	return "the repair failed: " + s.err.Error()
}

// repairObstacle returns the reason why this node must not be repaired now, or "".
func (m *contentMember) repairObstacle(last repairState) string {
	if last.err != nil && time.Since(last.ended) < min(repairRetryDelay, m.interval+earlyComparison) {
		return last.failure()
	}
	if at := datadir.LastRepair(m.node.dir); time.Since(at).Abs() < minRepairInterval {
		return "it was already repaired at " + at.Format(time.RFC3339)
	}
	return ""
}

// startRepair replaces the store by that of the leader, in the background. Raft keeps running, and
// the log and the identity stay as they are.
func (m *contentMember) startRepair(sm comparableStateMachine, order contentRequest) {
	m.mu.Lock()
	defer m.mu.Unlock()

	r := m.node.state.running.Load()
	if r == nil || m.repair.isRunning {
		return
	}
	select {
	case r.repairs <- func() { m.finishRepair(order, m.runRepair(r, sm, order)) }:
		m.repair.isRunning = true
	default: // the instance is closing
	}
}

// runRepairs runs the repairs as a part of the instance, whose log they read.
func (r *raftInstance) runRepairs() {
	for {
		select {
		case repair := <-r.repairs:
			repair()
		case <-r.ctx.Done():
			return
		}
	}
}

// runRepair copies the state that the leader has offered in order, and swaps the stores.
func (m *contentMember) runRepair(r *raftInstance, sm comparableStateMachine, order contentRequest) error {
	n := m.node
	n.log.Info("replacing the store by that of the majority", slog.String("from", order.leader.id), slog.Uint64("index", order.Index))

	old := replacedStore{reason: fmt.Errorf("its data differed from that of the majority at index %d, and was replaced", order.Index)}
	from := &exportReader{ctx: r.ctx, calls: n.snapshotCalls, leader: order.leader.id, index: order.Index}
	if err := sm.Repair(r.ctx, from, order.Sum, r.logs, old.save); err != nil {
		return errors.Join(err, old.undoSave())
	}

	n.RecordQuarantined(old.saved)
	n.log.Warn("store replaced by that of the majority", slog.String("saved", old.saved.To))
	return nil
}

// replacedStore keeps the file that a repair replaces in quarantine.
type replacedStore struct {
	reason error

	// These are set once save has succeeded.
	path  string
	file  os.FileInfo // that was at path
	saved clusterinfo.Quarantined
}

func (s *replacedStore) save(path string) error {
	file, err := os.Stat(path)
	if err != nil {
		return err
	}
	if s.saved, err = datadir.SaveBeforeRepair(path, s.reason); err != nil {
		return err
	}

	s.path = path
	s.file = file
	return nil
}

// undoSave removes the saved file after a failed repair, since it would prevent the next attempt. It keeps
// the file if the stores were already swapped.
func (s *replacedStore) undoSave() error {
	if s.file == nil {
		return nil
	}

	current, err := os.Stat(s.path)
	if err != nil || !os.SameFile(s.file, current) {
		return err
	}
	return os.Remove(s.saved.To)
}

func (m *contentMember) finishRepair(order contentRequest, err error) {
	if err == nil {
		m.setOutcome(contentRequest{Index: order.Index, Outcome: divergence.Equal, HasDifference: true})
	} else {
		m.node.log.Error("failed to replace the store by that of the majority", slog.Any("err", err))
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.repair = repairState{err: err, ended: time.Now()}
	m.due = time.Now() // the next comparison checks the result
}

// exportReader reads the stateExport of the leader.
type exportReader struct {
	ctx    context.Context
	calls  *peerconn.ClientPool
	leader string
	index  uint64
	offset uint64 // of the next piece
	unread []byte
}

func (e *exportReader) Read(buf []byte) (int, error) {
	if len(e.unread) == 0 {
		piece, err := e.nextPiece()
		if err != nil {
			return 0, err
		}
		if len(piece) == 0 {
			return 0, io.EOF
		}
		e.unread = piece
		e.offset += uint64(len(piece))
	}

	n := copy(buf, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

// nextPiece repeats the call if the connection breaks.
func (e *exportReader) nextPiece() ([]byte, error) {
	ctx, cancel := context.WithTimeout(e.ctx, exportIdleTimeout)
	defer cancel()

	request := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, e.index), e.offset)
	for {
		piece, err := e.calls.Call(ctx, e.leader, callExport, request)
		if err == nil || errors.As(err, new(peerconn.RemoteError)) {
			return piece, err
		}
		if !sleep.For(ctx, exportRetryDelay) {
			return nil, err
		}
	}
}

// stateExport is a copy of the state that the leader had in a comparison.
type stateExport struct {
	index  uint64
	pieces chan int // receives the length of each piece that was read

	mu   sync.Mutex
	file io.ReadSeekCloser
}

func newStateExport(state record.FrozenState, index uint64) (*stateExport, error) {
	file, err := state.Export()
	if err != nil {
		return nil, err
	}
	return &stateExport{index: index, pieces: make(chan int, 1), file: file}, nil
}

// serve keeps the copy until it has been read, or its reader has stopped. An empty piece is the end.
func (e *stateExport) serve(ctx context.Context) error {
	for length := 1; length > 0; {
		select {
		case length = <-e.pieces:
		case <-time.After(exportIdleTimeout):
			length = 0
		case <-ctx.Done():
			length = 0
		}
	}
	return e.file.Close()
}

// onExport answers callExport, whose payload is index[8] offset[8]. An empty piece is the end.
func (c *contentComparer) onExport(payload []byte) ([]byte, error) {
	if len(payload) != 16 {
		return nil, fmt.Errorf("%w: %d bytes", errInvalidCall, len(payload))
	}

	e := c.export.Load()
	if e == nil || e.index != binary.BigEndian.Uint64(payload) {
		return nil, errors.New("the leader no longer has a copy of that state")
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if _, err := e.file.Seek(int64(binary.BigEndian.Uint64(payload[8:])), io.SeekStart); err != nil {
		return nil, err
	}
	piece, err := io.ReadAll(io.LimitReader(e.file, exportPieceSize))
	trySend(e.pieces, len(piece))
	return piece, err
}

package clustertest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"io"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/store/record"
)

// Machine is a state machine with its snapshot store.
type Machine struct {
	StateMachine consensus.StateMachine
	Snapshots    raft.SnapshotStore
	Digest       func() [32]byte // hash of the whole content; equal on all nodes with the same applied index
	Close        func() error    // may be nil
}

// Factory opens the state machine in dir with its previous state.
type Factory func(dir string) (Machine, error)

// Ledger is a simple state machine: the list of all changes, and the number of repeated IDs. It
// only stores snapshots on disk.
type Ledger struct {
	mu    sync.Mutex
	state ledgerState
}

type ledgerState struct {
	Applied uint64
	Chain   [32]byte // hash of all changes in order
	Seen    map[record.RequestID]uint64
	Twice   int // number of repeated IDs, whose changes were not applied again
	// Results of IDs that are not in Seen; repeated requests get the same result, as with the
	// store.
	Answers map[record.RequestID]record.Result

	Settings map[record.Setting][]byte
	Hashes   []byte // encoded record.Chain
}

// NewLedger is the default Factory.
func NewLedger(dir string) (Machine, error) {
	snaps, err := raft.NewFileSnapshotStore(filepath.Join(dir, "snapshots"), 2, io.Discard)
	if err != nil {
		return Machine{}, err
	}
	l := &Ledger{state: ledgerState{Seen: map[record.RequestID]uint64{}}}
	list, err := snaps.List()
	if err != nil {
		return Machine{}, err
	}
	if len(list) > 0 {
		_, body, err := snaps.Open(list[0].ID)
		if err != nil {
			return Machine{}, err
		}
		if err := l.Restore(body); err != nil {
			return Machine{}, err
		}
	}
	return Machine{StateMachine: l, Snapshots: snaps, Digest: l.Digest}, nil
}

// Applied returns the index of the last applied entry.
func (l *Ledger) Applied() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Applied
}

// Requests implements consensus.StateMachine. All results are remembered.
func (l *Ledger) Requests() (decided uint64, remembered int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(len(l.state.Seen)), math.MaxInt32
}

// Digest returns the hash of the whole content.
func (l *Ledger) Digest() [32]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Chain
}

// Count returns the number of distinct applied changes.
func (l *Ledger) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.state.Seen)
}

// Twice returns the number of changes with a repeated ID.
func (l *Ledger) Twice() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Twice
}

// Has reports whether a change was applied.
func (l *Ledger) Has(id record.RequestID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.state.Seen[id]
	return ok
}

// Apply applies a single entry, like ApplyBatch.
func (l *Ledger) Apply(e *raft.Log) any { return l.ApplyBatch([]*raft.Log{e})[0] }

// ApplyBatch applies entries in order. It refuses changes with a precondition, for tests of refused
// changes.
func (l *Ledger) ApplyBatch(logs []*raft.Log) []any {
	l.mu.Lock()
	defer l.mu.Unlock()
	answers := make([]any, len(logs))
	for i, e := range logs {
		if e.Index <= l.state.Applied {
			continue
		}
		l.state.Applied = e.Index
		if e.Type != raft.LogCommand {
			continue
		}
		entry, err := record.DecodeEntry(e.Data)
		if err != nil {
			answers[i] = err
			continue
		}
		results := make([]record.Result, len(entry.Changes))
		for k, b := range entry.Changes {
			results[k] = l.apply(e.Index, b)
		}
		answers[i] = results
		l.addToChain(e)
	}
	return answers
}

func (l *Ledger) apply(index uint64, b []byte) record.Result {
	c, err := record.DecodeChange(b)
	if err != nil {
		return record.Result{Status: record.Refused, Cause: record.CauseFormat, Index: index, Reason: err.Error()}
	}
	if first, ok := l.state.Seen[c.ID]; ok {
		l.state.Twice++
		return record.Result{Status: record.OK, Index: first}
	}
	if res, ok := l.state.Answers[c.ID]; ok {
		return res
	}
	if len(c.Ops) > 0 && c.Ops[0].Kind == record.OpSetting {
		return l.saveResult(c.ID, l.applySettings(index, c))
	}
	if len(c.Pre) > 0 {
		return l.saveResult(c.ID, record.Result{Status: record.Refused, Cause: record.CauseRule, Index: index, Reason: "a precondition"})
	}
	l.state.Seen[c.ID] = index
	l.state.Chain = sha256.Sum256(append(l.state.Chain[:], b...))
	return record.Result{Status: record.OK, Index: index}
}

// saveResult stores and returns the result for an ID.
func (l *Ledger) saveResult(id record.RequestID, res record.Result) record.Result {
	if l.state.Answers == nil {
		l.state.Answers = map[record.RequestID]record.Result{}
	}
	l.state.Answers[id] = res
	return res
}

// addToChain adds an entry to the hash chain.
func (l *Ledger) addToChain(e *raft.Log) {
	c, _ := record.DecodeChain(l.state.Hashes)
	if open, ok := c.Begin(e.Index); ok {
		sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, open), e.Data...))
		c.Add(e.Index, binary.BigEndian.Uint64(sum[:]))
	}
	l.state.Hashes, _ = c.AppendBinary(nil)
}

// Chain returns the hash chain of the applied entries.
func (l *Ledger) Chain() record.Chain {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, _ := record.DecodeChain(l.state.Hashes)
	return c
}

// Corrupt changes the state as if a different entry had been applied.
func (l *Ledger) Corrupt() {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, _ := record.DecodeChain(l.state.Hashes)
	c.Sum++
	c.Open++
	l.state.Hashes, _ = c.AppendBinary(nil)
	l.state.Chain[0]++
}

// applySettings applies a change of settings, which are not part of the list of changes.
func (l *Ledger) applySettings(index uint64, c record.Change) record.Result {
	for _, p := range c.Pre {
		if p.Kind == record.PreSettingIs && !bytes.Equal(l.state.Settings[p.Type], slices.Concat(p.Data...)) {
			return record.Result{Status: record.Refused, Cause: record.CauseSetting, Index: index, Reason: "the value has changed"}
		}
	}
	settings := maps.Clone(l.state.Settings)
	if settings == nil {
		settings = map[record.Setting][]byte{}
	}
	for _, op := range c.Ops {
		settings[op.Type] = slices.Concat(op.Data...)
	}
	l.state.Settings = settings
	return record.Result{Status: record.OK, Index: index}
}

// Setting returns the value of a setting, or nil.
func (l *Ledger) Setting(id record.Setting) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.state.Settings[id]; len(v) > 0 {
		return bytes.Clone(v)
	}
	return nil
}

// Snapshot returns a copy of the state.
func (l *Ledger) Snapshot() (raft.FSMSnapshot, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.state
	s.Seen = maps.Clone(s.Seen)
	s.Answers = maps.Clone(s.Answers)
	return ledgerSnapshot(s), nil
}

// Restore replaces the state by a snapshot, unless the current state is newer.
func (l *Ledger) Restore(r io.ReadCloser) error {
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	var s ledgerState
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&s); err != nil {
		return fmt.Errorf("restore the ledger: %w", err)
	}
	if s.Seen == nil {
		s.Seen = map[record.RequestID]uint64{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.Applied > l.state.Applied {
		l.state = s
	}
	return nil
}

type ledgerSnapshot ledgerState

func (s ledgerSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := gob.NewEncoder(sink).Encode(ledgerState(s)); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (ledgerSnapshot) Release() {}

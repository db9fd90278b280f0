package checkpoint

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Apply applies a single entry, like ApplyBatch.
func (f *FSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies committed entries in order and makes them visible together. The result of a
// command is a []record.Result with one result for each change, or an error that wraps ErrStopped.
// It is nil for all other entries, and for entries that have already been applied.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	start := time.Now() // only for statistics; the state must not depend on it

	f.applying.lock()
	var responses []any
	if r := f.recording.Load(); r.covers(logs) {
		responses = f.applyRecorded(r, logs)
	} else {
		responses = f.applyEntries(logs)
	}
	f.observe(responses)
	f.applying.unlock()

	// The observer needed all zones, but a caller must get the same result as its retry would.
	truncateZones(responses)

	f.stats.applyNanos.Add(int64(time.Since(start)))
	f.scheduleCheckpoint()
	return responses
}

// applyEntries applies entries to the store, and returns the results of ApplyBatch.
//
// Consecutive commands are collected and applied together, as one view. The collected commands are
// applied before a configuration and before a halt, so that the store always holds a prefix of the
// log.
func (f *FSM) applyEntries(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	pending := pendingCommands{
		entries:   make([]store.Entry, 0, len(logs)),
		positions: make([]int, 0, len(logs)),
	}
	cluster := f.store.Cluster()

	for i, l := range logs {
		if err := f.Halted(); err != nil {
			responses[i] = err
			continue
		}

		switch l.Type {
		case raft.LogCommand:
			entry, err := decodeCommand(l)
			if err == nil && l.Index > f.store.Applied() {
				cluster, err = clusterAfter(cluster, entry.Cluster)
			}
			if err != nil {
				f.applyPending(&pending, responses)
				responses[i] = f.halt(l.Index, err)
				continue
			}

			pending.entries = append(pending.entries, entry)
			pending.positions = append(pending.positions, i)
			f.stats.countEntry(entry.Changes)

		case raft.LogConfiguration:
			f.applyPending(&pending, responses)
			if l.Index > f.store.Applied() {
				f.store.SetConfiguration(l.Index, l.Term, l.Data)
			}
		}
	}

	f.applyPending(&pending, responses)
	return responses
}

// pendingCommands holds the decoded commands of a batch that the store has not applied yet.
type pendingCommands struct {
	entries   []store.Entry
	positions []int // index of each entry in Raft's batch
}

// applyPending applies the pending commands, stores their results in responses, and empties pending.
func (f *FSM) applyPending(pending *pendingCommands, responses []any) {
	for i, results := range f.store.Apply(pending.entries) {
		wasSkipped := results == nil
		if wasSkipped {
			continue
		}
		responses[pending.positions[i]] = results
		f.stats.refused.Add(countRefused(results))
	}

	pending.entries = pending.entries[:0]
	pending.positions = pending.positions[:0]
}

// decodeCommand decodes a command of the log. It fails if this release cannot apply it.
func decodeCommand(l *raft.Log) (store.Entry, error) {
	e, err := record.DecodeEntry(l.Data)
	if err != nil {
		return store.Entry{}, err
	}
	if e.Level > Level {
		return store.Entry{}, fmt.Errorf("feature level %d; this release supports up to %d", e.Level, Level)
	}

	return store.Entry{Index: l.Index, Term: l.Term, Cluster: e.Cluster, Time: e.Time, Level: e.Level, Changes: e.Changes}, nil
}

// clusterAfter returns the cluster ID that a state has after an entry, or an error if the two belong
// to different clusters. An empty state adopts the ID of its first entry. The store cannot be asked
// for it, since that entry may still be pending.
func clusterAfter(ofState, ofEntry [16]byte) ([16]byte, error) {
	var unset [16]byte
	if ofState == unset {
		return ofEntry, nil
	}
	if ofEntry != unset && ofEntry != ofState {
		return ofState, fmt.Errorf("the entry belongs to cluster %.4x, but the state of this node to another cluster (%.4x)",
			ofEntry, ofState)
	}
	return ofState, nil
}

// observe calls Options.Observe with the zones changed by a batch. It combines consecutive changes
// of the same zone.
func (f *FSM) observe(responses []any) {
	if f.options.Observe == nil {
		return
	}

	var zones []record.ZoneSerial
	mayBeIncomplete := false
	for _, response := range responses {
		results, _ := response.([]record.Result)
		for i := range results {
			if results[i].Status != record.OK {
				continue
			}
			zones = appendLatestSerials(zones, results[i].Zones)

			// A list of exactly this length may have been cut. Only a change with record.OpZoneImport has
			// a longer one, which is complete.
			if len(results[i].Zones) == record.MaxResultZones {
				mayBeIncomplete = true
			}
		}
	}

	f.options.Observe(zones, mayBeIncomplete)
}

// appendLatestSerials appends changed to zones. A zone that directly follows itself replaces its
// previous element.
func appendLatestSerials(zones, changed []record.ZoneSerial) []record.ZoneSerial {
	for _, z := range changed {
		if last := len(zones) - 1; last >= 0 && zones[last].Zone == z.Zone {
			zones[last] = z
		} else {
			zones = append(zones, z)
		}
	}
	return zones
}

// truncateZones limits the zones in results to the number that is remembered for retries.
func truncateZones(responses []any) {
	for _, response := range responses {
		results, _ := response.([]record.Result)
		for i := range results {
			results[i].Zones = results[i].Zones[:min(len(results[i].Zones), record.MaxResultZones)]
		}
	}
}

// halt stops applying entries. An unreadable entry must not be skipped, since this node would have
// a different state than the others at the same index.
func (f *FSM) halt(index uint64, reason error) error {
	err := fmt.Errorf("%w before log index %d: %w; "+
		"install a release that supports it, or move the data directory away (keep its subdirectory backups) to let this node rejoin",
		ErrStopped, index, reason)
	if f.halted.CompareAndSwap(nil, &haltError{err}) {
		f.log.Error("state machine stopped",
			slog.Uint64("index", index), slog.Any("err", reason))
	}
	return err
}

// haltIfLevelUnsupported stops applying entries if the state was written by a newer release, since further
// changes would have a different result than on other nodes.
func (f *FSM) haltIfLevelUnsupported() {
	current := f.store.Current()
	if current.Level > Level {
		// Halted returns it.
		_ = f.halt(current.Index+1,
			fmt.Errorf("the state in the data directory uses feature level %d; this release supports up to %d", current.Level, Level))
	}
}

// Halted returns the reason why the state machine has stopped, or nil.
func (f *FSM) Halted() error {
	if h := f.halted.Load(); h != nil {
		return h.err
	}
	return nil
}

// StoreConfiguration implements raft.ConfigurationStore. For an FSM with batches, Raft passes
// configurations to ApplyBatch instead.
func (f *FSM) StoreConfiguration(index uint64, c raft.Configuration) {
	if f.halted.Load() == nil && index > f.store.Applied() {
		f.store.SetConfiguration(index, 0, raft.EncodeConfiguration(c))
	}
}

// Snapshot returns immediately: the snapshot is the store's file, which Persist updates.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if h := f.halted.Load(); h != nil {
		// Raft counts the entries after the halt as applied, and would trim them after a snapshot.
		return nil, h.err
	}
	return fsmSnapshot{f}, nil
}

// Restore replaces the content of the store by a received snapshot. It has no effect for older
// snapshots and for the node's own checkpoint, which Raft restores when it recovers a cluster.
// Entries that have already been applied are then skipped.
func (f *FSM) Restore(from io.ReadCloser) error {
	received, ok := asReceivedSnapshot(from)
	if !ok {
		return nil
	}

	f.applying.lock()
	defer f.applying.unlock()
	return f.install(received)
}

// asReceivedSnapshot removes Raft's wrappers from a reader that Snapshots.Open has returned. ok is
// false if that is not the snapshot of another node.
func asReceivedSnapshot(source io.ReadCloser) (received *receivedSnapshot, ok bool) {
	for {
		if received, ok := source.(*receivedSnapshot); ok {
			return received, true
		}

		wrapper, ok := source.(raft.ReadCloserWrapper)
		if !ok {
			return nil, false
		}
		source = wrapper.WrappedReadCloser()
	}
}

// fsmSnapshot updates the store's file when Raft persists it.
type fsmSnapshot struct{ fsm *FSM }

// Persist writes a checkpoint with the index, term and configuration of the snapshot. The index may
// be greater than that of the last applied entry, since barriers and the first entry of a term are
// not passed to the state machine.
func (s fsmSnapshot) Persist(to raft.SnapshotSink) error {
	sink, ok := to.(*snapshotSink)
	if !ok {
		return fmt.Errorf("cannot write a checkpoint to a snapshot of type %T", to)
	}
	return s.fsm.writeCheckpoint(store.LogPosition{
		Index: sink.meta.Index, Term: sink.meta.Term,
		ConfigIndex: sink.meta.ConfigurationIndex, Config: raft.EncodeConfiguration(sink.meta.Configuration),
	})
}

func (fsmSnapshot) Release() {}

// AreIndependent reports whether two lists of signing changes have no zone in common, since signatures of different
// zones are independent. A change whose zone is unknown may concern any zone. It implements
// batch.IndependenceChecker: more was added to the next entry, and others to entries that are still pending.
func (f *FSM) AreIndependent(more, others [][]byte) bool {
	const unknownZone record.Name = ""

	otherZones := make(map[record.Name]bool, len(others))
	for _, change := range others {
		otherZones[signedZone(change)] = true
	}

	for _, change := range more {
		zone := signedZone(change)
		if zone == unknownZone || otherZones[unknownZone] || otherZones[zone] {
			return false
		}
	}
	return true
}

// signedZone returns the apex of the zone that a signing change is for, which its first precondition
// names (record.SignedBy). It returns "" if the change has no such precondition.
func signedZone(change []byte) record.Name {
	c, err := record.DecodeChange(change)
	if err != nil || len(c.Pre) == 0 || c.Pre[0].Kind != record.PreSerialIs {
		return ""
	}
	return c.Pre[0].Name.Lower()
}

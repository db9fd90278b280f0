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
	var answers []any
	f.applying.lock()
	if r := f.recording.Load(); r.covers(logs) {
		answers = f.applyRecorded(r, logs)
	} else {
		answers = f.applyEntries(logs)
	}
	f.observe(answers)
	f.applying.unlock()
	// The observer needed all zones, but a caller must get the same result as its retry would.
	truncateZones(answers)
	f.stats.applyNanos.Add(int64(time.Since(start)))
	f.afterApply()
	return answers
}

// applyEntries applies entries to the store, and returns the results of ApplyBatch.
func (f *FSM) applyEntries(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	entries := make([]store.Entry, 0, len(logs))
	positions := make([]int, 0, len(logs)) // index in logs of each entry
	cluster := f.store.Cluster()
	// Consecutive commands are applied together, as one view. They are flushed before a
	// configuration and before a halt, so that the store always holds a prefix of the log.
	flush := func() {
		for i, results := range f.store.Apply(entries) {
			if results == nil {
				continue
			}
			answers[positions[i]] = results
			f.stats.refused.Add(countRefused(results))
		}
		entries = entries[:0]
		positions = positions[:0]
	}
	for i, l := range logs {
		if h := f.halted.Load(); h != nil {
			answers[i] = h.err
			continue
		}
		switch l.Type {
		case raft.LogCommand:
			e, err := record.DecodeEntry(l.Data)
			if err == nil && e.Level > Level {
				err = fmt.Errorf("feature level %d; this release supports up to %d", e.Level, Level)
			}
			if err == nil && l.Index > f.store.Applied() {
				// An empty store adopts the cluster of its first entry, which may not be flushed
				// yet.
				if cluster == ([16]byte{}) {
					cluster = e.Cluster
				}
				if e.Cluster != cluster && e.Cluster != ([16]byte{}) {
					err = fmt.Errorf("the entry belongs to cluster %.4x, but the state of this node to another cluster (%.4x)",
						e.Cluster, cluster)
				}
			}
			if err != nil {
				flush()
				answers[i] = f.halt(l.Index, err)
				continue
			}
			entries = append(entries,
				store.Entry{Index: l.Index, Term: l.Term, Cluster: e.Cluster, Time: e.Time, Level: e.Level, Changes: e.Changes})
			positions = append(positions, i)
			f.stats.entries.Add(1)
			for _, c := range e.Changes {
				f.stats.changes.Add(uint64(record.Outcomes(c)))
			}
		case raft.LogConfiguration:
			flush()
			if l.Index > f.store.Applied() {
				f.store.SetConfiguration(l.Index, l.Term, l.Data)
			}
		}
	}
	flush()
	return answers
}

// observe calls Options.Observe with the zones changed by a batch. It combines consecutive changes
// of the same zone.
func (f *FSM) observe(answers []any) {
	if f.options.Observe == nil {
		return
	}
	var zones []record.ZoneSerial
	more := false
	for _, a := range answers {
		results, _ := a.([]record.Result)
		for i := range results {
			if results[i].Status == record.OK {
				for _, z := range results[i].Zones {
					if last := len(zones) - 1; last >= 0 && zones[last].Zone == z.Zone {
						zones[last] = z
					} else {
						zones = append(zones, z)
					}
				}
				more = more || len(results[i].Zones) == record.MaxResultZones // a change with record.OpZoneImport lists all zones
			}
		}
	}
	f.options.Observe(zones, more)
}

// truncateZones limits the zones in results to the number that is remembered for retries.
func truncateZones(answers []any) {
	for _, a := range answers {
		results, _ := a.([]record.Result)
		for i := range results {
			results[i].Zones = results[i].Zones[:min(len(results[i].Zones), record.MaxResultZones)]
		}
	}
}

// halt stops applying entries. An unreadable entry must not be skipped, since this node would have
// a different state than the others at the same index.
func (f *FSM) halt(index uint64, reason error) error {
	err := fmt.Errorf("%w before log index %d: %w; "+
		"install a release that supports it, or move the data directory away to let this node rejoin",
		ErrStopped, index, reason)
	if f.halted.CompareAndSwap(nil, &haltError{err}) {
		f.log.Error("state machine stopped; the node keeps answering queries from its last state",
			slog.Uint64("index", index), slog.Any("err", reason))
	}
	return err
}

// checkLevel stops applying entries if the state was written by a newer release, since further
// changes would have a different result than on other nodes.
func (f *FSM) checkLevel() {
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
	var source any = from
	for {
		if r, ok := source.(*receivedSnapshot); ok {
			f.applying.lock()
			defer f.applying.unlock()
			return f.install(r)
		}
		w, ok := source.(raft.ReadCloserWrapper)
		if !ok {
			return nil
		}
		source = w.WrappedReadCloser()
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

// Apart implements batch.Separator: signatures of different zones are independent. The first
// precondition of each signing change names its zone (record.PreSerialIs).
func (f *FSM) Apart(more, others [][]byte) bool {
	zones := make(map[record.Name]bool, len(others))
	for _, c := range others {
		zones[signedZone(c)] = true
	}
	for _, c := range more {
		if zone := signedZone(c); zone == "" || zones[zone] || zones[""] {
			return false
		}
	}
	return true
}

// signedZone returns the apex of the zone that a signing change is for, or "" for any other change.
func signedZone(change []byte) record.Name {
	c, err := record.DecodeChange(change)
	if err != nil || len(c.Pre) == 0 || c.Pre[0].Kind != record.PreSerialIs {
		return ""
	}
	return c.Pre[0].Owner.Lower()
}

package checkpoint

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience exceeds the duration of any operation here on a busy host.
const patience = 2 * time.Minute

// testFSM is a state machine with its own store.
type testFSM struct {
	*FSM
	store *storetest.Store
	dir   string
}

func newTestFSM(t *testing.T, o Options) *testFSM {
	t.Helper()
	st := storetest.NewAt(t, record.Level1) // without entries; those of the test state their level
	if o.Dir == "" {
		o.Dir = filepath.Dir(st.Path)
	}
	if o.CheckpointAge == 0 {
		o.CheckpointAge = time.Hour // only write requested checkpoints
	}

	f, err := New(st.Store, o)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, f.Close())
	})
	return &testFSM{FSM: f, store: st, dir: o.Dir}
}

// command returns a log entry with one change for each list of operations.
func command(t *testing.T, index uint64, level uint16, changes ...[]record.Op) *raft.Log {
	t.Helper()
	e := record.Entry{Time: 1, Level: level}
	for i, ops := range changes {
		c := record.Change{ID: record.RequestID{byte(index), byte(i), 1}, Ops: ops}
		b, err := c.AppendBinary(nil)
		require.NoError(t, err)
		e.Changes = append(e.Changes, b)
	}

	b, err := e.AppendBinary(nil)
	require.NoError(t, err)
	return &raft.Log{Type: raft.LogCommand, Index: index, Term: 1, Data: b}
}

func configuration(index uint64, ids ...string) *raft.Log {
	var c raft.Configuration
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":1")})
	}
	return &raft.Log{Type: raft.LogConfiguration, Index: index, Term: 1, Data: raft.EncodeConfiguration(c)}
}

func zoneOps(t *testing.T) []record.Op {
	return storetest.Add(t, "a.zone.test. 60 A 192.0.2.1")
}

// createZone returns the operations that create zone.test.
func createZone() []record.Op {
	soa := storetest.RData(record.TypeSOA, "ns.zone.test. h.zone.test. 1 0 0 0 0")
	ns := storetest.RData(record.TypeNS, "ns.zone.test.")
	return []record.Op{record.CreateZoneOp(record.MustName("zone.test."), 60, [][]byte{soa, ns})}
}

// fill applies a configuration, a zone and a record. The last index is 3.
func (f *testFSM) fill(t *testing.T) {
	t.Helper()
	f.ApplyBatch([]*raft.Log{configuration(1, "a"), command(t, 2, Level, createZone()), command(t, 3, Level, zoneOps(t))})
	require.EqualValues(t, 3, f.Applied())
}

func digest(s *store.Store) [32]byte {
	v := s.View()
	defer v.Close()
	return v.Digest()
}

// receivedFiles returns the files of received snapshots that are in the directory of f.
func (f *testFSM) receivedFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(f.dir, receivedPrefix+"*"))
	require.NoError(t, err)
	return files
}

func TestApplyBatchReturnsAResultForEachChange(t *testing.T) {
	f := newTestFSM(t, Options{})

	results := f.ApplyBatch([]*raft.Log{
		configuration(1, "a", "b"),
		command(t, 2, Level, createZone(), zoneOps(t)),
		{Type: raft.LogNoop, Index: 3, Term: 1},
		command(t, 4, Level, zoneOps(t)),
	})

	require.Len(t, results, 4)
	assert.Nil(t, results[0], "configuration")
	assert.Nil(t, results[2], "no-op")

	created := results[1].([]record.Result)
	require.Len(t, created, 2)
	assert.Equal(t, record.OK, created[0].Status)
	assert.Equal(t, record.OK, created[1].Status)
	assert.EqualValues(t, 2, created[1].Index)

	addedAgain := results[3].([]record.Result)
	require.Len(t, addedAgain, 1)
	assert.Equal(t, record.Unchanged, addedAgain[0].Status)

	assert.EqualValues(t, 4, f.Applied())
	stats := f.Stats()
	assert.GreaterOrEqual(t, stats.Entries, uint64(2))
	assert.GreaterOrEqual(t, stats.Changes, uint64(3))
}

func TestApplyBatchSkipsAppliedEntries(t *testing.T) {
	f := newTestFSM(t, Options{})
	f.fill(t)
	before := digest(f.store.Store)

	results := f.ApplyBatch([]*raft.Log{command(t, 2, Level, zoneOps(t)), command(t, 3, Level, createZone())})

	assert.Equal(t, []any{nil, nil}, results)
	assert.Equal(t, before, digest(f.store.Store))
}

// Observe receives a zone once for consecutive changes, with the latest serial.
func TestObserve(t *testing.T) {
	var observed []record.ZoneSerial
	f := newTestFSM(t, Options{Observe: func(zones []record.ZoneSerial, more bool) {
		observed = append(observed[:0], zones...)
		assert.False(t, more, "unexpected further zones")
	}})

	other := createZone()
	other[0].Name = record.MustName("other.test.")
	f.ApplyBatch([]*raft.Log{command(t, 1, 1, createZone(), other)})
	add := func(text string) []record.Op { return storetest.Add(t, text+" 60 A 192.0.2.1") }

	results := f.ApplyBatch([]*raft.Log{
		command(t, 2, 1, add("a.zone.test."), add("b.zone.test."), add("a.other.test.")),
		command(t, 3, 1, add("c.zone.test."), add("c.zone.test."), add("d.zone.test.")),
	})

	serial := func(entry, change int) record.ZoneSerial { return results[entry].([]record.Result)[change].Zones[0] }
	assert.Equal(t, []record.ZoneSerial{serial(0, 1), serial(0, 2), serial(1, 2)}, observed)
}

// An entry that this release cannot read must not be skipped. Otherwise, the node would have a
// different state than the others at the same index.
func TestUnknownEntriesStopApplying(t *testing.T) {
	flipped := command(t, 4, Level, zoneOps(t))
	flipped.Data[len(flipped.Data)-1] ^= 1
	newer := command(t, 4, Level, zoneOps(t))
	newer.Data[0]++

	tests := map[string]*raft.Log{
		"higher feature level": command(t, 4, Level+1, zoneOps(t)),
		"wrong checksum":       flipped,
		"newer version":        newer,
		"empty entry":          {Type: raft.LogCommand, Index: 4, Term: 1},
	}

	for rule, bad := range tests {
		t.Run(rule, func(t *testing.T) {
			f := newTestFSM(t, Options{})
			f.fill(t)

			results := f.ApplyBatch([]*raft.Log{bad, command(t, 5, Level, storetest.Add(t, "b.zone.test. 60 A 192.0.2.2"))})

			for i, result := range results {
				err, _ := result.(error)
				assert.ErrorIs(t, err, ErrStopped, "result %d", i)
			}
			assert.EqualValues(t, 3, f.Applied(), "after an unreadable entry 4")

			_, err := f.Snapshot()
			assert.ErrorIs(t, err, ErrStopped, "snapshot of a stopped state machine")
			assert.NotEmpty(t, f.Stats().Halted, "the statistics do not show that it has stopped")
		})
	}
}

// takeSnapshot performs the steps of Raft for a snapshot at index.
func takeSnapshot(t *testing.T, f *testFSM, index uint64) {
	t.Helper()
	snap, err := f.Snapshot()
	require.NoError(t, err)
	defer snap.Release()

	sink, err := f.Snapshots().Create(1, index, 1, raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}}}, 1, nil)
	require.NoError(t, err)
	require.NoError(t, snap.Persist(sink))
	require.NoError(t, sink.Close())
	assert.Equal(t, ownID, sink.ID(), "ID of the local snapshot")
}

// newSnapshotSource returns a filled state machine with a snapshot at index 3.
func newSnapshotSource(t *testing.T) *testFSM {
	t.Helper()
	f := newTestFSM(t, Options{})
	f.fill(t)
	takeSnapshot(t, f, 3)
	return f
}

func TestEmptyStoreHasNoSnapshot(t *testing.T) {
	f := newTestFSM(t, Options{})
	list, err := f.Snapshots().List()
	require.NoError(t, err)
	assert.Empty(t, list)
}

func TestSnapshotIsTheCheckpoint(t *testing.T) {
	f := newTestFSM(t, Options{})
	f.fill(t)
	takeSnapshot(t, f, 7) // after the last entry: barriers and the first entry of a term are not passed to the state machine

	list, err := f.Snapshots().List()
	require.NoError(t, err)
	require.Len(t, list, 1)
	assert.EqualValues(t, 7, list[0].Index)
	assert.EqualValues(t, 1, list[0].Term)
	assert.EqualValues(t, 1, list[0].ConfigurationIndex)
	assert.Len(t, list[0].Configuration.Servers, 1)
	assert.EqualValues(t, 7, f.Durable())
	assert.Empty(t, f.receivedFiles(t))
}

// copySnapshot transfers the snapshot of one node to another like Raft: with Open, a sink, and
// Restore.
func copySnapshot(t *testing.T, from, to *testFSM, damage func([]byte) []byte) error {
	t.Helper()
	meta, body, err := from.Snapshots().Open(ownID)
	require.NoError(t, err)
	b, err := io.ReadAll(body)
	require.NoError(t, err)
	body.Close()
	assert.Equal(t, meta.Size, int64(len(b)))
	if damage != nil {
		b = damage(b)
	}

	sink, err := to.Snapshots().Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	require.NoError(t, err)
	_, err = io.Copy(sink, bytes.NewReader(b))
	require.NoError(t, err)
	require.NoError(t, sink.Close())

	got, source, err := to.Snapshots().Open(sink.ID())
	if err != nil {
		return err
	}
	defer source.Close()

	assert.Equal(t, meta.Index, got.Index, "metadata of the received snapshot")
	assert.Equal(t, meta.Term, got.Term)
	return to.Restore(source)
}

// A damaged checkpoint is not provided as a snapshot. It is rewritten immediately and then
// available.
func TestDamagedCheckpointIsRewritten(t *testing.T) {
	kept := make(chan error, 1)
	from := newTestFSM(t, Options{Keep: func(_ string, why error) { kept <- why }})
	to := newTestFSM(t, Options{})
	from.fill(t)
	takeSnapshot(t, from, 3)
	storetest.FlipBits(t, from.store.Path, []byte{192, 0, 2, 1})

	_, _, err := from.Snapshots().Open(ownID)
	require.ErrorIs(t, err, store.ErrDamaged, "opened a damaged checkpoint")

	select {
	case why := <-kept:
		assert.ErrorIs(t, why, store.ErrDamaged)
	case <-time.After(patience):
		require.FailNow(t, "the checkpoint was not rewritten")
	}

	require.NoError(t, from.Checkpoint()) // waits for the rewrite

	// A late report may concern the previous file.
	assert.NoError(t, from.verifyFile(), "the new file is reported as damaged")
	require.NoError(t, copySnapshot(t, from, to, nil))
	assert.Equal(t, digest(from.store.Store), digest(to.store.Store))
	assert.EqualValues(t, 1, from.Stats().SnapshotsOut)
	assert.EqualValues(t, 1, from.Stats().Rewrites)
}

func TestInstallSnapshot(t *testing.T) {
	from := newSnapshotSource(t)
	to := newTestFSM(t, Options{})

	require.NoError(t, copySnapshot(t, from, to, nil))

	assert.Equal(t, digest(from.store.Store), digest(to.store.Store))
	assert.EqualValues(t, 3, to.Applied())
	assert.EqualValues(t, 3, to.Durable())
}

func TestOlderSnapshotChangesNothing(t *testing.T) {
	from := newSnapshotSource(t)
	to := newTestFSM(t, Options{})
	require.NoError(t, copySnapshot(t, from, to, nil))
	to.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "b.zone.test. 60 A 192.0.2.2"))})
	before := digest(to.store.Store)

	require.NoError(t, copySnapshot(t, from, to, nil))

	assert.EqualValues(t, 4, to.Applied())
	assert.Equal(t, before, digest(to.store.Store))
}

func TestDamagedSnapshotChangesNothing(t *testing.T) {
	from := newSnapshotSource(t)
	from.ApplyBatch([]*raft.Log{command(t, 9, Level, storetest.Add(t, "c.zone.test. 60 A 192.0.2.3"))})
	takeSnapshot(t, from, 9)

	tests := map[string]func([]byte) []byte{
		"truncated": func(b []byte) []byte { return b[:len(b)/2] },
		"zeroed":    func(b []byte) []byte { return make([]byte, len(b)) },
		"modified":  func(b []byte) []byte { return bytes.ReplaceAll(b, []byte{192, 0, 2, 1}, []byte{10, 0, 2, 1}) },
	}

	for name, damage := range tests {
		t.Run(name, func(t *testing.T) {
			to := newTestFSM(t, Options{})
			to.fill(t)
			before := digest(to.store.Store)

			require.Error(t, copySnapshot(t, from, to, damage))

			assert.EqualValues(t, 3, to.Applied())
			assert.Equal(t, before, digest(to.store.Store))
			assert.Empty(t, to.receivedFiles(t))

			require.NoError(t, copySnapshot(t, from, to, nil), "a valid snapshot afterwards")
			assert.EqualValues(t, 9, to.Applied())
		})
	}
}

// Entries must not be applied to a store that was copied from another cluster.
func TestEntryOfAnotherClusterStopsApplying(t *testing.T) {
	entry := func(index uint64, cluster byte) *raft.Log {
		b, err := (&record.Entry{Cluster: [16]byte{cluster}, Level: Level}).AppendBinary(nil)
		require.NoError(t, err)
		return &raft.Log{Type: raft.LogCommand, Index: index, Term: 1, Data: b}
	}

	f := newTestFSM(t, Options{})
	f.ApplyBatch([]*raft.Log{entry(1, 7), entry(2, 7)})
	require.Equal(t, [16]byte{7}, f.Cluster())
	require.EqualValues(t, 2, f.Applied())

	err, _ := f.Apply(entry(3, 8)).(error)

	assert.ErrorIs(t, err, ErrStopped)
	assert.ErrorContains(t, err, "another cluster")
	assert.EqualValues(t, 2, f.Applied())
	assert.Equal(t, [16]byte{7}, f.Cluster())
}

// Raft regards an unneeded snapshot as installed and may trim the log up to its index.
func TestUnneededSnapshotIsInCheckpoint(t *testing.T) {
	from := newSnapshotSource(t)
	to := newTestFSM(t, Options{})
	to.fill(t)
	require.Zero(t, to.Durable())

	require.NoError(t, copySnapshot(t, from, to, nil))

	assert.EqualValues(t, 3, to.Durable())
}

// When Raft recovers a cluster, it restores the node's own snapshot. This must not change anything.
func TestRestoreOwnCheckpoint(t *testing.T) {
	f := newSnapshotSource(t)
	before := digest(f.store.Store)
	_, body, err := f.Snapshots().Open(ownID)
	require.NoError(t, err)
	defer body.Close()

	require.NoError(t, f.Restore(body))

	assert.Equal(t, before, digest(f.store.Store))
	assert.EqualValues(t, 3, f.Applied())
}

func TestSnapshotIDCannotBeAPath(t *testing.T) {
	f := newSnapshotSource(t)

	_, _, err := f.Snapshots().Open("../store")

	assert.Error(t, err)
}

func TestIncompleteSnapshotsAreRemoved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a[b]*") // must not be interpreted as a pattern
	require.NoError(t, os.Mkdir(dir, 0o700))
	leftover := filepath.Join(dir, receivedPrefix+"1-7.tmp")
	require.NoError(t, os.WriteFile(leftover, []byte("half"), 0o600))

	newTestFSM(t, Options{Dir: dir})

	assert.NoFileExists(t, leftover)
}

func TestSnapshotNeverOverwritesAForeignFile(t *testing.T) {
	from := newSnapshotSource(t)
	var kept []byte
	to := newTestFSM(t, Options{Keep: func(path string, _ error) { kept, _ = os.ReadFile(path) }})
	require.NoError(t, errors.Join(os.Remove(to.store.Path), os.WriteFile(to.store.Path, []byte("foreign"), 0o600)))

	require.NoError(t, copySnapshot(t, from, to, nil))

	assert.Equal(t, "foreign", string(kept))
}

// A snapshot that could not be installed is removed: the next attempt may use another name, and the
// disk may be full.
func TestFailedInstallLeavesNothing(t *testing.T) {
	from := newSnapshotSource(t)
	failures := 0
	to := newTestFSM(t, Options{Failed: func(error) { failures++ }})
	moved := to.store.Path + ".aside"

	// A directory cannot be replaced by a file.
	require.NoError(t, errors.Join(os.Rename(to.store.Path, moved), os.Mkdir(to.store.Path, 0o700)))

	require.Error(t, copySnapshot(t, from, to, nil))
	assert.Zero(t, to.Applied())
	assert.Empty(t, to.receivedFiles(t))
	assert.Equal(t, 1, failures)

	to.rewrite(store.ErrDamaged)
	assert.Equal(t, 2, failures, "a failed rewrite was not reported")

	require.NoError(t, errors.Join(os.Remove(to.store.Path), os.Rename(moved, to.store.Path)))
	require.NoError(t, copySnapshot(t, from, to, nil))
	assert.EqualValues(t, 3, to.Applied(), "after restoring the file")
}

// waitDurable waits until a checkpoint includes index.
func waitDurable(t *testing.T, f *testFSM, index uint64) {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()

	for f.Durable() < index {
		f.writtenMu.Lock()
		next := f.written
		f.writtenMu.Unlock()
		if f.Durable() >= index {
			return
		}

		select {
		case <-next:
		case <-deadline.C:
			require.FailNow(t, "the index does not become durable", "durable %d after %v, want %d", f.Durable(), patience, index)
		}
	}
}

func TestCheckpointSchedule(t *testing.T) {
	t.Run("after FoldAge", func(t *testing.T) {
		fsm := newTestFSM(t, Options{CheckpointAge: time.Millisecond})
		fsm.fill(t)
		waitDurable(t, fsm, 3)
	})

	t.Run("after FoldChanges", func(t *testing.T) {
		fsm := newTestFSM(t, Options{CheckpointChanges: 1})
		fsm.fill(t)
		waitDurable(t, fsm, 3)
	})

	t.Run("FoldAge after another checkpoint", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			fsm := newTestFSM(t, Options{CheckpointAge: 3 * time.Second})
			fsm.ApplyBatch([]*raft.Log{configuration(1, "a"), command(t, 2, Level, createZone())})
			<-time.After(2 * time.Second)
			require.NoError(t, fsm.Checkpoint())

			fsm.ApplyBatch([]*raft.Log{command(t, 3, Level, zoneOps(t))})
			start := time.Now()
			waitDurable(t, fsm, 3)
			assert.Equal(t, 3*time.Second, time.Since(start))
		})
	})

	t.Run("when closing", func(t *testing.T) {
		fsm := newTestFSM(t, Options{})
		fsm.fill(t)
		assert.Zero(t, fsm.Durable(), "before the first checkpoint")

		require.NoError(t, fsm.Close())
		assert.EqualValues(t, 3, fsm.Durable())
	})

	t.Run("failed checkpoints are reported and retried", func(t *testing.T) {
		st := storetest.NewAt(t, record.Level1) // without entries; those of the test state their level
		f, err := New(st.Store, Options{Dir: filepath.Dir(st.Path), CheckpointAge: time.Hour})
		require.NoError(t, err)
		fsm := &testFSM{FSM: f, store: st, dir: ""}
		fsm.fill(t)

		moved := st.Path + ".away"
		require.NoError(t, os.Rename(st.Path, moved))
		require.NoError(t, os.Mkdir(st.Path, 0o700))

		// The open file remains writable, but a store that reopens its path finds a directory.
		writeErr := f.Checkpoint()
		require.NoError(t, os.Remove(st.Path))
		require.NoError(t, os.Rename(moved, st.Path))
		if writeErr != nil {
			assert.Contains(t, f.Stats().CheckpointError, writeErr.Error())
		}

		require.NoError(t, f.Close())
		assert.EqualValues(t, 3, f.Durable(), "after restoring the file")
	})
}

// Applying entries only waits for a checkpoint if checkpoints succeed. If the disk is full, the log
// contains all changes that are in memory, and each attempt may take a second.
func TestApplyingContinuesOnFullDisk(t *testing.T) {
	f := newTestFSM(t, Options{})
	failed := errors.New("no space left on device")
	f.writeMu.Lock() // a checkpoint is in progress
	f.writeErr.Store(&failed)
	const changesPerEntry = 5000
	applied := make(chan struct{})

	go func() {
		defer close(applied)
		for index := range uint64(maxUnwritten/changesPerEntry + 2) {
			e := record.Entry{Time: 1, Level: 1}
			for i := range changesPerEntry {
				c := record.Change{
					Ops: []record.Op{record.SetSettingOp(1000, []byte{byte(i), byte(i >> 8), byte(index)})},
				}
				b, err := c.AppendBinary(nil)
				assert.NoError(t, err)
				e.Changes = append(e.Changes, b)
			}

			data, err := e.AppendBinary(nil)
			assert.NoError(t, err)
			f.ApplyBatch([]*raft.Log{{Index: index + 1, Term: 1, Type: raft.LogCommand, Data: data}})
		}
	}()

	select {
	case <-applied:
	case <-time.After(patience):
		assert.Fail(t, "applying entries is blocked")
	}

	dirty := f.FSM.store.Dirty()
	f.writeMu.Unlock()
	<-applied
	assert.Greater(t, dirty, maxUnwritten)
}

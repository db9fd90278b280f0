package checkpoint

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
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
	if o.FoldAge == 0 {
		o.FoldAge = time.Hour // only write requested checkpoints
	}
	f, err := New(st.Store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return &testFSM{f, st, o.Dir}
}

// command returns a log entry with one change for each list of operations.
func command(t *testing.T, index uint64, level uint16, changes ...[]record.Op) *raft.Log {
	t.Helper()
	e := record.Entry{Time: 1, Level: level}
	for i, ops := range changes {
		c := record.Change{ID: record.RequestID{byte(index), byte(i), 1}, Ops: ops}
		b, err := c.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		e.Changes = append(e.Changes, b)
	}
	b, err := e.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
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
	return []record.Op{{
		Kind: record.OpZoneCreate, Owner: record.MustName("zone.test."), TTL: 60, Data: [][]byte{soa, ns},
	}}
}

// fill applies a configuration, a zone and a record. The last index is 3.
func (m *testFSM) fill(t *testing.T) {
	t.Helper()
	m.ApplyBatch([]*raft.Log{configuration(1, "a"), command(t, 2, Level, createZone()), command(t, 3, Level, zoneOps(t))})
	if m.Applied() != 3 {
		t.Fatalf("applied %d, want 3", m.Applied())
	}
}

func digest(s *store.Store) [32]byte {
	v := s.View()
	defer v.Close()
	return v.Digest()
}

func TestApplyBatch(t *testing.T) {
	m := newTestFSM(t, Options{})
	answers := m.ApplyBatch([]*raft.Log{
		configuration(1, "a", "b"),
		command(t, 2, Level, createZone(), zoneOps(t)),
		{Type: raft.LogNoop, Index: 3, Term: 1},
		command(t, 4, Level, zoneOps(t)),
	})
	if len(answers) != 4 || answers[0] != nil || answers[2] != nil {
		t.Fatalf("results of entries without changes: %v", answers)
	}
	first := answers[1].([]record.Result)
	second := answers[3].([]record.Result)
	if len(first) != 2 || first[0].Status != record.OK || first[1].Status != record.OK || first[1].Index != 2 {
		t.Errorf("results of an entry with two changes: %+v", first)
	}
	if len(second) != 1 || second[0].Status != record.Unchanged {
		t.Errorf("result of adding an existing record: %+v", second)
	}
	if m.Applied() != 4 {
		t.Errorf("applied %d, want 4", m.Applied())
	}
	before := digest(m.store.Store)
	for i, a := range m.ApplyBatch([]*raft.Log{command(t, 2, Level, zoneOps(t)), command(t, 4, Level, createZone())}) {
		if a != nil {
			t.Errorf("result of repeated entry %d: %v", i, a)
		}
	}
	if digest(m.store.Store) != before {
		t.Error("repeated entries changed the store")
	}
	if s := m.Stats(); s.Entries < 2 || s.Changes < 3 {
		t.Errorf("statistics: %+v", s)
	}
}

// Observe receives a zone once for consecutive changes, with the latest serial.
func TestObserve(t *testing.T) {
	var observed []record.ZoneSerial
	m := newTestFSM(t, Options{Observe: func(zones []record.ZoneSerial, more bool) {
		observed = append(observed[:0], zones...)
		if more {
			t.Error("unexpected further zones")
		}
	}})
	other := createZone()
	other[0].Owner = record.MustName("other.test.")
	m.ApplyBatch([]*raft.Log{command(t, 1, 1, createZone(), other)})
	add := func(text string) []record.Op { return storetest.Add(t, text+" 60 A 192.0.2.1") }
	answers := m.ApplyBatch([]*raft.Log{
		command(t, 2, 1, add("a.zone.test."), add("b.zone.test."), add("a.other.test.")),
		command(t, 3, 1, add("c.zone.test."), add("c.zone.test."), add("d.zone.test.")),
	})
	serial := func(entry, change int) record.ZoneSerial { return answers[entry].([]record.Result)[change].Zones[0] }
	if want := []record.ZoneSerial{serial(0, 1), serial(0, 2), serial(1, 2)}; !slices.Equal(observed, want) {
		t.Errorf("observed %v, want %v", observed, want)
	}
}

// An entry that this release cannot read must not be skipped. Otherwise, the node would have a
// different state than the others at the same index.
func TestUnknownEntriesStopApplying(t *testing.T) {
	flipped := command(t, 4, Level, zoneOps(t))
	flipped.Data[len(flipped.Data)-1] ^= 1
	newer := command(t, 4, Level, zoneOps(t))
	newer.Data[0]++
	for rule, bad := range map[string]*raft.Log{
		"higher feature level": command(t, 4, Level+1, zoneOps(t)),
		"wrong checksum":       flipped,
		"newer version":        newer,
		"empty entry":          {Type: raft.LogCommand, Index: 4, Term: 1},
	} {
		t.Run(rule, func(t *testing.T) {
			m := newTestFSM(t, Options{})
			m.fill(t)
			answers := m.ApplyBatch([]*raft.Log{bad, command(t, 5, Level, storetest.Add(t, "b.zone.test. 60 A 192.0.2.2"))})
			for i, a := range answers {
				if err, _ := a.(error); !errors.Is(err, ErrStopped) {
					t.Errorf("result %d: %v, want ErrStopped", i, a)
				}
			}
			if m.Applied() != 3 {
				t.Errorf("applied %d after an unreadable entry 4", m.Applied())
			}
			if _, err := m.Snapshot(); !errors.Is(err, ErrStopped) {
				t.Errorf("snapshot of a stopped state machine: %v", err)
			}
			if m.Stats().Halted == "" {
				t.Error("the statistics do not show that it has stopped")
			}
		})
	}
}

// takeSnapshot performs the steps of Raft for a snapshot at index.
func takeSnapshot(t *testing.T, m *testFSM, index uint64) {
	t.Helper()
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Release()
	sink, err := m.Snapshots().Create(1, index, 1, raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}}}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := snap.Persist(sink); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	if sink.ID() != ownID {
		t.Errorf("ID of the local snapshot: %q", sink.ID())
	}
}

func TestSnapshotIsTheCheckpoint(t *testing.T) {
	m := newTestFSM(t, Options{})
	if list, err := m.Snapshots().List(); err != nil || len(list) != 0 {
		t.Fatalf("snapshots of an empty store: %v %v", list, err)
	}
	m.fill(t)
	takeSnapshot(t, m, 7) // after the last entry: barriers and the first entry of a term are not passed to the state machine
	list, err := m.Snapshots().List()
	if err != nil || len(list) != 1 || list[0].Index != 7 || list[0].Term != 1 ||
		list[0].ConfigurationIndex != 1 || len(list[0].Configuration.Servers) != 1 {
		t.Fatalf("list: %+v %v", list, err)
	}
	if m.Durable() != 7 {
		t.Errorf("durable %d, want 7", m.Durable())
	}
	names, err := filepath.Glob(filepath.Join(m.dir, receivedPrefix+"*"))
	if err != nil || len(names) != 0 {
		t.Errorf("a local snapshot left files: %v", names)
	}
}

// copySnapshot transfers the snapshot of one node to another like Raft: with Open, a sink, and
// Restore.
func copySnapshot(t *testing.T, from, to *testFSM, damage func([]byte) []byte) error {
	t.Helper()
	meta, body, err := from.Snapshots().Open(ownID)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	body.Close()
	if int64(len(b)) != meta.Size {
		t.Errorf("the snapshot has %d bytes, but its metadata says %d", len(b), meta.Size)
	}
	if damage != nil {
		b = damage(b)
	}
	sink, err := to.Snapshots().Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(sink, bytes.NewReader(b)); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	got, source, err := to.Snapshots().Open(sink.ID())
	if err != nil {
		return err
	}
	defer source.Close()
	if got.Index != meta.Index || got.Term != meta.Term {
		t.Errorf("metadata of the received snapshot: %+v, want %+v", got, meta)
	}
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
	storetest.Rot(t, from.store.Path, []byte{192, 0, 2, 1})
	if _, _, err := from.Snapshots().Open(ownID); !errors.Is(err, store.ErrDamaged) {
		t.Fatalf("opened a damaged checkpoint: %v", err)
	}
	select {
	case why := <-kept:
		if !errors.Is(why, store.ErrDamaged) {
			t.Errorf("rewritten because of %v", why)
		}
	case <-time.After(patience):
		t.Fatal("the checkpoint was not rewritten")
	}
	if err := from.Checkpoint(); err != nil { // waits for the rewrite
		t.Fatal(err)
	}
	if err := from.verifyFile(); err != nil { // a late report may concern the previous file
		t.Errorf("the new file is reported as damaged: %v", err)
	}
	if err := copySnapshot(t, from, to, nil); err != nil {
		t.Fatal(err)
	}
	if digest(from.store.Store) != digest(to.store.Store) {
		t.Error("the rewritten checkpoint has different content")
	}
	if s := from.Stats(); s.SnapshotsOut != 1 || s.Rewrites != 1 {
		t.Errorf("%d snapshots sent and %d files rewritten, want one of each", s.SnapshotsOut, s.Rewrites)
	}
}

func TestInstallSnapshot(t *testing.T) {
	from := newTestFSM(t, Options{})
	to := newTestFSM(t, Options{})
	from.fill(t)
	takeSnapshot(t, from, 3)
	if err := copySnapshot(t, from, to, nil); err != nil {
		t.Fatal(err)
	}
	if digest(from.store.Store) != digest(to.store.Store) || to.Applied() != 3 || to.Durable() != 3 {
		t.Errorf("after installing the snapshot: applied %d, durable %d", to.Applied(), to.Durable())
	}
	to.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "b.zone.test. 60 A 192.0.2.2"))})
	newer := digest(to.store.Store)

	// Older and damaged snapshots do not change the store.
	if err := copySnapshot(t, from, to, nil); err != nil {
		t.Errorf("older snapshot: %v", err)
	}
	if to.Applied() != 4 || digest(to.store.Store) != newer {
		t.Error("an older snapshot replaced the state")
	}
	from.ApplyBatch([]*raft.Log{command(t, 9, Level, storetest.Add(t, "c.zone.test. 60 A 192.0.2.3"))})
	takeSnapshot(t, from, 9)
	for rule, damage := range map[string]func([]byte) []byte{
		"truncated": func(b []byte) []byte { return b[:len(b)/2] },
		"zeroed":    func(b []byte) []byte { return make([]byte, len(b)) },
		"modified": func(b []byte) []byte {
			i := bytes.Index(b, []byte{192, 0, 2, 1})
			if i < 0 {
				t.Fatal("the record is not in the file")
			}
			b = bytes.Clone(b)
			for ; i >= 0 && i < len(b)-4; i++ {
				if bytes.Equal(b[i:i+4], []byte{192, 0, 2, 1}) {
					b[i] = 10
				}
			}
			return b
		},
	} {
		if err := copySnapshot(t, from, to, damage); err == nil {
			t.Errorf("installed a snapshot that is %s", rule)
		}
		if to.Applied() != 4 || digest(to.store.Store) != newer {
			t.Fatalf("a snapshot that is %s changed the store", rule)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(to.dir, receivedPrefix+"*")); len(left) != 0 {
		t.Errorf("leftover files: %v", left)
	}
	if err := copySnapshot(t, from, to, nil); err != nil || to.Applied() != 9 {
		t.Errorf("valid snapshot after damaged ones: %v, applied %d", err, to.Applied())
	}
}

// Entries must not be applied to a store that was copied from another cluster.
func TestEntryOfAnotherClusterStopsApplying(t *testing.T) {
	entry := func(index uint64, cluster byte) *raft.Log {
		b, err := (&record.Entry{Cluster: [16]byte{cluster}, Level: Level}).AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		return &raft.Log{Type: raft.LogCommand, Index: index, Term: 1, Data: b}
	}
	m := newTestFSM(t, Options{})
	m.ApplyBatch([]*raft.Log{entry(1, 7), entry(2, 7)})
	if m.Cluster() != [16]byte{7} || m.Applied() != 2 {
		t.Fatalf("cluster %x, applied %d", m.Cluster(), m.Applied())
	}
	answer := m.Apply(entry(3, 8))
	if err, ok := answer.(error); !ok || !errors.Is(err, ErrStopped) || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("got %v", answer)
	}
	if m.Applied() != 2 || m.Cluster() != [16]byte{7} {
		t.Errorf("applied %d, cluster %x", m.Applied(), m.Cluster())
	}
}

// Raft regards an unneeded snapshot as installed and may trim the log up to its index.
func TestUnneededSnapshotIsInCheckpoint(t *testing.T) {
	from := newTestFSM(t, Options{})
	to := newTestFSM(t, Options{})
	from.fill(t)
	to.fill(t)
	takeSnapshot(t, from, 3)
	if to.Durable() != 0 {
		t.Fatalf("durable %d before the snapshot, want 0", to.Durable())
	}
	if err := copySnapshot(t, from, to, nil); err != nil || to.Durable() < 3 {
		t.Errorf("after an unneeded snapshot with index 3: durable %d, %v", to.Durable(), err)
	}
}

// When Raft recovers a cluster, it restores the node's own snapshot. This must not change anything.
func TestRestoreOwnCheckpoint(t *testing.T) {
	m := newTestFSM(t, Options{})
	m.fill(t)
	takeSnapshot(t, m, 3)
	before := digest(m.store.Store)
	_, body, err := m.Snapshots().Open(ownID)
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	if err := m.Restore(body); err != nil || digest(m.store.Store) != before || m.Applied() != 3 {
		t.Errorf("restore the own checkpoint: %v, applied %d", err, m.Applied())
	}
	if _, _, err := m.Snapshots().Open("../store"); err == nil {
		t.Error("opened an ID that is a path")
	}
}

func TestIncompleteSnapshotsAreRemoved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a[b]*") // must not be interpreted as a pattern
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	leftover := filepath.Join(dir, receivedPrefix+"1-7.tmp")
	if err := os.WriteFile(leftover, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	newTestFSM(t, Options{Dir: dir})
	if _, err := os.Stat(leftover); !os.IsNotExist(err) {
		t.Errorf("an incomplete snapshot was not removed: %v", err)
	}
}

func TestSnapshotNeverOverwritesAForeignFile(t *testing.T) {
	from := newTestFSM(t, Options{})
	from.fill(t)
	takeSnapshot(t, from, 3)
	var kept []byte
	to := newTestFSM(t, Options{Keep: func(path string, _ error) { kept, _ = os.ReadFile(path) }})
	if err := errors.Join(os.Remove(to.store.Path), os.WriteFile(to.store.Path, []byte("foreign"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := copySnapshot(t, from, to, nil); err != nil || string(kept) != "foreign" {
		t.Errorf("kept %q, %v", kept, err)
	}
}

// A snapshot that could not be installed is removed: the next attempt may use another name, and the
// disk may be full.
func TestFailedInstallLeavesNothing(t *testing.T) {
	from := newTestFSM(t, Options{})
	from.fill(t)
	takeSnapshot(t, from, 3)
	failed := 0
	to := newTestFSM(t, Options{Failed: func(error) { failed++ }})
	moved := to.store.Path + ".aside"
	if err := errors.Join(os.Rename(to.store.Path, moved), os.Mkdir(to.store.Path, 0o700)); err != nil { // cannot be replaced by a file
		t.Fatal(err)
	}
	if err := copySnapshot(t, from, to, nil); err == nil || to.Applied() != 0 {
		t.Errorf("installed the snapshot: %v, applied %d", err, to.Applied())
	}
	leftovers, err := filepath.Glob(filepath.Join(to.dir, receivedPrefix+"*"))
	if err != nil || len(leftovers) > 0 || failed != 1 {
		t.Errorf("leftover files: %v, %v; reported %d failures", leftovers, err, failed)
	}
	to.rewrite(store.ErrDamaged)
	if failed != 2 {
		t.Error("a failed rewrite was not reported")
	}
	if err := errors.Join(os.Remove(to.store.Path), os.Rename(moved, to.store.Path)); err != nil {
		t.Fatal(err)
	}
	if err := copySnapshot(t, from, to, nil); err != nil || to.Applied() != 3 {
		t.Errorf("after restoring the file: %v, applied %d", err, to.Applied())
	}
}

// waitDurable waits until a checkpoint includes index.
func waitDurable(t *testing.T, m *testFSM, index uint64) {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	for m.Durable() < index {
		m.writtenMu.Lock()
		next := m.written
		m.writtenMu.Unlock()
		if m.Durable() >= index {
			return
		}
		select {
		case <-next:
		case <-deadline.C:
			t.Fatalf("durable %d after %v, want %d", m.Durable(), patience, index)
		}
	}
}

func TestCheckpointSchedule(t *testing.T) {
	t.Run("after FoldAge", func(t *testing.T) {
		m := newTestFSM(t, Options{FoldAge: time.Millisecond})
		m.fill(t)
		waitDurable(t, m, 3)
	})
	t.Run("after FoldChanges", func(t *testing.T) {
		m := newTestFSM(t, Options{FoldChanges: 1})
		m.fill(t)
		waitDurable(t, m, 3)
	})
	t.Run("FoldAge after another checkpoint", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := newTestFSM(t, Options{FoldAge: 3 * time.Second})
			m.ApplyBatch([]*raft.Log{configuration(1, "a"), command(t, 2, Level, createZone())})
			<-time.After(2 * time.Second)
			if err := m.Checkpoint(); err != nil {
				t.Fatal(err)
			}
			m.ApplyBatch([]*raft.Log{command(t, 3, Level, zoneOps(t))})
			start := time.Now()
			waitDurable(t, m, 3)
			if waited := time.Since(start); waited != 3*time.Second {
				t.Errorf("the next checkpoint followed after %v", waited)
			}
		})
	})
	t.Run("when closing", func(t *testing.T) {
		m := newTestFSM(t, Options{})
		m.fill(t)
		if m.Durable() != 0 {
			t.Errorf("durable %d before the first checkpoint", m.Durable())
		}
		if err := m.Close(); err != nil || m.Durable() != 3 {
			t.Errorf("close: %v, durable %d", err, m.Durable())
		}
	})
	t.Run("failed checkpoints are reported and retried", func(t *testing.T) {
		st := storetest.NewAt(t, record.Level1) // without entries; those of the test state their level
		f, err := New(st.Store, Options{Dir: filepath.Dir(st.Path), FoldAge: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		m := &testFSM{f, st, ""}
		m.fill(t)
		moved := st.Path + ".away"
		if err := os.Rename(st.Path, moved); err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(st.Path, 0o700); err != nil {
			t.Fatal(err)
		}
		// The open file remains writable, but a store that reopens its path finds a directory.
		writeErr := f.Checkpoint()
		if err := os.Remove(st.Path); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(moved, st.Path); err != nil {
			t.Fatal(err)
		}
		if writeErr != nil && !strings.Contains(f.Stats().FoldError, writeErr.Error()) {
			t.Errorf("the statistics contain %q, but the checkpoint returned %v", f.Stats().FoldError, writeErr)
		}
		if err := f.Close(); err != nil || f.Durable() != 3 {
			t.Errorf("after restoring the file: %v, durable %d", err, f.Durable())
		}
	})
}

// Applying entries only waits for a checkpoint if checkpoints succeed. If the disk is full, the log
// contains all changes that are in memory, and each attempt may take a second.
func TestApplyingContinuesOnFullDisk(t *testing.T) {
	m := newTestFSM(t, Options{})
	failed := errors.New("no space left on device")
	m.writeMu.Lock() // a checkpoint is in progress
	m.writeErr.Store(&failed)
	const each = 5000
	applied := make(chan struct{})
	go func() {
		defer close(applied)
		for index := range uint64(maxUnwritten/each + 2) {
			e := record.Entry{Time: 1, Level: 1}
			for i := range each {
				c := record.Change{
					Ops: []record.Op{{Kind: record.OpSetting, Type: 1000, Data: [][]byte{{byte(i), byte(i >> 8), byte(index)}}}},
				}
				b, err := c.AppendBinary(nil)
				if err != nil {
					t.Error(err)
				}
				e.Changes = append(e.Changes, b)
			}
			data, err := e.AppendBinary(nil)
			if err != nil {
				t.Error(err)
			}
			m.ApplyBatch([]*raft.Log{{Index: index + 1, Term: 1, Type: raft.LogCommand, Data: data}})
		}
	}()
	select {
	case <-applied:
	case <-time.After(patience):
		t.Error("applying entries is blocked")
	}
	dirty := m.FSM.store.Dirty()
	m.writeMu.Unlock()
	<-applied
	if dirty <= maxUnwritten {
		t.Errorf("only %d changes since the last checkpoint", dirty)
	}
}

package checkpoint

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

// flipBit changes the address of a.zone.test in the tree, in the index of names, or in both.
func (m *testFSM) flipBit(t *testing.T, inTree, inIndex bool) {
	t.Helper()
	state := view.StateOf(m.store.View())
	key := record.MustName("a.zone.test.").Key()
	zone, _ := state.Names.Zone(key)
	entry, _ := state.Names.Find(zone.ID, key)
	indexed, _ := entry.Get(record.TypeA)
	stored := names.SetIn(state.Root, zone.ID, key, record.TypeA)
	if inTree {
		stored[len(stored)-1] ^= 2
	}
	if inIndex {
		indexed[len(indexed)-1] ^= 2
	}
}

func checksum(t *testing.T, state record.FrozenState) (sum uint64, isDamaged bool) {
	t.Helper()
	sum, isDamaged, err := state.Checksum(t.Context())
	must(t, err)
	return sum, isDamaged
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// additions returns entries that each add a name.
func additions(t *testing.T, first, last uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, command(t, i, Level, storetest.Add(t, fmt.Sprintf("h%d.zone.test. 60 A 192.0.2.1", i))))
	}
	return logs
}

func TestNodeFindsDamageInItsOwnMemory(t *testing.T) {
	for _, tt := range []struct {
		where           string
		inTree, inIndex bool
		isRewritten     bool
	}{
		{"nowhere", false, false, false},
		{"nowhere, and a new file", false, false, true},
		{"tree", true, false, false},
		{"index", false, true, false},
		{"both", true, true, false},
		{"both, and a new file", true, true, true},
	} {
		m := newTestFSM(t, Options{})
		m.fill(t)
		must(t, m.Checkpoint())
		m.flipBit(t, tt.inTree, tt.inIndex)
		if tt.isRewritten && !m.rewrite(errors.New("test")) {
			t.Fatal("the rewrite failed")
		}
		sum, isDamaged := checksum(t, m.store.Freeze())
		if isDamaged != (tt.inTree || tt.inIndex) || (!isDamaged && sum != m.store.Durable().Sum) {
			t.Errorf("%s: damaged: %v, sum %x, that of the file %x", tt.where, isDamaged, sum, m.store.Durable().Sum)
		}
		_, snapshot, err := m.Snapshots().Open(ownID)
		if (err != nil) != isDamaged {
			t.Errorf("%s: opening a snapshot: %v", tt.where, err)
		}
		if err == nil {
			must(t, snapshot.Close())
		}
	}
}

func TestDamageThatReachedTheFileOutlastsARestart(t *testing.T) {
	m := newTestFSM(t, Options{})
	m.fill(t)
	must(t, m.Checkpoint())
	m.flipBit(t, true, true)
	m.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "a.zone.test. 60 A 192.0.2.9"))})
	if _, isDamaged := checksum(t, m.store.Freeze()); !isDamaged {
		t.Error("a later change of the RRset hides the damage")
	}
	must(t, m.Close())
	must(t, m.verifyFile())
	content, err := os.ReadFile(m.store.Path)
	must(t, errors.Join(err, os.WriteFile(m.store.Path+".copy", content, 0o600)))

	reopened := storetest.Reopen(t, m.store.Path+".copy")
	restarted, err := New(reopened, Options{Dir: m.dir})
	must(t, err)
	defer restarted.Close()
	_, isDamaged := checksum(t, reopened.Freeze())
	isInDoubt, mark := restarted.DataInDoubt()
	if !isDamaged || !isInDoubt || mark == "" {
		t.Fatalf("after a restart, damaged: %v, in doubt: %v, mark %q", isDamaged, isInDoubt, mark)
	}

	source := newTestFSM(t, Options{})
	source.fill(t)
	source.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "a.zone.test. 60 A 192.0.2.9"))})
	state := source.store.Freeze()
	sum, _ := checksum(t, state)
	exported, err := state.Export()
	must(t, err)
	defer exported.Close()
	must(t, restarted.Repair(t.Context(), exported, sum, raft.NewInmemStore(), func(string) error { return nil }))
	isInDoubt, _ = restarted.DataInDoubt()
	if _, err := os.Lstat(mark); isInDoubt || err == nil {
		t.Errorf("after a repair, in doubt: %v, mark: %v", isInDoubt, err)
	}
}

func TestStateAtAnIndexDoesNotDependOnBatches(t *testing.T) {
	exact := newTestFSM(t, Options{})
	batched := newTestFSM(t, Options{})
	exact.fill(t)
	batched.fill(t)
	exact.ApplyBatch(additions(t, 4, 7))
	if from, _, err := exact.RecordStates(t.Context(), 5); err != nil || from != 7 {
		t.Fatalf("a node at 7 can be compared from %d on: %v", from, err)
	}
	if from, _, err := batched.RecordStates(t.Context(), 5); err != nil || from != 5 {
		t.Fatalf("a node at 3 can be compared from %d on: %v", from, err)
	}
	if answers := batched.ApplyBatch(additions(t, 4, 12)); len(answers) != 9 || answers[8] == nil {
		t.Fatalf("results of a recorded batch: %v", answers)
	}
	var sums []uint64
	for _, m := range []*testFSM{exact, batched} {
		state, err := m.TakeState(t.Context(), 7)
		must(t, err)
		sum, isDamaged := checksum(t, state)
		if isDamaged {
			t.Error("a state without a checkpoint counts as damaged")
		}
		sums = append(sums, sum)
	}
	if latest, _ := checksum(t, batched.store.Freeze()); sums[0] != sums[1] || latest == sums[1] {
		t.Errorf("sums at 7: %x, at 12: %x", sums, latest)
	}
	if _, err := batched.TakeState(t.Context(), 8); err == nil {
		t.Error("the recording has not ended")
	}
}

func TestRepairEndsAtTheOwnIndexOrChangesNothing(t *testing.T) {
	later := append(additions(t, 4, 99), &raft.Log{Type: raft.LogNoop, Index: 100, Term: 1}, configuration(101, "a", "b"))
	removal := storetest.Add(t, "a.zone.test. 60 A 192.0.2.1") // the damaged node lacks it
	for _, tt := range []struct {
		rule, want  string
		sumError    uint64
		logFrom     int
		last        []record.Op
		keepFailure error
	}{
		{rule: "later entries are applied"},
		{rule: "not the data of the majority", sumError: 1, want: "differs from that of the majority"},
		{rule: "the log was trimmed", logFrom: 1, want: "read log entry 4"},
		{rule: "the damage has affected a result", last: removal, want: "other results"},
		{rule: "the old store cannot be saved", keepFailure: errors.New("no space"), want: "no space"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			source := newTestFSM(t, Options{})
			damaged := newTestFSM(t, Options{})
			source.fill(t)
			damaged.fill(t)
			damaged.flipBit(t, true, true)
			state := source.store.Freeze()
			sum, _ := checksum(t, state)
			exported, err := state.Export()
			must(t, err)
			defer exported.Close()
			entries := later[:len(later):len(later)]
			if tt.last != nil {
				entries = append(entries, command(t, 102, Level, tt.last))
			}
			source.ApplyBatch(entries)
			damaged.ApplyBatch(entries)
			logs := raft.NewInmemStore()
			must(t, logs.StoreLogs(entries[tt.logFrom:]))
			want := digest(damaged.store.Store)
			kept := ""

			err = damaged.Repair(t.Context(), exported, sum+tt.sumError, logs, func(path string) error {
				kept = path
				return tt.keepFailure
			})
			if tt.want == "" {
				must(t, err)
				want = digest(source.store.Store)
				if kept != damaged.store.Path || damaged.Durable() != 101 || damaged.store.Durable().ConfigIndex != 101 {
					t.Errorf("kept %q; checkpoint: %+v", kept, damaged.store.Durable())
				}
			} else if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if digest(damaged.store.Store) != want || damaged.Applied() != source.Applied() {
				t.Errorf("wrong state at index %d", damaged.Applied())
			}
			if left, _ := filepath.Glob(filepath.Join(damaged.dir, receivedPrefix+"*")); len(left) > 0 {
				t.Errorf("files remain: %v", left)
			}
		})
	}
}

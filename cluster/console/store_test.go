package console

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// storeProposer applies changes directly to a store, without a cluster.
type storeProposer struct {
	mu    sync.Mutex
	store *store.Store
	index uint64
	level uint16 // minimum level of entries

	fail      error // returned instead of applying changes
	proposals [][]record.Change
}

func newStoreProposer(t testing.TB) *storeProposer {
	t.Helper()
	st, err := store.Open(filepath.Join(t.TempDir(), "store.db"), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := st.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := st.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	return &storeProposer{store: st}
}

func (d *storeProposer) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fail != nil {
		return nil, d.fail
	}
	d.proposals = append(d.proposals, changes)
	d.index++
	e := store.Entry{Index: d.index, Term: 1, Time: 1, Level: d.level}
	for _, c := range changes {
		b, err := c.AppendBinary(nil)
		if err != nil {
			return nil, err
		}
		e.Changes, e.Level = append(e.Changes, b), max(e.Level, record.Level(b))
	}
	return d.store.Apply([]store.Entry{e})[0], nil
}

func (d *storeProposer) view() operator.Reader { return d.store.View() }

// recordsAt returns the records of a name, one per line.
func (d *storeProposer) recordsAt(owner string) string {
	v := d.store.View()
	defer v.Close()
	name := record.MustName(owner)
	zone, _ := v.ZoneOf(name)
	var b strings.Builder
	for set := range v.RRsets(zone.ID, name) {
		for r := range history.RecordsOf(set, func(record.Type) bool { return set.Owner.Equal(name) }) {
			b.WriteString(strings.TrimPrefix(history.DiffLine{Record: r}.String(), " ") + "\n")
		}
	}
	return b.String()
}

func newConsole(p operator.Proposer, reader func() operator.Reader) *Console {
	status := func() monitor.NodeStatus {
		view := reader()
		defer view.Close()
		return monitor.NodeStatus{ID: "0", Role: "leader", Leader: "0", Term: 3, Applied: view.Index()}
	}
	return &Console{
		Proposer: p,
		Reader:   reader,
		Status:   status,
		Timeout:  func() time.Duration { return time.Minute },
		Log:      slog.New(slog.DiscardHandler),
	}
}

// newStoreConsole returns a Console on a new store with one zone, created at index 1.
func newStoreConsole(t testing.TB, zone string) (*Console, *storeProposer) {
	t.Helper()
	d := newStoreProposer(t)
	ops, err := new(zoneconfig.Template).Zone(record.MustName(zone), nil, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Propose(t.Context(), []record.Change{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	d.proposals = nil
	return newConsole(d, d.view), d
}

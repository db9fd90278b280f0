package console

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// recordingProposer records the proposals that it applies, and can fail instead.
type recordingProposer struct {
	*zonetest.Proposer

	mu        sync.Mutex
	fail      error // returned instead of applying changes
	proposals [][]record.Change
}

func newRecordingProposer(t testing.TB) *recordingProposer {
	t.Helper()
	return &recordingProposer{Proposer: zonetest.NewProposer(t)}
}

func (p *recordingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fail != nil {
		return nil, p.fail
	}
	p.proposals = append(p.proposals, changes)
	return p.Proposer.Propose(ctx, changes)
}

func (p *recordingProposer) view() store.Reader { return p.View() }

// recordsAt returns the records of a name, one per line.
func (p *recordingProposer) recordsAt(owner string) string {
	v := p.View()
	defer v.Close()
	name := record.MustName(owner)
	zone, _ := v.ZoneOf(name)
	var b strings.Builder
	for set := range v.RRsets(zone.ID, name) {
		for r := range history.RecordsOf(set, func(record.Type) bool { return set.Name.Equal(name) }) {
			b.WriteString(strings.TrimPrefix(history.DiffLine{Record: r}.String(), " ") + "\n")
		}
	}
	return b.String()
}

func newConsole(p operator.Proposer, reader func() store.Reader) *Console {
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

// newStoreConsole returns a Console on a new store with one zone, created at index 2.
func newStoreConsole(t testing.TB, zone string) (*Console, *recordingProposer) {
	t.Helper()
	p := newRecordingProposer(t)
	ops, err := new(zoneconfig.Template).Zone(record.MustName(zone), nil, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Propose(t.Context(), []record.Change{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	p.proposals = nil
	return newConsole(p, p.view), p
}

package admin

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Sandbox is a private copy of the state, in which a client runs a command with --dry-run. It has a
// Server of its own that cannot reach the cluster. Its methods are safe for concurrent use.
type Sandbox struct {
	role   tokens.Role // of the caller who opened it; only that caller knows its ID
	server *Server
	// applied is called with each change that is not refused. It may be nil.
	applied func(record.Change)

	mu         sync.Mutex
	before     operator.Reader
	preview    *Preview
	configured map[record.Name]bool // zones whose settings may have changed, in lower case
}

// SandboxServer returns a Server with the options o, to which it may add components that change
// nothing except through the sandbox.
type SandboxServer func(b *Sandbox, o Options) (*Server, error)

// newSandbox returns a sandbox that starts with a view, which must stay open while it is used.
func (s *sandboxTable) newSandbox(before operator.Reader, caller operator.Caller) (*Sandbox, error) {
	preview, err := s.previews.Preview(before, caller)
	if err != nil {
		return nil, err
	}
	b := &Sandbox{role: caller.Role, before: before, preview: preview, configured: map[record.Name]bool{}}
	o := Options{
		Proposer: b, Reader: func() operator.Reader { return b.View() },
		Wait:      func(context.Context, uint64) error { return nil },
		ReadIndex: func(context.Context) (uint64, error) { return b.View().Index(), nil },
		Local:     s.status.localStatus, Nodes: s.status.nodes, Checks: s.status.checks, Catalogs: s.catalogs, DryRun: s.previews.dryRun,
		Version: s.status.version, AutoZone: s.console.AutoZone.Load(), Timeout: s.timeout, Patience: s.scaleTimeout, Clock: s.clock,
	}
	b.server, err = s.sandboxServer(b, o)
	return b, err
}

// InSandbox returns a Server that only changes a private copy of a view, which must stay open while
// the Server is used.
func (s *sandboxTable) InSandbox(view operator.Reader, caller operator.Caller) (*Server, error) {
	b, err := s.newSandbox(view, caller)
	if err != nil {
		return nil, err
	}
	return b.server, nil
}

// IsSandbox reports whether the changes of s reach no node.
func (s *backend) IsSandbox() bool {
	_, ok := s.proposer.(*Sandbox)
	return ok
}

// Propose applies changes to the sandbox.
func (b *Sandbox) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range changes {
		for j := range changes[i].Ops {
			if op := &changes[i].Ops[j]; op.Kind == record.OpZoneSetting || op.Kind == record.OpZoneUndelete {
				b.configured[op.Owner.Lower()] = true
			}
		}
	}
	results, err := b.preview.ProposeAuthored(ctx, changes)
	for i := range results {
		if b.applied != nil && results[i].Status != record.Refused {
			b.applied(changes[i])
		}
	}
	return results, err
}

// View returns the state after the changes so far. It need not be closed.
func (b *Sandbox) View() *store.View {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.preview.View()
}

// Snapshot writes the state after the changes so far to a temporary file next to that of st.
func (b *Sandbox) Snapshot(st *store.Store) (*store.Copy, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return st.SnapshotOf(b.preview.Preview)
}

// effect returns the effect of the changes so far. It stops when ctx ends.
func (b *Sandbox) effect(ctx context.Context) (client.Effect, error) {
	after := b.View()
	b.mu.Lock()
	defer b.mu.Unlock()

	run, err := b.preview.describe(ctx)
	if err != nil {
		return client.Effect{}, err
	}

	out := client.Effect{Diff: run.Entries, Report: run.Report()}
	for _, apex := range slices.Sorted(maps.Keys(b.configured)) {
		if err := ctx.Err(); err != nil {
			return client.Effect{}, operator.DryRunError(err)
		}
		out.Settings = append(out.Settings, changedSettings(b.before, after, apex)...)
	}
	return out, nil
}

// changedSettings compares the settings of a zone in two views.
func changedSettings(before, after operator.Reader, apex record.Name) (changes []client.SettingChange) {
	value := func(s zoneconfig.ZoneSettingInfo) string {
		if s.Set {
			return s.Value
		}
		return ""
	}

	zone := record.Zone{Apex: apex}
	previous := zoneconfig.Settings(before, zone)
	for i, setting := range zoneconfig.Settings(after, zone) {
		from := value(previous[i])
		to := value(setting)
		if from != to {
			changes = append(changes, client.SettingChange{Zone: apex.String(), Key: setting.Key, From: from, To: to})
		}
	}
	return changes
}

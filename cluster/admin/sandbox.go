package admin

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Sandbox is a private copy of the state, in which a client runs a command with --dry-run. It has a
// Server of its own that cannot reach the cluster. Its methods are safe for concurrent use.
type Sandbox struct {
	role   callers.Role // of the caller who opened it; only that caller knows its ID
	server *Server
	// applied is called with each change that is not refused. It may be nil.
	applied func(record.Change)

	mu         sync.Mutex
	before     store.Reader
	preview    *Preview
	configured map[record.Name]bool // zones whose settings may have changed, in lower case
}

// SandboxServer returns a Server with the options o, to which it may add components that change
// nothing except through the sandbox.
type SandboxServer func(b *Sandbox, o Options) (*Server, error)

// newSandbox returns a sandbox that starts with a view, which must stay open while it is used.
func (s *sandboxTable) newSandbox(before store.Reader, caller operator.Caller) (*Sandbox, error) {
	preview, err := s.previews.Preview(before, caller)
	if err != nil {
		return nil, err
	}
	sandbox := &Sandbox{role: caller.Role, before: before, preview: preview, configured: map[record.Name]bool{}}
	o := Options{
		Proposer: sandbox, Reader: func() store.Reader { return sandbox.View() },
		Wait:      func(context.Context, uint64) error { return nil },
		ReadIndex: func(context.Context) (uint64, error) { return sandbox.View().Index(), nil },
		Local:     s.status.localStatus, Nodes: s.status.nodes, Checks: s.status.checks, Catalogs: s.catalogs, DryRun: s.previews.dryRun,
		Version: s.status.version, AutoZone: s.console.AutoZone.Load(), Timeout: s.timeout, ScaleTimeout: s.scaleTimeout, Clock: s.clock,
	}
	sandbox.server, err = s.sandboxServer(sandbox, o)
	return sandbox, err
}

// InSandbox returns a Server that only changes a private copy of a view, which must stay open while
// the Server is used.
func (s *sandboxTable) InSandbox(view store.Reader, caller operator.Caller) (*Server, error) {
	sandbox, err := s.newSandbox(view, caller)
	if err != nil {
		return nil, err
	}
	return sandbox.server, nil
}

// IsSandbox reports whether the changes of b reach no node.
func (b *backend) IsSandbox() bool {
	_, ok := b.proposer.(*Sandbox)
	return ok
}

// Propose applies changes to the sandbox.
func (s *Sandbox) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range changes {
		for j := range changes[i].Ops {
			if op := &changes[i].Ops[j]; op.Kind == record.OpZoneSetting || op.Kind == record.OpZoneUndelete {
				s.configured[op.Name.Lower()] = true
			}
		}
	}
	results, err := s.preview.ProposeAuthored(ctx, changes)
	for i := range results {
		if s.applied != nil && results[i].Status != record.Refused {
			s.applied(changes[i])
		}
	}
	return results, err
}

// View returns the state after the changes so far. It need not be closed.
func (s *Sandbox) View() *store.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.preview.View()
}

// Snapshot writes the state after the changes so far to a temporary file next to that of st.
func (s *Sandbox) Snapshot(st *store.Store) (*store.Copy, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return st.SnapshotOf(s.preview.Preview)
}

// effect returns the effect of the changes so far. It stops when ctx ends.
func (s *Sandbox) effect(ctx context.Context) (client.Effect, error) {
	after := s.View()
	s.mu.Lock()
	defer s.mu.Unlock()

	run, err := s.preview.describe(ctx)
	if err != nil {
		return client.Effect{}, err
	}

	out := client.Effect{Diff: run.Entries, Report: run.Report()}
	for _, apex := range slices.Sorted(maps.Keys(s.configured)) {
		if err := ctx.Err(); err != nil {
			return client.Effect{}, operator.DryRunError(err)
		}
		out.Settings = append(out.Settings, changedSettings(s.before, after, apex)...)
	}
	return out, nil
}

// changedSettings compares the settings of a zone in two views.
func changedSettings(before, after store.Reader, apex record.Name) (changes []client.SettingChange) {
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

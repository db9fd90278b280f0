package node

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// deferredProposer is the entry point of all changes. They wait until Raft has started.
type deferredProposer struct {
	raft   *deferredRaft
	writes *writePath
}

// Propose passes changes to the write path (write_path.go) once the node has started.
func (p *deferredProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	n, err := p.raft.wait(ctx)
	if err != nil {
		return nil, err
	}

	// The checks of the write path assume at least consensus.MinLevel.
	if len(changes) > 0 {
		if err := n.WaitFirstLevel(ctx); err != nil {
			return nil, err
		}
	}
	if p.raft.isServing() {
		return p.writes.commit(ctx, changes)
	}

	// The store is withheld. If the cluster has data, the checks of the write path need it first.
	if n.Status().IsCatchingUp {
		if _, err := p.raft.ReadIndex(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", consensus.ErrNoLeader, errCatchingUp)
		}
	}

	results, err := p.writes.commit(ctx, changes)
	if err != nil || len(changes) == 0 {
		return results, err
	}

	// The caller must be able to read its change, which is invisible until the store is released.
	if n.Applied() > 0 && p.raft.waitServing(ctx) != nil {
		return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, errCatchingUp)
	}
	return results, nil
}

// proposeForPrimary is like [deferredProposer.Propose] for changes that another server has decided,
// such as the members of its catalog. It consents to the hazards of these changes, since no user
// could react to a refusal.
func (p *deferredProposer) proposeForPrimary(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return p.Propose(operator.WithConsent(ctx, operator.Exposure, operator.Secondary, operator.Memory), changes)
}

// withClientAddress adds the address of a DNS client to the caller of ctx, for the audit log.
func withClientAddress(ctx context.Context, from netip.AddrPort) context.Context {
	caller := operator.CallerOf(ctx)
	caller.From = netip.AddrPortFrom(from.Addr().Unmap(), from.Port()).String()
	return operator.WithCaller(ctx, caller)
}

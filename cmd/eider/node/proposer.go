package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/validation"
	"github.com/eider-dns/eider/store/record"
)

// deferredProposer is the interface to the cluster. Until Raft has started, calls wait, so that the
// admin socket can respond while a large store is still being loaded.
type deferredProposer struct {
	node       *cluster.Node // set before ready is closed
	ready      chan struct{} // closed once Raft has started
	serving    chan struct{} // closed once the store is not withheld
	audit      *audit.Log    // audit log of all calls; this field and the next ones are set before the first proposal
	signatures *soaSignatureCheck
	validator  *validation.Validator
	writes     *writePath
}

func newDeferredProposer() *deferredProposer {
	return &deferredProposer{ready: make(chan struct{}), serving: make(chan struct{})}
}

// errCatchingUp is the error of requests that need a complete store.
var errCatchingUp = errors.New("this node has no complete data yet; use another node, or wait until it has caught up")

// servingTimeout limits the wait for the release of the store after the node has applied a current index.
const servingTimeout = 10 * time.Second

// isServing reports whether the store is complete, and therefore no longer withheld.
func (p *deferredProposer) isServing() bool {
	select {
	case <-p.serving:
		return true
	default:
		return false
	}
}

// waitServing waits until the applied entries are visible.
func (p *deferredProposer) waitServing(ctx context.Context) error {
	if p.isServing() {
		return nil
	}

	select {
	case <-p.serving:
		return nil
	case <-ctx.Done():
	case <-time.After(servingTimeout):
	}
	return errCatchingUp
}

// set sets the node. It is called once.
func (p *deferredProposer) set(n *cluster.Node) {
	p.node = n
	close(p.ready)
}

// get returns nil before set was called.
func (p *deferredProposer) get() *cluster.Node {
	select {
	case <-p.ready:
		return p.node
	default:
		return nil
	}
}

// Patience implements cluster.Node.Patience. Before the node has started, the state of the others
// is unknown.
func (p *deferredProposer) Patience(near time.Duration) time.Duration {
	if n := p.get(); n != nil {
		return n.Patience(near)
	}
	return near
}

// wait waits until the node has started.
func (p *deferredProposer) wait(ctx context.Context) (*cluster.Node, error) {
	select {
	case <-p.ready:
		return p.node, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: this node is still starting; nothing was changed", cluster.ErrNoLeader)
	}
}

// Propose passes changes to the write path (write_path.go) once the node has started.
func (p *deferredProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	n, err := p.wait(ctx)
	if err != nil {
		return nil, err
	}

	// The checks of the write path depend on the feature level.
	if len(changes) > 0 {
		if err := n.WaitFirstLevel(ctx); err != nil {
			return nil, err
		}
	}
	if p.isServing() {
		return p.writes.commit(ctx, changes)
	}

	// The store is withheld. If the cluster has data, the checks of the write path need it first.
	if n.Status().IsCatchingUp {
		if _, err := p.ReadIndex(ctx); err != nil {
			return nil, fmt.Errorf("%w: %w", cluster.ErrNoLeader, errCatchingUp)
		}
	}

	results, err := p.writes.commit(ctx, changes)
	if err != nil || len(changes) == 0 {
		return results, err
	}

	// The caller must be able to read its change, which is invisible until the store is released.
	if n.Applied() > 0 && p.waitServing(ctx) != nil {
		return nil, fmt.Errorf("%w: %w", cluster.ErrUnknown, errCatchingUp)
	}
	return results, nil
}

// withClientAddress adds the address of a DNS client to the caller of ctx, for the audit log.
func withClientAddress(ctx context.Context, from netip.AddrPort) context.Context {
	caller := operator.CallerOf(ctx)
	caller.From = netip.AddrPortFrom(from.Addr().Unmap(), from.Port()).String()
	return operator.WithCaller(ctx, caller)
}

// ReadIndex waits until a leader confirms a read.
func (p *deferredProposer) ReadIndex(ctx context.Context) (uint64, error) {
	n, err := p.wait(ctx)
	if err != nil {
		return 0, err
	}

	index, err := n.ReadIndex(ctx)
	if err == nil && p.waitServing(ctx) != nil {
		return 0, fmt.Errorf("%w: %w", cluster.ErrUnconfirmed, errCatchingUp)
	}
	return index, err
}

// WaitApplied waits until this node has applied index.
func (p *deferredProposer) WaitApplied(ctx context.Context, index uint64) error {
	n, err := p.wait(ctx)
	if err != nil {
		return err
	}
	if err := n.WaitApplied(ctx, index); err != nil || index == 0 {
		return err
	}
	return p.waitServing(ctx)
}

// Members lists the members of the cluster.
func (p *deferredProposer) Members(ctx context.Context) cluster.Members {
	n, err := p.wait(ctx)
	if err != nil {
		return cluster.Members{}
	}
	return n.Members(ctx)
}

// ChangeMembers changes the members of the cluster.
func (p *deferredProposer) ChangeMembers(ctx context.Context, op cluster.MemberOp) (uint64, error) {
	n, err := p.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.ChangeMembers(ctx, op)
	p.audit.LogAction(ctx, strings.TrimSpace(fmt.Sprintf("member %s %s %s", op.Kind, op.ID, op.By)), index, err)
	return index, err
}

// TransferLeadership transfers leadership to another node.
func (p *deferredProposer) TransferLeadership(ctx context.Context, id string) error {
	n, err := p.wait(ctx)
	if err != nil {
		return err
	}
	err = n.TransferLeadership(ctx, id)
	p.audit.LogAction(ctx, strings.TrimSpace("leadership transfer "+id), 0, err)
	return err
}

// Leave removes this node from the cluster.
func (p *deferredProposer) Leave(ctx context.Context) (uint64, error) {
	n, err := p.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.Leave(ctx)
	p.audit.LogAction(ctx, "member leave", index, err)
	return index, err
}

// Disks returns the state of all reachable disks.
func (p *deferredProposer) Disks(ctx context.Context) []cluster.Disk {
	n, err := p.wait(ctx)
	if err != nil {
		return nil
	}
	return n.Disks(ctx)
}

// Recover makes this node the only voter of its cluster.
func (p *deferredProposer) Recover(ctx context.Context, anyway bool) (uint64, error) {
	n, err := p.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.Recover(ctx, anyway)
	p.audit.LogAction(ctx, fmt.Sprintf("recover anyway=%t", anyway), index, err)
	return index, err
}

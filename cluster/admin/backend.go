package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Do proposes a change as a caller and waits for the result until ctx is done. A refusal by the
// state machine is a result, not an error. Errors wrap ErrNoLeader if the change was not applied,
// and ErrUnknown if it may have been.
func (b *backend) Do(ctx context.Context, caller operator.Caller, c record.Change) (record.Result, error) {
	b.retainSigningSettings(c)
	results, err := b.As(caller).Propose(ctx, []record.Change{c})
	if err == nil && len(results) != 1 {
		err = operator.ErrNoResult
	}
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// View returns a view of the store, which the caller must close. If a leader confirms it before ctx
// is done, it contains all acknowledged changes. Otherwise confirmed is false, and the view
// contains the data of this node. It fails if the caller of ctx turns out to have lost access.
func (b *backend) View(ctx context.Context) (view store.Reader, confirmed bool, err error) {
	confirmed = b.readIndex == nil
	if !confirmed {
		_, err := b.readIndex(ctx)
		confirmed = err == nil
	}
	if err := operator.CallerOf(ctx).Verify(); err != nil {
		return nil, false, err
	}
	if view, err = b.LocalView(); err != nil {
		return nil, false, err
	}
	return view, confirmed, nil
}

// LocalView returns a view of this node's data, which the caller must close.
func (b *backend) LocalView() (store.Reader, error) {
	if view := b.reader(); view != nil {
		return view, nil
	}
	return nil, operator.ErrNoData
}

// Applied waits until this node has applied an index, or ctx is done.
func (b *backend) Applied(ctx context.Context, index uint64) error {
	if b.wait == nil {
		return errors.New("this node cannot wait for an index")
	}
	return b.wait(ctx, index)
}

var errNoTransfers = errors.New("this node does not transfer zones")

// Refresh makes the leader check the primaries of a secondary zone for updates.
func (o *zoneOps) Refresh(ctx context.Context, apex record.Name) error {
	if o.transfers == nil {
		return errNoTransfers
	}
	return o.transfers.Refresh(ctx, apex, false)
}

// As returns a Proposer that proposes changes as a caller.
func (b *backend) As(caller operator.Caller) operator.Proposer {
	return &authoredProposer{b.proposer, caller}
}

type authoredProposer struct {
	operator.Proposer
	caller operator.Caller
}

func (p *authoredProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ctx = operator.WithCaller(ctx, p.caller)
	for i := range changes {
		if changes[i].ID == (record.RequestID{}) {
			changes[i].ID = operator.NewRequestID()
		}
	}
	authored := slices.Clone(changes) // the caller may propose its changes again, which must not add the author twice
	for i := range authored {
		operator.SetAuthor(ctx, &authored[i])
	}
	return p.Proposer.Propose(ctx, authored)
}

// retainSigningSettings stores the other signing settings of a zone in its policy, so that they
// survive `dnssec=off`.
func (b *backend) retainSigningSettings(changes ...record.Change) {
	for _, c := range changes {
		for i := range c.Ops {
			op := &c.Ops[i]
			if op.Kind != record.OpZoneSetting || op.Type != record.ZoneDNSSEC || len(op.Data) != 1 {
				continue
			}
			view := b.reader()
			if view == nil {
				return
			}
			op.Data = [][]byte{signer.MergePolicy(op.Data[0], func(n record.ZoneSetting) []byte { return view.ZoneSetting(op.Name, n) })}
			view.Close()
		}
	}
}

// waitForConsistency waits until the current view satisfies l.
func (b *backend) waitForConsistency(ctx context.Context, l client.Level) error {
	if l.Consistency == client.Local {
		return nil
	}
	if l.Wait <= 0 {
		l.Wait = b.changeTimeout()
	}
	ctx, cancel := context.WithTimeout(ctx, l.Wait)
	defer cancel()
	switch {
	case l.Consistency == client.Session && b.wait != nil:
		return b.wait(ctx, l.Index)
	case l.Consistency == client.Linearizable && b.readIndex != nil:
		_, err := b.readIndex(ctx)
		return err
	}
	return errors.New("this node supports only level local")
}

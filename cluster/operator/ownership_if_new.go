package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// authorizeOwnerships returns the changes with only such owners in record.OwnershipIfNew as the caller of ctx
// may act as. A record keeps its lease if it cannot get its owner, so that it still expires.
// A record without another owner belongs to the writer of the change.
func authorizeOwnerships(ctx context.Context, changes []record.Change) []record.Change {
	if !slices.ContainsFunc(changes, func(c record.Change) bool { return c.HasOwnershipsIfNew() }) {
		return changes
	}

	changes = slices.Clone(changes)
	for i := range changes {
		c := &changes[i]
		writer, _ := c.Writer() // the state machine refuses an invalid marker
		c.Ops = slices.Clone(c.Ops)
		for j := range c.Ops {
			if c.Ops[j].IsOwnershipIfNew() {
				authorizeOwnership(ctx, &c.Ops[j], writer.ID)
			}
		}
	}
	return changes
}

func authorizeOwnership(ctx context.Context, op *record.Op, writer record.OwnerID) {
	attributes, err := op.Attributes()
	if err != nil { // the state machine refuses the op
		return
	}

	op.Data = [][]byte{op.Data[0]}
	for _, c := range attributes.Ownerships {
		if !CallerOf(ctx).mayActAs(c.Owner) {
			Warn(ctx, fmt.Sprintf("new records get their leases, but not the owner %q: that needs a user with the role admin", c.Owner))
			c.Owner = ""
			c.Shared = false
		}
		c.Owner = cmp.Or(c.Owner, writer)
		op.Data = append(op.Data, record.Ownerships{c}.Append(nil))
	}
}

// authorizeUndos returns the changes with only such owners in record.RestoringFor as the caller may act as.
func authorizeUndos(caller Caller, changes []record.Change) []record.Change {
	if !slices.ContainsFunc(changes, func(c record.Change) bool { return len(c.RestoringOwners()) > 0 }) {
		return changes
	}

	changes = slices.Clone(changes)
	for i := range changes {
		c := &changes[i]
		owners := slices.DeleteFunc(c.RestoringOwners(), func(id record.OwnerID) bool { return !caller.mayActAs(id) })
		c.Ops = slices.Clone(c.Ops)
		for j := range c.Ops {
			if c.Ops[j].Kind == record.OpRestoring {
				c.Ops[j] = record.RestoringFor(owners)
			}
		}
	}
	return changes
}

// mayActAs reports whether the caller may make a change as an owner.
func (c Caller) mayActAs(id record.OwnerID) bool {
	isRestricted := c.Token != "" || c.Role == callers.Rules
	return !isRestricted || !c.isOtherIdentity(id)
}

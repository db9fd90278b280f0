package recordcmd

import (
	"context"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// A file may mark its records with owners and leases, as a dump and `record list` do. A transaction of input
// lines has only one owner and one lease, so such records are proposed as the operations of a change.

// ownershipOp returns the operation that gives a new record its marked owner and lease, or nil.
func ownershipOp(rr *zonefile.RR) *record.Op {
	// An automatic PTR record that a user writes becomes a manual one.
	if rr.Mark == nil || rr.IsAutomatic() || !record.IsOwnable(rr.Type, false) {
		return nil
	}
	return new(record.OwnershipIfNew("", rr.Name, rr.Type, rr.Mark.Ownership(rr.Data)))
}

func hasEnded(mark *zonefile.Mark) bool {
	return mark.Expires != 0 && mark.Expires <= time.Now().Unix()
}

func hasMarks(part []addition) bool {
	return slices.ContainsFunc(part, func(a addition) bool { return a.ownership != nil })
}

// isOwnable reports whether a new record can have an owner or a lease. As in a load, the mark of an NS record
// at an apex is ignored. zone is that of --zone, or "".
func isOwnable(ctx context.Context, node *client.Client, zone record.Name, op *record.Op) bool {
	if record.IsOwnable(op.Type, true) {
		return true
	}

	isBelowZone := zone != "" && op.Name.In(zone) && !op.Name.Equal(zone)
	if isBelowZone && checkZoneExists(ctx, node, zone) == nil {
		return true
	}
	return checkZoneExists(ctx, node, op.Name) != nil
}

// proposeMarked adds the records of a part in one change, and returns its result as a response line.
func proposeMarked(ctx context.Context, node *client.Client, options operator.ChangeOptions, part []addition) (string, error) {
	var additions, ownerships []record.Op
	for _, a := range part {
		if a.ownership != nil && isOwnable(ctx, node, options.Zone, &a.op) {
			a.op.Flags |= record.OpIfAbsent // a record that exists keeps its owner and its lease
			ownerships = append(ownerships, *a.ownership)
		}
		additions = append(additions, a.op)
	}
	change := record.Change{ID: operator.NewRequestID(), Ops: append(additions, ownerships...)}

	// As for input lines, --zone also selects the zone of glue, unless it is only the origin of the file.
	if options.Zone != "" && checkZoneExists(ctx, node, options.Zone) == nil {
		for i := range change.Ops {
			if op := &change.Ops[i]; op.Name.In(options.Zone) {
				op.Zone = options.Zone
			}
		}
	}

	results, err := options.WrapProposer(node).Propose(ctx, []record.Change{change})
	if err != nil {
		return "", err
	}
	return console.ResponseLine(results[0]), nil
}

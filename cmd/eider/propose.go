package main

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

// changedZones returns the zones whose serials changed, or else those whose settings changed:
// secondaries may now be notified of them.
func changedZones(change *record.Change, changed []zoneSerial) []zoneSerial {
	if len(changed) > 0 {
		return changed
	}
	for _, op := range change.Ops {
		if z := (zoneSerial{Zone: op.Owner.String()}); op.Kind == record.OpZoneSetting && !slices.Contains(changed, z) {
			changed = append(changed, z)
		}
	}
	return changed
}

// previewProposer is a Proposer that previews changes without making them.
type previewProposer struct{ node *client.Client }

func (p previewProposer) Propose(ctx context.Context, changes []record.Change) (out []record.Result, err error) {
	for _, change := range changes {
		res, err := p.node.Preview(ctx, change)
		if err != nil {
			return out, err
		}
		out = append(out, res)
	}
	return out, nil
}

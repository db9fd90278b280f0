package promotion

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/procedures/migrate"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// The database of PowerDNS has attributes that neither transfers nor queries show: the account, the kind
// and the metadata of a zone, its comments, and its disabled records. Only the old configuration has them.

// hasOldAttributes reports whether the attributes of a zone at the old server are known.
func (z *Zone) hasOldAttributes() bool {
	return z.old != nil && z.old.HasDatabase && !z.old.Secondary()
}

// attributeOps returns the ops that give a zone the attributes that it has at the old server. RRsets that
// have no comments there keep theirs.
func (p *promotion) attributeOps(ctx context.Context, z *Zone) ([]record.Op, error) {
	if !z.hasOldAttributes() {
		return nil, nil
	}
	stored, err := p.readStored(ctx, z)
	if err != nil {
		return nil, err
	}

	var wanted draft.RecordSet
	for _, rr := range z.oldDisabled() {
		wanted.Add(rr.Name, rr.Type, rr.Data)
	}

	ops := append(zoneconfig.HandoverOps(z.apex, z.account, zoneconfig.AccountIn(z.old.ClientData)), migrate.ClientDataOp(z.old))
	for _, rr := range stored.allDisabled {
		// Removing a disabled record would also remove the same record from the responses.
		isGone := !wanted.Has(rr.Name, rr.Type, rr.Data) && !stored.served.Has(rr.Name, rr.Type, rr.Data)
		if isGone {
			ops = append(ops, record.RemoveOp(z.apex, rr.Name, rr.Type, rr.Data).WithFlags(record.OpAnnotated))
		}
	}
	return append(ops, z.old.Annotations...), nil
}

// oldDisabled returns the records that are disabled at the old server.
func (z *Zone) oldDisabled() (records []zonefile.RR) {
	for _, op := range z.old.Annotations {
		for _, data := range op.Data[1:] { // the first element has the comments
			records = append(records, zonefile.RR{Name: op.Name, Type: op.Type, TTL: op.TTL, Data: data})
		}
	}
	return records
}

// copyRemaining applies the attributes that did not fit into the change that has promoted a zone.
func (p *promotion) copyRemaining(ctx context.Context, z *Zone, ops []record.Op) error {
	for len(ops) > 0 {
		n := migrate.CountFitting(ops)
		results, err := p.node.Propose(ctx, []record.Change{{Ops: ops[:n]}})
		if err != nil {
			return err
		}
		if results[0].Status == record.Refused {
			z.set(Differs, "it was promoted, but some comments and disabled records were refused: %s", results[0].Reason)
			return nil
		}
		ops = ops[n:]
	}
	return nil
}

// compareAttributes marks the zones that were primary before if they have another account than at the old
// server, or lack a disabled record. It copies nothing, since the change may have been made in the cluster.
func (p *promotion) compareAttributes(ctx context.Context) error {
	for _, z := range p.zones.With(Primary, Unverified) {
		if !z.hasOldAttributes() || z.isPromoted {
			continue
		}
		if old := zoneconfig.AccountIn(z.old.ClientData); old != z.account {
			z.set(Differs, "its account is %q, but %q at the old server", z.account, old)
			continue
		}
		if err := p.compareDisabled(ctx, z); err != nil {
			return fmt.Errorf("read zone %v: %w", z.apex, err)
		}
	}
	return nil
}

func (p *promotion) compareDisabled(ctx context.Context, z *Zone) error {
	old := z.oldDisabled()
	if len(old) == 0 {
		return nil
	}
	stored, err := p.readStored(ctx, z)
	if err != nil {
		return err
	}

	known := &stored.served // PowerDNS may have the same record twice, once disabled
	for _, rr := range stored.allDisabled {
		known.Add(rr.Name, rr.Type, rr.Data)
	}
	for _, rr := range old {
		if !known.Has(rr.Name, rr.Type, rr.Data) {
			z.set(Differs, "the cluster lacks the disabled record `%s`", formatRecord(rr))
			break
		}
	}
	return nil
}

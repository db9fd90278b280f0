package takeover

import (
	"cmp"
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// sign imports the DNSSEC keys of a zone and enables signing. Until then, the zone is served with
// its imported signatures, if any.
func (t *Importer) sign(ctx context.Context, task *task) error {
	if task.keys == nil {
		return nil
	}
	apex := task.zone.Apex
	propose := func(ops ...record.Op) error { return cmp.Or(t.propose(ctx, ops...)) }
	ops, err := zoneconfig.ParseSettings(apex, []string{"dnssec=" + cmp.Or(task.zone.DNSSEC, "on")})
	if err == nil {
		err = t.retry(ctx, func(ctx context.Context) error { return t.Node.ImportZoneKeys(ctx, apex, task.keys) })
	}
	if err == nil {
		err = propose(ops...)
	}
	if err == nil && task.merged != nil {
		for ops := task.merged.deferred; len(ops) > 0 && err == nil; {
			n := countFitting(ops)
			if err = propose(ops[:n]...); err == nil {
				t.result.Records += n
			}
			ops = ops[n:]
		}
	}
	if err == nil && task.hasSigningState {
		err = propose(record.Op{Kind: record.OpRemoveRRset, Owner: apex, Type: record.TypeBINDSigning})
	}
	if ctx.Err() != nil {
		return err
	}
	if err != nil {
		task.follows = false // the advice needs a primary zone
		t.fail("zone "+apex.String(),
			fmt.Errorf("imported, but not signed yet: %w; run `eider dnssec import`, then `%s`",
				err, suggest.Command("eider zone set %v dnssec=on", apex)))
		return nil
	}
	t.result.Signed++
	return nil
}

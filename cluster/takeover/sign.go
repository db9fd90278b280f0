package takeover

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/record"
)

// sign imports the DNSSEC keys of a zone and enables signing. Until then, the zone is served with
// its imported signatures, if any.
func (t *Importer) sign(ctx context.Context, task *task) error {
	if task.keys == nil {
		return nil
	}
	apex := task.zone.Apex
	do := func(ops ...record.Op) func(context.Context) error {
		c := record.Change{Ops: ops}
		rand.Read(c.ID[:]) //nolint:errcheck // never returns an error
		return func(ctx context.Context) error {
			results, err := t.Node.Propose(ctx, []record.Change{c})
			if err == nil && results[0].Status == record.Refused {
				err = errors.New(results[0].Reason)
			}
			return err
		}
	}
	ops, err := parseSettings(apex, []string{"dnssec=" + cmp.Or(task.zone.DNSSEC, "on")})
	if err == nil {
		err = t.retry(ctx, func(ctx context.Context) error { return t.Node.ImportZoneKeys(ctx, apex, task.keys) })
	}
	if err == nil {
		err = t.retry(ctx, do(ops...))
	}
	if err == nil && task.merged != nil {
		for ops := task.merged.deferred; len(ops) > 0 && err == nil; {
			n := countFitting(ops)
			if err = t.retry(ctx, do(ops[:n]...)); err == nil {
				t.result.Records += n
			}
			ops = ops[n:]
		}
	}
	if err == nil && task.hasSigningState {
		err = t.retry(ctx, do(record.Op{Kind: record.OpRemoveRRset, Owner: apex, Type: typeSigning}))
	}
	if ctx.Err() != nil {
		return err
	}
	if err != nil {
		t.fail("zone "+apex.String(), fmt.Errorf("imported, but not signed yet: %w; run `eider dnssec import`, then `eider zone set %s dnssec=on`", err, apex))
		return nil
	}
	t.result.Signed++
	return nil
}

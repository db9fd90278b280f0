package restore

import (
	"context"
	"maps"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/clusterconfig"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// savedLists returns the lists of a step that have entries in the backup.
func (r *clusterSteps) savedLists(step slots.RestoreStep) (lists []*slots.Kind) {
	for kind := range slots.Kinds() {
		if kind.Restore == step && len(maps.Collect(kind.Values(r.view))) > 0 {
			lists = append(lists, kind)
		}
	}
	return lists
}

// restoreLists restores the lists of a step.
func (r *clusterSteps) restoreLists(ctx context.Context, step slots.RestoreStep) error {
	for _, kind := range r.savedLists(step) {
		var failures []error
		err := r.applyPlan(ctx, kind.Plural, func(current *store.View) ([]record.Change, error) {
			plan := kind.PlanRestore(current, r.view, !r.isWhole || step == slots.WithCredentials)
			if r.isTest { // they concern a cluster that stays
				plan.Warnings = nil
			}
			for _, warning := range plan.Warnings {
				r.out.Noticef("restore: warning: %s", warning)
			}
			failures = plan.Errors
			return plan.Changes, nil
		})
		if err != nil {
			failures = append(failures, err)
		}
		if len(failures) > 0 && step == slots.BeforeZones {
			return failures[0]
		}
		for _, err := range failures {
			r.failures++
			r.out.Noticef("restore: %v", err)
		}
	}
	return nil
}

// restoreClusterSettings restores the values of `eider config set`.
func (r *clusterSteps) restoreClusterSettings(ctx context.Context) error {
	return r.applyPlan(ctx, clusterconfig.Plural, func(current *store.View) ([]record.Change, error) {
		change, err := clusterconfig.Restore(current, r.view, r.opts.Exact)
		if len(change.Ops) == 0 {
			return nil, err
		}
		return []record.Change{change}, err
	})
}

// restoreGeoIP restores the GeoIP database. With --zone, an existing one is kept.
func (r *clusterSteps) restoreGeoIP(ctx context.Context) error {
	packed, err := countries.LoadPacked(r.view)
	if err != nil || packed == nil {
		return err
	}
	return r.retryWithoutLeader(ctx, func() error {
		if !r.isWhole {
			has, err := r.node.HasGeoIP(ctx)
			if has || err != nil {
				return err
			}
		}
		r.changedMore = true
		_, err := client.RouteSetGeoIP.Call(ctx, r.node, nil, packed)
		return err
	})
}

package main

import (
	"cmp"
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// restoreViews restores the views of the backup in one change, and keeps others. With --zone it
// restores only missing views, which records may refer to.
func (r *restorer) restoreViews(ctx context.Context) error {
	if len(zoneconfig.ClientViews(r.view)) == 0 {
		return nil
	}
	return r.applyPlan(ctx, "views", func(current *store.View) ([]record.Change, error) {
		change, reduced, err := zoneconfig.RestoreClientViews(current, r.view, !r.isWhole())
		if err != nil || len(change.Ops) == 0 {
			return nil, err
		}
		for i := range reduced {
			printNotice(r.c, "restore: warning: view %s loses the clients that are in another view; its remaining clients: %s",
				reduced[i].Name, cmp.Or(formatViewClients(&reduced[i]), "none"))
		}
		return []record.Change{change}, nil
	})
}

// restoreGeoIP restores the GeoIP database. With --zone, an existing one is kept.
func (r *restorer) restoreGeoIP(ctx context.Context) error {
	packed, err := countries.LoadPacked(r.view)
	if err != nil || packed == nil {
		return err
	}
	return r.retryWithoutLeader(ctx, func() error {
		if !r.isWhole() {
			has, err := hasGeoIP(ctx, r.node)
			if has || err != nil {
				return err
			}
		}
		resp, err := r.node.Request(ctx, http.MethodPut, countriesRoute, packed)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	})
}

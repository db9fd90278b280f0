package main

import (
	"context"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/store/record"
)

// restoreViews restores the views of the backup and keeps others. With --zone it restores only
// missing views, which records may refer to.
func (r *restorer) restoreViews(ctx context.Context) error {
	var have []record.ClientView
	if whole := len(r.c.StringSlice("zone")) == 0; !whole {
		err := r.retryWithoutLeader(ctx, func() (err error) {
			have, err = client.Call[[]record.ClientView](ctx, r.node, "GET", viewsRoute, nil)
			return err
		})
		if err != nil {
			return err
		}
	}
	if err := r.restoreGeoIP(ctx, have == nil); err != nil {
		return err
	}
	for _, v := range zoneconfig.ClientViews(r.view) {
		if slices.ContainsFunc(have, func(other record.ClientView) bool { return other.Name == v.Name }) {
			continue
		}
		err := r.retryWithoutLeader(ctx, func() error {
			_, err := client.Call[record.ClientView](ctx, r.node, "POST", viewsRoute, v)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreGeoIP restores the GeoIP database. An existing one is replaced only if whole is set.
func (r *restorer) restoreGeoIP(ctx context.Context, whole bool) error {
	packed, err := countries.LoadPacked(r.view)
	if err != nil || packed == nil {
		return err
	}
	return r.retryWithoutLeader(ctx, func() error {
		if !whole {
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

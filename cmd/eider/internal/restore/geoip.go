package restore

import (
	"context"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/countries"
)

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

package restore

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cmd/eider/internal/geoip"
	"github.com/eider-dns/eider/nameserver/countries"
)

// restoreGeoIP restores the GeoIP database. With --zone, an existing one is kept.
func (r *Restorer) restoreGeoIP(ctx context.Context) error {
	packed, err := countries.LoadPacked(r.view)
	if err != nil || packed == nil {
		return err
	}
	return r.retryWithoutLeader(ctx, func() error {
		if !r.isWhole {
			has, err := geoip.IsInstalled(ctx, r.node)
			if has || err != nil {
				return err
			}
		}
		resp, err := r.node.Request(ctx, http.MethodPut, geoip.Route, packed)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	})
}

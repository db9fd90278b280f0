// Package geoip gives commands access to the GeoIP database of a cluster.
package geoip

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/countries"
)

// Route is the path of the database on the admin socket.
const Route = "/eider/v1/countries"

// IsInstalled reports whether the cluster has a GeoIP database.
func IsInstalled(ctx context.Context, node *client.Client) (bool, error) {
	_, err := client.Call[countries.Summary](ctx, node, http.MethodGet, Route, nil)
	var refused *client.RequestError
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

package client

import (
	"context"
	"errors"
	"net/http"
)

// HasGeoIP reports whether the cluster has a GeoIP database.
func (c *Client) HasGeoIP(ctx context.Context) (bool, error) {
	_, err := RouteGeoIP.Call(ctx, c, nil, NoBody{})
	var refused *RequestError
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

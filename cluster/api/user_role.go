package api

import (
	"context"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
)

func setUserRole(ctx context.Context, c *endpoint.Call, in client.RoleChange) (client.Changed, error) {
	res, err := c.Admin.SetUserRole(ctx, c.R.PathValue("name"), tokens.Role(in.Role))
	return client.Changed{Index: res.Index}, err
}

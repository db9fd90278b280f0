package api

import (
	"context"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
)

// roleBody is the request to change the role of a user.
type roleBody struct {
	Role string `json:"role"` // admin, read or rules
}

func setUserRole(ctx context.Context, c *endpoint.Call, in roleBody) (client.Changed, error) {
	res, err := c.Admin.SetUserRole(ctx, c.R.PathValue("name"), tokens.Role(in.Role))
	return client.Changed{Index: res.Index}, err
}

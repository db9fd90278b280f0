package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
)

func getKeytabs(c *endpoint.Call, view operator.Reader) error {
	entries, err := c.Admin.Keytabs(view)
	if err != nil {
		return endpoint.AccessError(err)
	}
	return c.WriteJSON(http.StatusOK, entries)
}

func importKeytab(ctx context.Context, c *endpoint.Call, in client.KeytabFile) (client.ImportedKeytab, error) {
	return c.Admin.ImportKeytab(ctx, in.Keytab)
}

func removeKeytab(ctx context.Context, c *endpoint.Call, in client.KeytabSelection) (client.Changed, error) {
	res, err := c.Admin.RemoveKeytab(ctx, in)
	return client.Changed{Index: res.Index}, err
}

package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
)

func getRevocations(c *endpoint.Call, view operator.Reader) error {
	return c.WriteJSON(http.StatusOK, tokens.Revocations(view))
}

func revokeCertificate(ctx context.Context, c *endpoint.Call, in client.CertificateSelection) (client.Changed, error) {
	res, err := c.Admin.RevokeCertificates(ctx, in.Operator, in.Serial)
	return client.Changed{Index: res.Index}, err
}

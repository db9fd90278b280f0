package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
)

// revocationBody is the request to revoke operator certificates.
type revocationBody struct {
	Operator string `json:"operator"`
	Serial   string `json:"serial"` // hexadecimal; empty: all certificates of the operator
}

func getRevocations(c *endpoint.Call, view operator.Reader) error {
	return c.WriteJSON(http.StatusOK, tokens.Revocations(view))
}

func revokeCertificate(ctx context.Context, c *endpoint.Call, in revocationBody) (client.Changed, error) {
	res, err := c.Admin.RevokeCertificates(ctx, in.Operator, in.Serial)
	return client.Changed{Index: res.Index}, err
}

package api

import (
	"context"
	"strings"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
)

// rotateToken waits for the other nodes, since a program may send the new secret to any of them at once.
func rotateToken(ctx context.Context, c *endpoint.Call, in accounts.TokenRotation) (accounts.NewToken, error) {
	out, err := c.Admin.RotateToken(ctx, c.R.PathValue("name"), in)
	if err != nil || c.Admin.IsSandbox() {
		return out, err
	}
	waiting, cancel := context.WithTimeout(ctx, endpoint.MaxServedWait)
	defer cancel()
	if _, behind := c.Backend.Served(waiting, out.Index); len(behind) > 0 {
		operator.Warn(ctx, "these nodes refuse the new secret until they have caught up: "+strings.Join(behind, " "))
	}
	return out, nil
}

package api

import (
	"context"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/internal/connect"
	"github.com/eider-dns/eider/cluster/client"
)

func listClients(endpoint.Backend) ([]connect.Client, error) { return connect.Clients, nil }

func connectClient(ctx context.Context, c *endpoint.Call, in client.ConnectRequest) (client.Connection, error) {
	out, err := connect.Connect(ctx, c.Admin, in)
	if err == nil && in.After == "" {
		awaitNewSecret(ctx, c, out.Index)
	}
	return out, err
}

func disconnectClient(ctx context.Context, c *endpoint.Call, in client.DisconnectRequest) (client.Disconnection, error) {
	return connect.Disconnect(ctx, c.Admin, in)
}

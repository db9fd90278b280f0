package client

import (
	"context"

	"github.com/eider-dns/eider/store/record"
)

// Deprecated: Use Preview.
func (c *Client) Try(ctx context.Context, change record.Change) (record.Result, error) {
	return c.Preview(ctx, change)
}

package admin

import (
	"context"

	"github.com/eider-dns/eider/cluster/history"
)

// Deleted passes each deleted zone that can be restored to each.
func (c *Client) Deleted(ctx context.Context, each func(history.DeletedZone) error) (index uint64, err error) {
	return v1Deleted.call(ctx, c, nil, each)
}

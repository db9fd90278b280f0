package admin

import (
	"context"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/store/record"
)

// Rollback restores the content that a zone had at a serial, with a new serial.
func (c *Client) Rollback(ctx context.Context, apex record.Name, serial uint32) (ChangeDone, error) {
	return c.RollbackMarked(ctx, apex, serial, ChangeOptions{})
}

// RollbackMarked is like Rollback, with options.
func (c *Client) RollbackMarked(ctx context.Context, apex record.Name, serial uint32, options ChangeOptions) (ChangeDone, error) {
	q := url.Values{"zone": {apex.String()}, "serial": {strconv.FormatUint(uint64(serial), 10)}}
	options.setParams(q)
	return v1Rollback.call(ctx, c, q, noBody{})
}

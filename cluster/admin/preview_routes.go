package admin

import (
	"context"
	"errors"

	"github.com/eider-dns/eider/store/record"
)

// Preview returns the result of a change without applying it.
func (c *Client) Preview(ctx context.Context, change record.Change) (record.Result, error) {
	body, n, err := frameChanges([]record.Change{change})
	if err != nil {
		return record.Result{}, err
	}
	results, err := c.proposeBody(ctx, v1Preview, body, n)
	if isUnknownRoute(err) {
		return record.Result{}, errors.New("this node runs an older release that cannot preview changes; nothing was done")
	}
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

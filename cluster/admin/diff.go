package admin

import (
	"context"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// Diff passes the differences between two serials of a zone to each. If to is nil, it compares with
// the current version.
func (c *Client) Diff(ctx context.Context, apex record.Name, from uint32, to *uint32, each func(history.DiffLine) error) (index uint64, err error) {
	q := url.Values{"zone": {apex.String()}, "from": {strconv.FormatUint(uint64(from), 10)}}
	if to != nil {
		q.Set("to", strconv.FormatUint(uint64(*to), 10))
	}
	return v1Diff.call(ctx, c, q, each)
}

package admin

import (
	"context"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// History passes the changes of a zone to each, newest first. If limit is 0, it returns all stored
// changes.
func (c *Client) History(ctx context.Context, apex record.Name, limit uint32, each func(history.ChangeEntry) error) (index uint64, err error) {
	return c.history(ctx, url.Values{"zone": {apex.String()}, "limit": {strconv.FormatUint(uint64(limit), 10)}}, apex, each)
}

// SignedHistory is like History, but includes changes made by signing.
func (c *Client) SignedHistory(ctx context.Context, apex record.Name, limit uint32, each func(history.ChangeEntry) error) (index uint64, err error) {
	q := url.Values{"zone": {apex.String()}, "limit": {strconv.FormatUint(uint64(limit), 10)}, "dnssec": {"1"}}
	return c.history(ctx, q, apex, each)
}

func (c *Client) history(ctx context.Context, q url.Values, apex record.Name, each func(history.ChangeEntry) error) (index uint64, err error) {
	return v1History.call(ctx, c, q, func(e history.ChangeEntry) error {
		if e.Zone == "" { // older releases return only the records
			e.Zone = apex.String()
			e.Count()
		}
		return each(e)
	})
}

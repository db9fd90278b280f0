package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// filterQuery returns the query parameters of a filter.
func filterQuery(f history.Filter) url.Values {
	q := url.Values{}
	if !f.Since.IsZero() {
		q.Set("since", f.Since.UTC().Format(time.RFC3339Nano))
	}
	if !f.Until.IsZero() {
		q.Set("until", f.Until.UTC().Format(time.RFC3339Nano))
	}
	if f.Zone != "" {
		q.Set("zone", f.Zone.String())
	}
	if f.Name != "" {
		q.Set("name", f.Name.String())
	}
	if f.Type != 0 {
		q.Set("type", zonefile.TypeString(f.Type))
	}
	if f.By != "" {
		q.Set("by", f.By)
	}
	if f.Limit > 0 {
		q.Set("limit", strconv.FormatUint(uint64(f.Limit), 10))
	}
	if f.Diff {
		q.Set("diff", "1")
	}
	return q
}

// ParseChangesFilter parses query parameters, except for Limit and Before.
func ParseChangesFilter(q url.Values) (f history.Filter, err error) {
	for name, dst := range map[string]*time.Time{"since": &f.Since, "until": &f.Until} {
		if text := q.Get(name); text != "" {
			if *dst, err = time.Parse(time.RFC3339, text); err != nil {
				return f, fmt.Errorf("%s: invalid time %q; for example 2026-12-20T03:00:00Z", name, truncate(text))
			}
		}
	}
	for name, dst := range map[string]*record.Name{"zone": &f.Zone, "name": &f.Name} {
		if text := q.Get(name); text != "" {
			if *dst, err = zonefile.ParseName(text); err != nil {
				return f, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	if text := q.Get("type"); text != "" {
		ok := false
		if f.Type, ok = zonefile.ParseType(text); !ok {
			return f, fmt.Errorf("type: unknown record type %q; for example MX", truncate(text))
		}
	}
	f.By, f.Diff = q.Get("by"), q.Get("diff") == "1"
	return f, nil
}

// Changes passes the recent changes of all zones to each, newest first.
func (c *Client) Changes(ctx context.Context, f history.Filter, each func(history.ChangeEntry) error) (index uint64, err error) {
	index, err = v1Changes.call(ctx, c, filterQuery(f), each)
	if isUnknownRoute(err) {
		err = errors.New("this node runs an older release without a list of changes; use an upgraded node or `eider zone history ZONE`")
	}
	return index, err
}

package client

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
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
		q.Set("zone", nameText(f.Zone))
	}
	if f.Name != "" {
		q.Set("name", nameText(f.Name))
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
	if f.All {
		q.Set("all", "1")
	}
	if f.Diff {
		q.Set("diff", "1")
	}
	if f.NoRoutine {
		q.Set("no_routine", "1")
	}
	return q
}

// ParseChangesFilter parses the query parameters of a list of changes. It leaves Limit and Before zero.
func ParseChangesFilter(q url.Values) (f history.Filter, err error) {
	for name, dst := range map[string]*time.Time{"since": &f.Since, "until": &f.Until} {
		if text := q.Get(name); text != "" {
			if *dst, err = time.Parse(time.RFC3339, text); err != nil {
				return f, fmt.Errorf("%s: invalid time %q; for example 2026-12-20T03:00:00Z", name, phrase.Truncate(text))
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
			return f, fmt.Errorf("type: unknown record type %q; for example MX", phrase.Truncate(text))
		}
	}

	f.By = q.Get("by")
	f.All = parameters.IsTrue(q.Get("all"))
	f.Diff = parameters.IsTrue(q.Get("diff"))
	f.NoRoutine = parameters.IsTrue(q.Get("no_routine"))
	return f, nil
}

// HistoryEnd is the last line of a list of changes, like StreamEnd.
type HistoryEnd struct {
	End bool `json:"end"`
	history.ShortHistory
}

// Changes passes the recent changes of all zones to each, newest first.
func (c *Client) Changes(ctx context.Context, f history.Filter, each func(history.ChangeEntry) error) (index uint64, err error) {
	index, _, err = c.ChangesWithStarts(ctx, f, each)
	return index, err
}

// ChangesWithStarts is like Changes, and also returns the zones whose history does not cover the period
// of the list.
func (c *Client) ChangesWithStarts(
	ctx context.Context, f history.Filter, each func(history.ChangeEntry) error,
) (index uint64, short history.ShortHistory, err error) {
	var end HistoryEnd
	index, err = v1Changes.callWithEnd(ctx, c, filterQuery(f), each, &end)
	return index, end.ShortHistory, err
}

// History passes the changes of a zone to each, newest first. If limit is 0, it returns all stored
// changes.
func (c *Client) History(
	ctx context.Context, apex record.Name, limit uint32, each func(history.ChangeEntry) error,
) (index uint64, err error) {
	index, _, err = c.HistoryWithStart(ctx, apex, limit, false, each)
	return index, err
}

// SignedHistory is like History, but includes changes made by signing.
func (c *Client) SignedHistory(
	ctx context.Context, apex record.Name, limit uint32, each func(history.ChangeEntry) error,
) (index uint64, err error) {
	index, _, err = c.HistoryWithStart(ctx, apex, limit, true, each)
	return index, err
}

// HistoryWithStart is History or, with signed, SignedHistory. Its further result is that of ChangesWithStarts.
func (c *Client) HistoryWithStart(
	ctx context.Context, apex record.Name, limit uint32, signed bool, each func(history.ChangeEntry) error,
) (index uint64, short history.ShortHistory, err error) {
	q := url.Values{"zone": {nameText(apex)}, "limit": {strconv.FormatUint(uint64(limit), 10)}}
	if signed {
		q.Set("dnssec", "1")
	}

	var end HistoryEnd
	index, err = v1History.callWithEnd(ctx, c, q, each, &end)
	return index, end.ShortHistory, err
}

// Diff passes the differences between two serials of a zone to each. If to is nil, it compares with
// the current version.
func (c *Client) Diff(
	ctx context.Context, apex record.Name, from uint32, to *uint32, each func(history.DiffLine) error,
) (index uint64, err error) {
	q := url.Values{"zone": {nameText(apex)}, "from": {strconv.FormatUint(uint64(from), 10)}}
	if to != nil {
		q.Set("to", strconv.FormatUint(uint64(*to), 10))
	}
	return v1Diff.call(ctx, c, q, each)
}

// ChangeResult is the response to a change.
type ChangeResult struct {
	Status string     `json:"status"` // OK, UNCHANGED, NOT-FOUND
	Index  uint64     `json:"index"`
	Zones  []ZoneInfo `json:"zones,omitempty"`
	Note   string     `json:"note,omitempty"`

	history.Omissions // of an undo or a rollback

	Change   uint64                `json:"change,omitempty"`   // number for `eider undo`
	Reversed []history.ChangeEntry `json:"reversed,omitempty"` // of an undo: what the undone change did in each zone
}

// Undo reverses the change with this number in the history.
func (c *Client) Undo(ctx context.Context, number uint64, options operator.ChangeOptions) (ChangeResult, error) {
	q := url.Values{"change": {strconv.FormatUint(number, 10)}}
	options.SetParams(q)
	return v1Undo.call(ctx, c, q, NoBody{})
}

// Rollback restores the content that a zone had at a serial, with a new serial.
func (c *Client) Rollback(ctx context.Context, apex record.Name, serial uint32) (ChangeResult, error) {
	return c.RollbackWithOptions(ctx, apex, serial, operator.ChangeOptions{})
}

// RollbackWithOptions is like Rollback, with options.
func (c *Client) RollbackWithOptions(
	ctx context.Context, apex record.Name, serial uint32, options operator.ChangeOptions,
) (ChangeResult, error) {
	q := url.Values{"zone": {nameText(apex)}, "serial": {strconv.FormatUint(uint64(serial), 10)}}
	options.SetParams(q)
	return v1Rollback.call(ctx, c, q, NoBody{})
}

// UnconfirmedChange is a change that is reverted unless it is confirmed in time.
type UnconfirmedChange struct {
	ID    string    `json:"id"`
	By    string    `json:"by,omitempty"`
	Mine  bool      `json:"mine"` // made by the caller
	Until time.Time `json:"until"`
	Index uint64    `json:"index"` // index of the change
	Zones []string  `json:"zones"`
}

// UnconfirmedChanges returns the unconfirmed changes.
func (c *Client) UnconfirmedChanges(ctx context.Context) ([]UnconfirmedChange, error) {
	return v1Unconfirmed.call(ctx, c, nil, NoBody{})
}

// EndUnconfirmed confirms an unconfirmed change, or reverts it if undo is set.
func (c *Client) EndUnconfirmed(ctx context.Context, id string, undo bool) (ChangeResult, error) {
	q := url.Values{"id": {id}}
	if undo {
		q.Set("undo", "1")
	}
	return v1EndUnconfirmed.call(ctx, c, q, NoBody{})
}
